package fleet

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

// inFive has 2+2+1 members, with the single one in north.
func inFive(image string) wanted {
	w := wantEtcd(image)
	w.replicas = map[string]int{"east": 2, "west": 2, "north": 1}
	return w
}

// lose disconnects or reconnects a region: both its API server and its replicas' connections to the others.
func (f *fleet) lose(region string, lost bool) {
	f.do(func() { f.part(region, lost) })
}

func (f *fleet) part(region string, lost bool) {
	if f.clusters[region].silent != lost {
		f.silence(region, lost)
	}
	cut := maps.Clone(f.database.cut)
	if cut == nil {
		cut = map[regions.ReplicaID]bool{}
	}
	for _, r := range f.topology.Replicas() {
		if r.ID.Cluster == region {
			cut[r.ID] = lost
		}
	}
	f.database.cut = cut
	if cut[f.leader()] {
		f.etcd().leader = regions.ReplicaID{}
		f.etcd().elect()
	}
}

// returns reconnects a region, and checks that an apply then converges.
func (f *fleet) returns(region string, w wanted) {
	f.t.Helper()
	f.lose(region, false)
	time.Sleep(5 * time.Second)
	f.mustApply(w, "back")
	f.settled(w)
}

func TestGrowWithoutARegion(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		more := want(imageOne)
		more.replicas = map[string]int{"east": 4, "west": 3, "north": 3}
		f.do(func() { f.silence("north", true) })
		f.mustApply(more, "grow")
		if got := f.clusters["east"].sets["bank"].ready; got != 4 {
			t.Errorf("east has %d replicas", got)
		}
		f.returns("north", more)
	})
}

// With two of three regions unreachable, a run needs --exclude-region, and does not change the voters of the lock.
func TestGivenUp(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		f.do(func() { f.silence("north", true); f.silence("east", true) })
		two := want(imageTwo)
		two.edit = addSouth
		in := f.input(two, "alone")
		if err := f.command(in, planner.Build(in), "alone").execute(); err == nil {
			t.Error("the run proceeded with the lock of only one region")
		}
		in.Without = []string{"r-north", "r-east"}
		if err := f.command(in, planner.Build(in), "given up").execute(); err != nil {
			t.Error(account(err))
		}
		if got := f.clusters["west"].term.Electorate; len(got.Voters) != 3 || len(f.tookDown()) > 0 {
			t.Errorf("the lock quorum is now %+v, and %v were taken down", got, f.tookDown())
		}
	})
}

// While the region with one member is lost, the others are updated. When it recovers, a re-run finishes the update without repeating a
// step.
func TestUpdateWithoutARegion(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		one, two := inFive("etcd:v3.6.1"), inFive("etcd:v3.6.2")
		f.mustApply(one, "install")
		f.lose("north", true)
		f.mustApply(two, "update")
		if got := f.tookDown(); len(got) != 4 || slices.ContainsFunc(got, func(id regions.ReplicaID) bool {
			return id.Cluster == "north"
		}) {
			t.Errorf("taken down: %v", got)
		}
		if again := f.prepare(two, "meanwhile").plan; !again.Empty() {
			t.Errorf("the second plan has steps: %v", again.Steps)
		}
		f.returns("north", two)
		if got := f.tookDown(); len(got) != 5 {
			t.Errorf("taken down: %v", got)
		}
	})
}

// While a region with two members is lost, no other member may restart.
func TestNoUpdateWithoutTwo(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		one, two := inFive("etcd:v3.6.1"), inFive("etcd:v3.6.2")
		f.mustApply(one, "install")
		f.lose("east", true)
		f.mustApply(two, "update")
		if got := f.tookDown(); len(got) != 0 || len(f.prepare(two, "meanwhile").plan.Held) != 3 {
			t.Errorf("taken down: %v", got)
		}
		f.returns("east", two)
	})
}

// A run is lost together with its region, which holds one of the Leases. Another machine resumes once the other Leases have expired.
func TestRunLostWithItsRegion(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		one, two := inFive("etcd:v3.6.1"), inFive("etcd:v3.6.2")
		f.mustApply(one, "install")
		c := f.prepare(two, "first")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-0" {
				_ = c.crash()
			}
		}
		if err := c.execute(); err == nil {
			t.Fatal("the run should have been killed")
		}
		f.lose("north", true)
		f.mustApply(two, "second")
		f.returns("north", two)
	})
}

