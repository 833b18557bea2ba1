package fleet

import (
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// withSouth adds the region r-south with the given number of replicas.
func withSouth(w wanted, replicas int) wanted {
	return w.and(func(t *regions.Topology) {
		addSouth(t)
		south := &t.Spec.Regions[3].Clusters[0]
		south.Replicas, south.Zones = replicas, []string{"south-a", "south-b"}
	})
}

// hasLeft checks that the members match the topology, and that neither the lock quorum nor any state ConfigMap lists the cluster.
func (f *fleet) hasLeft(w wanted, cluster string) {
	f.t.Helper()
	f.regrouped(w, -1)
	f.undisturbed()
	f.mu.Lock()
	defer f.mu.Unlock()
	if e := f.electorate(); slices.Contains(slices.Concat(e.Voters, e.Former), cluster) {
		f.t.Errorf("%s still has a vote: %+v", cluster, e)
	}
	for _, name := range f.names() {
		r := f.clusters[name].record
		if _, evacuated := r.Evacuations[cluster]; evacuated || r.Clusters[cluster] != "" {
			f.t.Errorf("%s still records %s: %+v\n%s", name, cluster, r, f.tail())
		}
	}
}

// bare checks that only the namespace and the given number of retained PVCs remain in a cluster.
func (f *fleet) bare(cluster string, kept int) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	c := f.clusters[cluster]
	state := c.state()
	if !state.Empty() || c.record.Exists || c.lease != (lease{}) || c.term.Epoch > 0 || c.list != (regions.MemberList{}) ||
		c.certificates != nil || len(c.nameServer.tokens) > 0 || len(state.Kept) != kept {
		f.t.Errorf("%s still has %+v\n%s", cluster, state, f.tail())
	}
	for ref := range c.objects {
		if !ref.Is("Namespace") {
			f.t.Errorf("%s still has %s", cluster, ref)
		}
	}
	f.withdrawn(cluster)
}

// givesUp prepares an apply with --exclude-region.
func (f *fleet) givesUp(w wanted, region, id string) *command {
	f.t.Helper()
	in := f.input(w, id)
	if slices.ContainsFunc(in.Topology.Spec.Regions, func(r regions.Region) bool { return r.Name == region }) {
		in.Without = []string{region} // the CLI drops the flag once the region is no longer recorded
	}
	return f.command(in, planner.Build(in), id)
}

// southLeaves is an apply that removes the fourth region.
func southLeaves(name string, w wanted, replicas int) kind {
	return kind{name: name, wanted: w, prepared: func(f *fleet) { f.mustApply(withSouth(w, replicas), "install") }, end: func(f *fleet) {
		f.hasLeft(w, "south")
		f.bare("south", replicas)
	}}
}

// southIsLost removes a region that is permanently lost.
func southIsLost(name string, w wanted, replicas int) kind {
	k := southLeaves(name, w, replicas).then(func(f *fleet) { f.lose("south", true); time.Sleep(10 * time.Minute) })
	k.command = func(f *fleet, id string) *command { return f.givesUp(w, "r-south", id) }
	k.end = func(f *fleet) { f.hasLeft(w, "south") }
	return k
}

func southIsEvacuated(name string, w wanted, replicas int) kind {
	return southLeaves(name, w, replicas).then(func(f *fleet) {
		f.must(f.evacuate(withSouth(w, replicas), "r-south", "away"))
		time.Sleep(10 * time.Minute)
		f.do(func() { f.order = nil })
	})
}

func southIsEmptied(name string, w wanted, replicas int) kind {
	k := southLeaves(name, w, replicas).then(func(f *fleet) { f.rebuild("south", "uid-south"); time.Sleep(10 * time.Minute) })
	k.end = func(f *fleet) { f.hasLeft(w, "south"); f.bare("south", 0) }
	return k
}

func usualLeavers() []kind {
	return []kind{
		southLeaves("region-leaves", dynamic(secured(wantEtcd(etcdOne))), 2),
		southIsLost("lost-region-leaves", fiveNodes(), 2),
	}
}

func rareLeavers() []kind {
	back := southLeaves("rollback-of-a-region", threeMembers(), 2)
	back.prepared = func(f *fleet) {
		f.mustApply(threeMembers(), "install")
		f.mustApply(withSouth(threeMembers(), 2), "more")
	}
	back.command = func(f *fleet, id string) *command { return f.rollback(withSouth(threeMembers(), 2), "", id) }
	fewer := southLeaves("region-and-replicas-leave", threeMembers(), 2)
	fewer.prepared = func(f *fleet) { f.mustApply(withSouth(fiveMembers(), 2), "install") }
	return []kind{
		back, fewer,
		southLeaves("nodes-leave", wantInside(imageOne), 2),
		southLeaves("zones-leave", zoned(fiveNodes(), fiveNodes().replicas), 2),
		southLeaves("cluster-without-replicas-leaves", withoutLooks(fiveNodes()), 0),
		southIsLost("lost-members-leave", threeMembers(), 2),
		southIsEvacuated("evacuated-members-leave", threeMembers(), 2),
		southIsEvacuated("evacuated-nodes-leave", fiveNodes(), 2),
		southIsEmptied("emptied-members-leave", threeMembers(), 2),
		southIsEmptied("emptied-nodes-leave", fiveNodes(), 2),
	}
}

