package simulator

import (
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// A static etcd is installed region by region, although its replicas are ready before it has quorum. Its cluster ID is recorded.
func TestInstallStaticEtcd(t *testing.T) {
	t.Parallel()
	for name, replicas := range map[string]map[string]int{"three": nil, "five": fiveReplicaCounts()} {
		t.Run(name, func(t *testing.T) {
			forEachControllerVariant(t, func(f *testSimulator) { installEtcd(f, replicas, "") })
		})
	}
}

// A second database under the same name is detected before any replica is taken down.
func TestUpdateDetectsDifferentEtcdClusterID(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		two := installEtcd(f, nil, "east/bank-0").withImage(etcdImageV2)
		c := f.prepareApply(two, "update").withoutReplanning()
		f.mutateLocked(func() { f.asEtcd().foreignClusterID = "1234567890123456789" })
		f.assertRefused(f.prepareApply(two, "later"), "split-brain")
		assertRunFailedWith(t, c.executePlan(), "west", "1234567890123456789", etcdClusterID)
		if got := f.disruptedReplicas(); len(got) != 0 {
			t.Errorf("taken down: %v", got)
		}
	})
}

func TestStaticMembershipChangeIsRefused(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		more := installEtcd(f, nil, "east/bank-0").withImage(etcdImageV2)
		more.replicas = map[string]int{"east": 2, "west": 1, "north": 2}
		c := f.prepareApply(more, "more")
		if len(c.plan.Refusals) != 1 || c.plan.Refusals[0].Code != "members-changed" {
			t.Fatalf("refused with %v", c.plan.Refusals)
		}
		if err := c.executePlan(); err == nil || len(f.disruptedReplicas()) > 0 {
			t.Errorf("the plan was executed: %v", err)
		}
	})
}

// The template is corrected before there is quorum. The pods are ready, but are still replaced, because the database is not serving yet.
func TestStaticInstallCorrectedBeforeQuorum(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		c := f.prepareApply(etcdTopology(etcdImageV1), "first")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "west/running" {
				_ = c.crashProcess()
			}
		}
		_ = c.executePlan()
		time.Sleep(2 * defaultLeaseTTL)
		two := etcdTopology(etcdImageV2)
		f.mustApply(two, "second")
		f.assertConverged(two)
	})
}

// If a run crashes when two of three regions are serving, the database has data but lacks a member. The re-run starts that member first.
func TestStaticInstallCrashAfterQuorum(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		c := f.prepareApply(etcdTopology(etcdImageV1), "first")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "east/names" {
				_ = c.crashProcess()
			}
		}
		_ = c.executePlan()
		time.Sleep(2 * defaultLeaseTTL)
		f.mutateLocked(func() {
			if !f.database.initialised {
				t.Error("no quorum")
			}
		})
		again := f.prepareApply(etcdTopology(etcdImageV1), "second")
		if !again.plan.Goal.Applies || again.plan.Goal.Now.QuorumMargin != 0 {
			t.Errorf("the survival goal is %+v", again.plan.Goal)
		}
		if err := again.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(etcdTopology(etcdImageV1))
	})
}

// All replicas were up before the soak. The run waits for the region.
func TestRegionLostWhileSoaking(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		two := installEtcd(f, nil, "east/bank-0").withImage(etcdImageV2)
		c := f.prepareApply(two, "update")
		for _, s := range c.plan.Steps {
			if s.Kind == planner.KindSoak && (s.FaultTolerance == nil || !s.FaultTolerance.Survives[regions.FailureRegion]) {
				t.Errorf("step %s does not report tolerating the loss of a region", s.ID)
			}
			if s.Disruptive() && s.FaultTolerance.Survives[regions.FailureNode] {
				t.Errorf("step %s overstates the fault tolerance", s.ID)
			}
		}
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-0/soak" {
				f.setUnreachable("north", true)
				f.deletePodManually("north", 0)
				f.runAfter(2*time.Minute, func() { f.setUnreachable("north", false) })
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(two)
	})
}

// Partitioned members stay ready, because readiness does not require quorum. Even so, no other replica is taken down.
func TestRegionPartitionedWhileSoaking(t *testing.T) {
	t.Parallel()
	forEachControllerVariant(t, func(f *testSimulator) {
		two := installEtcd(f, fiveReplicaCounts(), "north/bank-0").withImage(etcdImageV2)
		c := f.prepareApply(two, "update")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-1/soak" {
				f.database.partitioned = map[regions.ReplicaID]bool{
					{Cluster: "east", Pool: "bank"}: true, {Cluster: "east", Pool: "bank", Ordinal: 1}: true,
				}
				f.runAfter(4*time.Minute, func() { f.database.partitioned = nil })
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		f.assertConverged(two)
		if !slices.ContainsFunc(c.events, func(e rollout.Event) bool {
			return e.Type == rollout.EventStepWait && e.Step == "west/partition/bank-0" && strings.Contains(e.Message, "bank-0.east")
		}) {
			t.Error("the wait reason was not reported")
		}
	})
}
