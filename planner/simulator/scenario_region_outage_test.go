package simulator

import (
	"context"
	"errors"
	"maps"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// fiveMemberStaticEtcd has 2+2+1 members, with the single one in north.
func fiveMemberStaticEtcd(image string) testTopology {
	w := etcdTopology(image)
	w.replicas = map[string]int{"east": 2, "west": 2, "north": 1}
	return w
}

// setRegionLost disconnects or reconnects a region: both its API server and its replicas' connections to the others.
func (f *testSimulator) setRegionLost(region string, lost bool) {
	f.mutateLocked(func() { f.setRegionLostLocked(region, lost) })
}

func (f *testSimulator) setRegionLostLocked(region string, lost bool) {
	if f.clusters[region].apiUnreachable != lost {
		f.setUnreachable(region, lost)
	}
	partitioned := maps.Clone(f.database.partitioned)
	if partitioned == nil {
		partitioned = map[regions.ReplicaID]bool{}
	}
	for _, r := range f.topology.Replicas() {
		if r.ID.Cluster == region {
			partitioned[r.ID] = lost
		}
	}
	f.database.partitioned = partitioned
	if db := f.declaredDatabase(); db != nil {
		db.updateLeader()
	} else if partitioned[f.currentLeader()] {
		f.asEtcd().leader = regions.ReplicaID{}
		f.asEtcd().startElection()
	}
}

// recoverRegionAndApply reconnects a region, and checks that an apply then converges.
func (f *testSimulator) recoverRegionAndApply(region string, w testTopology) {
	f.t.Helper()
	f.setRegionLost(region, false)
	time.Sleep(5 * time.Second)
	f.mustApply(w, "back")
	f.assertConverged(w)
}

func TestScaleUpDuringRegionOutage(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		more := cockroachTopology(imageV1)
		more.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
		f.mutateLocked(func() { f.setUnreachable("north", true) })
		f.mustApply(more, "grow")
		if got := f.clusters["east"].statefulSets["bank"].readyReplicas; got != 4 {
			t.Errorf("east has %d replicas", got)
		}
		f.recoverRegionAndApply("north", more)
	})
}

// With two of three regions unreachable, a run needs --exclude-region, and does not change the voters of the lock.
func TestMajorityOutageRequiresExcludeRegion(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		f.mutateLocked(func() { f.setUnreachable("north", true); f.setUnreachable("east", true) })
		two := cockroachTopology(imageV2)
		two.edit = addFourthRegion
		in := f.observeInput(two, "alone")
		if err := f.preparePlan(in, planner.Build(in), "alone").executePlan(); err == nil {
			t.Error("the run proceeded with the lock of only one region")
		}
		in.ExcludedRegions = []string{"r-north", "r-east"}
		if err := f.preparePlan(in, planner.Build(in), "given up").executePlan(); err != nil {
			t.Error(describeRunError(err))
		}
		if got := f.clusters["west"].term.Quorum; len(got.Voters) != 3 || len(f.disruptedReplicas()) > 0 {
			t.Errorf("the lock quorum is now %+v, and %v were taken down", got, f.disruptedReplicas())
		}
	})
}

// While the region with one member is lost, the others are updated. When it recovers, a re-run finishes the update without repeating a
// step.
func TestUpdateDuringRegionOutage(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		one, two := fiveMemberStaticEtcd("etcd:v3.6.1"), fiveMemberStaticEtcd("etcd:v3.6.2")
		f.mustApply(one, "install")
		f.setRegionLost("north", true)
		f.mustApply(two, "update")
		if got := f.disruptedReplicas(); len(got) != 4 || slices.ContainsFunc(got, func(id regions.ReplicaID) bool {
			return id.Cluster == "north"
		}) {
			t.Errorf("taken down: %v", got)
		}
		if again := f.prepareApply(two, "meanwhile").plan; !again.Empty() {
			t.Errorf("the second plan has steps: %v", again.Steps)
		}
		f.recoverRegionAndApply("north", two)
		if got := f.disruptedReplicas(); len(got) != 5 {
			t.Errorf("taken down: %v", got)
		}
	})
}

// While a region with two members is lost, no other member may restart.
func TestUpdateDeferredWhileTwoMembersAreLost(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		one, two := fiveMemberStaticEtcd("etcd:v3.6.1"), fiveMemberStaticEtcd("etcd:v3.6.2")
		f.mustApply(one, "install")
		f.setRegionLost("east", true)
		f.mustApply(two, "update")
		if got := f.disruptedReplicas(); len(got) != 0 || len(f.prepareApply(two, "meanwhile").plan.Held) != 3 {
			t.Errorf("taken down: %v", got)
		}
		f.recoverRegionAndApply("east", two)
	})
}

// A run is lost together with its region, which holds one of the Leases. Another machine resumes once the other Leases have expired.
func TestRerunAfterRunIsLostWithItsRegion(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		one, two := fiveMemberStaticEtcd("etcd:v3.6.1"), fiveMemberStaticEtcd("etcd:v3.6.2")
		f.mustApply(one, "install")
		c := f.prepareApply(two, "first")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-0" {
				_ = c.crashProcess()
			}
		}
		if err := c.executePlan(); err == nil {
			t.Fatal("the run should have been killed")
		}
		f.setRegionLost("north", true)
		f.mustApply(two, "second")
		f.recoverRegionAndApply("north", two)
	})
}

