package simulator

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/survival"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// withZoneConfiguration returns the input for a database that has one zone configuration besides RANGE default.
func withZoneConfiguration(in planner.Input, target, fields string) planner.Input {
	const row = "%s,\"ALTER %[1]s CONFIGURE ZONE USING\n\t%s\"\n"
	in.Replication = mustValue(dboutput.ReadReplication(*in.Profile.Hooks.Replication,
		"target,raw_config_sql\n"+fmt.Sprintf(row, "RANGE default", "num_replicas = 5")+fmt.Sprintf(row, target, fields)))
	return in
}

func cockroachWithVoters(voters int, whileUpdating regions.Failure, east, west, north int) testTopology {
	return cockroachTopology(imageV1).withEdit(func(t *regions.Topology) {
		t.Spec.Survive.Voters, t.Spec.Survive.WhileUpdating = voters, whileUpdating
		for i, replicas := range []int{north, east, west} {
			t.Spec.Regions[i].Clusters[0].Replicas = replicas
		}
	})
}

// mustRunWithLoweredGoal checks that the plan enforces the given goal and says so, and runs it.
func (f *testSimulator) mustRunWithLoweredGoal(c *preparedRun, failure, whileUpdating regions.Failure) {
	f.t.Helper()
	assert.DeepEqual(f.t, c.plan.Goal.Achievable, &planner.AchievableGoal{Failure: failure, WhileUpdating: whileUpdating})
	assert.Check(f.t, slices.ContainsFunc(c.plan.Notes, func(note string) bool { return strings.Contains(note, "limited by") }),
		c.plan.Notes)
	f.mustRun(c)
}

func TestEvacuationRespectsZoneConfigurations(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		in := f.observeInput(installCockroach(f), "evacuate")
		for _, c := range []struct {
			target, fields string
			refused        []string
		}{
			{"DATABASE bank", "num_voters = 5,\n\tvoter_constraints = '{+region=r-east: 2}'", nil},
			{"DATABASE bank", "num_replicas = 5,\n\tconstraints = '[+region=r-east]'", []string{"r-east", "r-west"}},
			{"DATABASE bank", "constraints = '[+region=r-east]'", []string{"r-east"}},
			{"DATABASE bank", "num_replicas = 5,\n\tconstraints = '{+region=r-east: 3}'", []string{"r-east"}},
			{"DATABASE bank", "num_replicas = 3,\n\tconstraints = '{+region=r-east: 2, +region=r-west: 1}'", []string{"r-east"}},
			{"RANGE liveness", "num_replicas = 3,\n\tconstraints = '[+region=r-east]'", []string{"r-east"}},
		} {
			for _, region := range []string{"r-east", "r-west"} {
				plan := planner.BuildEvacuate(withZoneConfiguration(in, c.target, c.fields), planner.Evacuation{Region: region})
				assert.Check(t, hasRefusal(plan, "drill-outage") == slices.Contains(c.refused, region), "%s, %q: %v", region, c.fields,
					plan.Refusals)
			}
		}
	})
}

func TestUpdateRunsDespitePinnedSystemRange(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := installCockroach(f)
		in := withZoneConfiguration(f.observeInput(w, "restart"), "RANGE liveness", "num_replicas = 3,\n\tconstraints = '[+region=r-east]'")
		plan := planner.BuildRestart(in, planner.Restart{Cluster: "east"})
		f.mustRunWithLoweredGoal(f.preparePlan(in, plan, "restart"), regions.FailureZone, regions.FailureNone)

		// The lowered goal does not excuse a second replica being down, even if the pinned range is on neither.
		members := regions.Membership{Layout: regions.DeclaredLayout(in.Topology), Down: map[regions.ReplicaID]bool{}}
		members.Layout.Replication = plan.Goal.Replication
		tolerance := members.FaultTolerance(regions.ReplicaID{Cluster: "west", Pool: "bank"},
			regions.ReplicaID{Cluster: "north", Pool: "bank"})
		assert.Check(t, tolerance.HasQuorum() && plan.DisruptionViolation(tolerance) != "", tolerance)
	})
}

// With three of five nodes, east has a majority of the voters of every system range.
func TestUnevenLayoutStaysOperable(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := cockroachWithVoters(3, regions.FailureNone, 3, 1, 1)
		f.mustApply(w, "install")
		evacuation := f.prepareEvacuate(w, "r-east", "evacuate")
		f.assertRefused(evacuation, "drill-outage")
		assert.Equal(t, evacuation.plan.Goal.SteadyState.LimitedBy, survival.LimitSystemRanges)

		w = w.withImage(imageV2)
		f.mustRunWithLoweredGoal(f.prepareApply(w, "update"), regions.FailureZone, regions.FailureNone)
		f.mustRunWithLoweredGoal(f.prepareReplace(w, regions.ReplicaID{Cluster: "east", Pool: "bank"}, "replace"), regions.FailureZone,
			regions.FailureNone)

		balanced := cockroachWithVoters(3, regions.FailureNone, 3, 2, 1).withImage(imageV2)
		f.mustApply(balanced, "scale-up")
		goal := f.prepareApply(balanced, "plan").plan.Goal
		assert.Check(t, goal.Achievable == nil && goal.SteadyState.Survives[regions.FailureRegion], goal.SteadyState)
		f.assertRefused(f.prepareApplyAllowingRemoval(w, "scale-down", "west"), "breaks-promise")
	})
}

func TestUnevenLayoutCanBeScaledDown(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		f.mustApply(cockroachWithVoters(3, regions.FailureNone, 4, 1, 1), "install")
		for _, east := range []int{3, 1} {
			w := cockroachWithVoters(3, regions.FailureNone, east, 1, 1)
			f.mustRun(f.prepareApplyAllowingRemoval(w, fmt.Sprint("to-", east), "east"))
		}
	})
}

func TestNineVotersStayOperable(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		w := cockroachWithVoters(9, regions.FailureRegion, 3, 3, 3)
		f.mustApply(w, "install")
		w = w.withImage(imageV2)
		update := f.prepareApply(w, "update")
		assert.Equal(t, update.plan.Goal.WhileUpdating, regions.FailureRegion)
		assert.Equal(t, update.plan.GoalDuringDisruption(), regions.FailureZone)
		f.mustRunWithLoweredGoal(update, regions.FailureRegion, regions.FailureZone)
		f.mustRunWithLoweredGoal(f.prepareRestart(w, "west/bank-0", "restart"), regions.FailureRegion, regions.FailureZone)
		f.mustRunWithLoweredGoal(f.prepareReplace(w, regions.ReplicaID{Cluster: "east", Pool: "bank"}, "replace"), regions.FailureRegion,
			regions.FailureZone)

		in := f.observeInput(w, "raised")
		in.Replication = []regions.ReplicationRule{{Of: "RANGE default", Voters: 9}, {Of: "RANGE meta", Voters: 9, System: true}}
		raised := planner.BuildRestart(in, planner.Restart{})
		assert.Check(t, raised.GoalDuringDisruption() == regions.FailureRegion && len(raised.Refusals) == 0, raised.Refusals)
	})
}