// Whatever state a region is in, its removal restarts no replica.
func TestRegionsLeave(t *testing.T) {
	t.Parallel()
	for _, k := range slices.Concat(usualLeavers(), rareLeavers()) {
		t.Run(k.name, func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) {
				k.prepared(f)
				f.must(k.begins(f, "leave"))
				k.ends(f)
			})
		})
	}
}

// After a crash before or after any write, a re-run finishes the removal.
func TestCrashWhileARegionLeaves(t *testing.T) {
	t.Parallel()
	kinds := usualLeavers()
	if thorough() {
		kinds = append(kinds, rareLeavers()...)
	}
	eachCrash(t, kinds, 61, []fault{crashBefore, crashAfter}, func(f *fleet, k kind) *command { return k.begins(f, "killed") },
		func(f *fleet, k kind) { f.must(k.begins(f, "again")) })
}

// Neither adding nor removing the region restarts a replica.
func TestRegionComesBackAsANewOne(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		three := dynamic(secured(wantEtcd(etcdOne)))
		f.mustApply(three, "install")
		for i, run := range []string{"first", "second"} {
			more := f.prepare(withSouth(three, 2), run+"-more")
			assert.Equal(t, more.plan.Summary.Added, 2)
			assert.Assert(t, !slices.ContainsFunc(more.plan.Steps, func(s planner.Step) bool { return s.Payload.Missing }))
			f.must(more)
			f.must(f.prepare(three, run+"-fewer"))
			f.hasLeft(three, "south")
			f.bare("south", 2*(i+1))
		}
	})
}

// A plan removes the region first, and then applies the other changes to the remaining regions.
func TestRegionLeavesBeforeAnUpdate(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(withSouth(wantInside(imageOne), 2), "install")
		f.must(f.prepare(wantInside(imageTwo), "both"))
		assert.DeepEqual(t, f.tookDown(), updateOrder(wantInside(imageTwo)))
		f.regrouped(wantInside(imageTwo), 0)
		f.bare("south", 2)
	})
}

// A removal can be cancelled until the cluster's members have been removed.
func TestLeavingRegionIsPutBack(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		all := withSouth(fiveNodes(), 2)
		f.mustApply(all, "install")
		f.killedWhen(f.prepare(fiveNodes(), "fewer"), f.anyMember(isLeaving))
		f.isRefused(f.restart(fiveNodes(), "", "restart"), "dropped-cluster")
		f.isRefused(f.evacuate(fiveNodes(), "r-east", "evacuate"), "dropped-cluster")
		f.must(f.prepare(all, "back"))
		f.regrouped(all, 0)
		assert.DeepEqual(t, f.electorate().Voters, []string{"east", "north", "south", "west"})
	})
}

// PVCs that keep their names stay recorded in the cluster, so that it cannot be added again with them.
func TestRegionLeavesItsClaims(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		all := withSouth(threeMembers(), 2)
		f.mustApply(all, "install")
		f.do(func() { f.clusters["south"].volumesDenied = true })
		f.isRefused(f.prepare(threeMembers(), "denied"), "volumes-denied")
		f.must(f.leavingClaims(threeMembers(), "leave"))
		f.hasLeft(threeMembers(), "south")
		f.isRefused(f.prepare(all, "back"), "claim-left")
	})
}

// An unreachable cluster is not removed until the user excludes it. Neither is a cluster whose UID differs from the recorded one.
func TestUnseenRegionDoesNotLeave(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		f.mustApply(withSouth(threeMembers(), 2), "install")
		f.do(func() { f.silence("south", true) })
		silent := f.prepare(threeMembers(), "silent")
		f.isRefused(silent, "silent-cluster")
		assert.Assert(t, !silent.plan.Promise.Now.Survives[regions.FailureRegion], "the region's members should count as down")
		f.do(func() { f.silence("south", false); f.silence("east", true) })
		f.isRefused(f.prepare(threeMembers(), "another"), "silent-cluster")
		f.do(func() { f.silence("east", false); f.clusters["south"].uid = "other"; f.clusters["south"].touch() })
		f.isRefused(f.prepare(threeMembers(), "other"), "silent-cluster")
	})
}

// A saved plan removes only the clusters that it lists, even after a crash.
func TestSavedPlanTakesARegionOut(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		three := threeMembers()
		f.mustApply(three, "install")
		in := f.input(three, "early")
		early := planner.Save(planner.Build(in), in)
		f.mustApply(withSouth(three, 2), "more")
		in = f.input(three, "review")
		_, moved := planner.Continue(early, in)
		assert.Assert(t, slices.ContainsFunc(moved, func(m planner.Moved) bool { return m.Code == "cluster" && m.Cluster == "south" }))
		saved := planner.Save(planner.Build(in), in)
		goesOn := func(id string) *command {
			in := f.input(three, id)
			assert.Assert(t, len(saved.MovedOffline(planner.Staying(in))) == 0)
			plan, moved := planner.Continue(saved, in)
			assert.Assert(t, len(moved) == 0, "%v", moved)
			return f.command(in, plan, id)
		}
		south := f.clusters["south"]
		f.killedWhen(goesOn("first"), func() bool { return len(south.sets) == 0 })
		f.killedWhen(goesOn("second"), func() bool { return !south.record.Exists })
		f.must(goesOn("third"))
		f.hasLeft(three, "south")
		f.bare("south", 2)
	})
}