// Two runs reach different regions, and only one gets a majority of the Leases.
func TestOnlyOneOfTwoPartitionedRunsGetsLock(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		two, three := fiveMemberStaticEtcd("etcd:v3.6.2"), fiveMemberStaticEtcd("etcd:v3.6.3")
		f.mustApply(fiveMemberStaticEtcd("etcd:v3.6.1"), "install")
		f.mutateLocked(func() { f.setUnreachable("north", true) })
		first := f.prepareApply(two, "first")
		f.mutateLocked(func() { f.setUnreachable("north", false); f.setUnreachable("west", true) })
		second := f.prepareApply(three, "second")
		f.mutateLocked(func() { f.setUnreachable("west", false) })
		done := make(chan error, 1)
		go func() { done <- first.executePlan() }()
		time.Sleep(10 * time.Second)
		if err := second.executePlan(); !errors.As(err, &leaseHeldError{}) {
			t.Errorf("during the first run, the second run ended with %v", err)
		}
		if err := <-done; err != nil {
			t.Errorf("the first run ended with %v", describeRunError(err))
		}
		f.mustApply(two, "both")
		f.assertConverged(two)
	})
}

// If only the user can re-run the command, the run keeps waiting for the unreachable region. It reports its deadline, and whether the
// other regions could continue without it.
func TestInteractiveRunReportsOutageWaitDeadline(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		one, two := fiveMemberStaticEtcd("etcd:v3.6.1"), fiveMemberStaticEtcd("etcd:v3.6.2")
		f.mustApply(one, "install")
		c := f.prepareApply(two, "first")
		var unreachableSince time.Time
		var waitEvents []rollout.Event
		c.onEvent = func(e rollout.Event) {
			switch {
			case e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-0":
				f.setRegionLostLocked("north", true)
				unreachableSince = time.Now()
				time.AfterFunc(4*time.Minute, func() { f.setRegionLost("north", false) })
			case e.Type == rollout.EventStepWait && !e.Until.IsZero():
				waitEvents = append(waitEvents, e)
			}
		}
		c.work.IsContinuedManually = true
		c.work.CanContinueWithout = func(context.Context, string) bool { return time.Since(unreachableSince) > 2*time.Minute }
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		if len(waitEvents) < 2 || waitEvents[0].CanContinueWithout || !waitEvents[len(waitEvents)-1].CanContinueWithout {
			t.Fatalf("told: %+v", waitEvents)
		}
		for _, e := range waitEvents {
			if !e.Until.After(e.Time) {
				t.Errorf("at %v, the run reports waiting until %v", e.Time, e.Until)
			}
		}
		f.assertConverged(two)
	})
}

func addFourthRegion(topology *regions.Topology) {
	south := topology.Spec.Regions[0]
	south.Name, south.Clusters = "r-south", slices.Clone(south.Clusters)
	south.Clusters[0].Name, south.Clusters[0].Context, south.Clusters[0].Zones = "south", "south", []string{"south-a"}
	topology.Spec.Regions = append(topology.Spec.Regions, south)
}

// A new region joins the lock quorum in two phases.
func TestLockQuorumFollowsTopology(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		before := f.actualLockQuorum()
		if before.Epoch == 0 || !slices.Equal(before.Voters, []string{"east", "north", "west"}) {
			t.Errorf("after the installation, the lock quorum is %+v", before)
		}
		more := cockroachTopology(imageV1)
		more.edit = addFourthRegion
		f.mustApply(more, "grow")
		after := f.actualLockQuorum()
		if after.Version != 3 || !slices.Equal(after.Voters, []string{"east", "north", "south", "west"}) || len(after.PreviousVoters) > 0 {
			t.Errorf("with a fourth region, the lock quorum is %+v, previously %+v", after, before)
		}
	})
}

// A delayed run stops as soon as it observes the epoch of a later run.
func TestRunIsFencedByNewerEpoch(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		c := f.prepareApply(cockroachTopology(imageV2), "slow")
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2" {
				f.clusters["east"].statefulSets["bank"].epoch = 99
			}
		}
		assertRunFailedWith(t, c.executePlan(), "east")
		if got := f.disruptedReplicas(); len(got) != 1 {
			t.Errorf("taken down: %v", got)
		}
	})
}

// Each run has its own epoch, and writes it to the StatefulSets that it may change.
func TestEachRunIncrementsEpoch(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		before := f.clusters["east"].term.Epoch
		f.mustApply(cockroachTopology(imageV2), "update")
		for name, c := range f.clusters {
			if c.term.Epoch != before+1 || c.statefulSets["bank"].epoch != before+1 {
				t.Errorf("%s: the epoch after %d is %d, and the StatefulSet has epoch %d", name, before, c.term.Epoch,
					c.statefulSets["bank"].epoch)
			}
		}
	})
}

// A region becomes unreachable while another is updated. The run does not wait for the full timeout: it exits once a new plan could make
// progress in the other regions.
func TestRunExitsToReplanWithoutUnreachableRegion(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		one, two := fiveMemberStaticEtcd("etcd:v3.6.1"), fiveMemberStaticEtcd("etcd:v3.6.2")
		f.mustApply(one, "install")
		c := f.prepareApply(two, "first")
		var unreachableSince time.Time
		c.onEvent = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-0" {
				f.setRegionLostLocked("north", true)
				unreachableSince = time.Now()
			}
		}
		c.work.CanContinueWithout = func(_ context.Context, unreachable string) bool {
			plan := planner.Build(f.observeInput(two, "asked"))
			return unreachable == "north" && len(plan.Refusals) == 0 && !plan.Empty()
		}
		err := c.executePlan()
		if took := time.Since(unreachableSince); err == nil || took > 3*time.Minute || took < time.Minute {
			t.Errorf("the run ended after %v: %v", took, err)
		}
		f.mustApply(two, "second")
		if got := f.disruptedReplicas(); len(got) != 4 {
			t.Errorf("taken down: %v", got)
		}
		f.recoverRegionAndApply("north", two)
	})
}