// Two runs reach different regions, and only one gets a majority of the Leases.
func TestTwoRunsInTwoHalves(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		two, three := inFive("etcd:v3.6.2"), inFive("etcd:v3.6.3")
		f.mustApply(inFive("etcd:v3.6.1"), "install")
		f.do(func() { f.silence("north", true) })
		first := f.prepare(two, "first")
		f.do(func() { f.silence("north", false); f.silence("west", true) })
		second := f.prepare(three, "second")
		f.do(func() { f.silence("west", false) })
		done := make(chan error, 1)
		go func() { done <- first.execute() }()
		time.Sleep(10 * time.Second)
		if err := second.execute(); !errors.As(err, &takenLease{}) {
			t.Errorf("during the first run, the second run ended with %v", err)
		}
		if err := <-done; err != nil {
			t.Errorf("the first run ended with %v", account(err))
		}
		f.mustApply(two, "both")
		f.settled(two)
	})
}

// If only the user can re-run the command, the run keeps waiting for the unreachable region. It reports its deadline, and whether the
// other regions could continue without it.
func TestRunTellsHowItWaits(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		one, two := inFive("etcd:v3.6.1"), inFive("etcd:v3.6.2")
		f.mustApply(one, "install")
		c := f.prepare(two, "first")
		var silentSince time.Time
		var said []rollout.Event
		c.on = func(e rollout.Event) {
			switch {
			case e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-0":
				f.part("north", true)
				silentSince = time.Now()
				time.AfterFunc(4*time.Minute, func() { f.lose("north", false) })
			case e.Type == rollout.EventStepWait && !e.Until.IsZero():
				said = append(said, e)
			}
		}
		c.work.ByHand = true
		c.work.GoesOn = func(context.Context, string) bool { return time.Since(silentSince) > 2*time.Minute }
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		if len(said) < 2 || said[0].Without || !said[len(said)-1].Without {
			t.Fatalf("told: %+v", said)
		}
		for _, e := range said {
			if !e.Until.After(e.Time) {
				t.Errorf("at %v, the run reports waiting until %v", e.Time, e.Until)
			}
		}
		f.settled(two)
	})
}

func addSouth(topology *regions.Topology) {
	south := topology.Spec.Regions[0]
	south.Name, south.Clusters = "r-south", slices.Clone(south.Clusters)
	south.Clusters[0].Name, south.Clusters[0].Context, south.Clusters[0].Zones = "south", "south", []string{"south-a"}
	topology.Spec.Regions = append(topology.Spec.Regions, south)
}

// A new region joins the lock quorum in two phases.
func TestElectorateFollowsTheTopology(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		before := f.electorate()
		if before.Epoch == 0 || !slices.Equal(before.Voters, []string{"east", "north", "west"}) {
			t.Errorf("after the installation, the lock quorum is %+v", before)
		}
		more := want(imageOne)
		more.edit = addSouth
		f.mustApply(more, "grow")
		after := f.electorate()
		if after.Version != 3 || !slices.Equal(after.Voters, []string{"east", "north", "south", "west"}) || len(after.Former) > 0 {
			t.Errorf("with a fourth region, the lock quorum is %+v, previously %+v", after, before)
		}
	})
}

// A delayed run stops as soon as it observes the epoch of a later run.
func TestOvertaken(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		c := f.prepare(want(imageTwo), "slow")
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepDone && e.Step == "west/partition/bank-2" {
				f.clusters["east"].sets["bank"].epoch = 99
			}
		}
		stopped(t, c.execute(), "east")
		if got := f.tookDown(); len(got) != 1 {
			t.Errorf("taken down: %v", got)
		}
	})
}

// Each run has its own epoch, and writes it to the StatefulSets that it may change.
func TestRunsAreNumbered(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		before := f.clusters["east"].term.Epoch
		f.mustApply(want(imageTwo), "update")
		for name, c := range f.clusters {
			if c.term.Epoch != before+1 || c.sets["bank"].epoch != before+1 {
				t.Errorf("%s: the epoch after %d is %d, and the StatefulSet has epoch %d", name, before, c.term.Epoch, c.sets["bank"].epoch)
			}
		}
	})
}

// A region becomes unreachable while another is updated. The run does not wait for the full timeout: it exits once a new plan could make
// progress in the other regions.
func TestRunLeavesASilentRegion(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		one, two := inFive("etcd:v3.6.1"), inFive("etcd:v3.6.2")
		f.mustApply(one, "install")
		c := f.prepare(two, "first")
		var silentSince time.Time
		c.on = func(e rollout.Event) {
			if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-0" {
				f.part("north", true)
				silentSince = time.Now()
			}
		}
		c.work.GoesOn = func(_ context.Context, silent string) bool {
			plan := planner.Build(f.input(two, "asked"))
			return silent == "north" && len(plan.Refusals) == 0 && !plan.Empty()
		}
		err := c.execute()
		if took := time.Since(silentSince); err == nil || took > 3*time.Minute || took < time.Minute {
			t.Errorf("the run ended after %v: %v", took, err)
		}
		f.mustApply(two, "second")
		if got := f.tookDown(); len(got) != 4 {
			t.Errorf("taken down: %v", got)
		}
		f.returns("north", two)
	})
}
