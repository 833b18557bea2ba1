package fleet

import (
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func (w wanted) with(east, west, north int) wanted {
	w.replicas = map[string]int{"east": east, "west": west, "north": north}
	return w
}

// and adds a topology edit after the existing ones.
func (w wanted) and(edit func(*regions.Topology)) wanted {
	former := w.edit
	w.edit = func(t *regions.Topology) {
		if former != nil {
			former(t)
		}
		edit(t)
	}
	return w
}

func dynamic(w wanted) wanted {
	return w.and(func(t *regions.Topology) { t.Spec.Membership = regions.MembershipDynamic })
}

// lenient sets survive.whileUpdating to none. Three members tolerate no further failure during an update, and an update runs before new
// members join.
func lenient(w wanted) wanted {
	return w.and(func(t *regions.Topology) { t.Spec.Survive.WhileUpdating = regions.FailureNone })
}

// threeMembers and fiveMemberEtcd use dynamic membership.
func threeMembers() wanted { return dynamic(wantEtcd(etcdOne)) }

func fiveMembers() wanted { return threeMembers().with(2, 2, 1) }

// fiveNodes is the smallest CockroachDB that meets the survival goal. sevenNodeCockroach has two spare nodes.
func fiveNodes() wanted { return inFives(imageOne) }

func sevenNodes() wanted { return fiveNodes().with(3, 2, 2) }

func (f *fleet) replace(w wanted, id regions.ReplicaID, run string) *command {
	f.t.Helper()
	in, plan := f.Replace(f.input(w, run), id)
	return f.command(in, plan, run)
}

// wipe deletes the PVC and pod of each replica, which returns with an empty volume.
func (f *fleet) wipe(ids ...regions.ReplicaID) {
	f.do(func() {
		for _, id := range ids {
			f.clusters[id.Cluster].deleteClaim(id, reclaimDelete)
			f.byHand(id.Cluster, id.Ordinal)
		}
	})
	time.Sleep(time.Minute)
}

// losesVolume deletes a replica's PV, which leaves its PVC in phase Lost.
func (f *fleet) losesVolume(id regions.ReplicaID) { f.LoseDisk(f.t.Context(), id) }

func (f *fleet) spoils(id regions.ReplicaID, how func(*volume)) {
	f.do(func() { f.spoil(id, how) })
	time.Sleep(time.Minute)
}

// killedWhen crashes the run before the first write at which the condition holds, and waits for its Leases to expire.
func (f *fleet) killedWhen(c *command, now func() bool) {
	f.t.Helper()
	c.fault = func(string, int) fault {
		if now() {
			return crashBefore
		}
		return fine
	}
	if err := c.execute(); !c.dead {
		f.t.Fatalf("%s was not killed, and ended with %v, refused with %v\n%s", c.id, account(err), c.plan.Refusals, f.tail())
	}
	time.Sleep(2 * leaseTTL)
}

// anyMember returns a condition that holds if any current or removed member matches. Evaluate it with the mutex held.
func (f *fleet) anyMember(is func(*entry) bool) func() bool {
	return func() bool { return slices.ContainsFunc(f.database.roll, is) }
}

func isLeaving(e *entry) bool { return e.leaving }

func isGone(e *entry) bool { return e.gone }

func isLearner(e *entry) bool { return e.learner }

func (f *fleet) isRefused(c *command, code string) {
	f.t.Helper()
	if !refused(c.plan, code) {
		f.t.Errorf("%s is refused with %v, want %s", c.id, c.plan.Refusals, code)
	}
}

// regrouped checks the state after a membership change: the members equal the topology's replicas, no change is pending, and the given
// number of PVCs is retained. A negative number matches any count.
func (f *fleet) regrouped(w wanted, kept int) {
	f.t.Helper()
	f.settled(w)
	f.mu.Lock()
	defer f.mu.Unlock()
	var members []regions.ReplicaID
	for _, e := range f.database.roll.present() {
		members = append(members, e.replica)
		if e.learner || e.leaving || !f.database.lives(e) {
			f.t.Errorf("unexpected member %+v", e)
		}
	}
	var replicas []regions.ReplicaID
	for _, r := range w.topology(f.t).Replicas() {
		replicas = append(replicas, r.ID)
	}
	slices.SortFunc(members, regions.ReplicaID.Compare)
	slices.SortFunc(replicas, regions.ReplicaID.Compare)
	if !slices.Equal(members, replicas) {
		f.t.Errorf("members %v do not match replicas %v\n%s", members, replicas, f.tail())
	}
	found := 0
	for _, name := range f.names() {
		found += f.clusters[name].atRest(f)
	}
	if kept >= 0 && found != kept {
		f.t.Errorf("%d volumes are retained, want %d\n%s", found, kept, f.tail())
	}
}

// atRest checks one cluster for assertMembersConverged, and returns its number of retained PVCs.
func (c *cluster) atRest(f *fleet) (kept int) {
	f.t.Helper()
	state := c.state()
	if len(c.record.Moves) > 0 || state.MemberList.Open() || state.MemberList.Missing() {
		f.t.Errorf("%s has membership changes %+v and member list %+v\n%s", c.name, c.record.Moves, state.MemberList, f.tail())
	}
	if len(state.Claims) != len(state.Pods) || len(c.going) > 0 {
		f.t.Errorf("%s has %d pods and PVCs %+v\n%s", c.name, len(state.Pods), state.Claims, f.tail())
	}
	for _, v := range c.volumes {
		left := slices.ContainsFunc(c.record.Left, func(disk regions.GivenUp) bool { return disk.UID == v.claimUID })
		if held := c.keptClaims[v.claimName]; v.former != "" && !left && (held == nil || held.uid != v.claimUID) && !c.deniedRetention {
			f.t.Errorf("PV %s was retained, but has no PVC: %+v\n%s", v.name, v, f.tail())
		}
	}
	for _, slot := range c.record.Database.Slots {
		if f.clusters[slot.Cluster].pods[slot.Pod()] == nil {
			f.t.Errorf("%s records a seed name that points to %q", c.name, slot)
		}
	}
	return len(state.Kept)
}

func (f *fleet) undisturbed(but ...regions.ReplicaID) {
	f.t.Helper()
	if others := slices.DeleteFunc(f.tookDown(), func(id regions.ReplicaID) bool { return slices.Contains(but, id) }); len(others) > 0 {
		f.t.Errorf("restarted: %v", others)
	}
}

// replaceAll replaces the replicas sequentially.
func (f *fleet) replaceAll(w wanted, run string, ids ...regions.ReplicaID) {
	f.t.Helper()
	for _, id := range ids {
		f.must(f.replace(w, id, run+"-"+id.Pod()))
	}
}

// leavingClaims prepares an apply with --keep-pvc-names.
func (f *fleet) leavingClaims(w wanted, run string) *command {
	f.t.Helper()
	in := f.input(w, run)
	in.LeaveClaims = true
	return f.command(in, planner.Build(in), run)
}
