package fleet

import (
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// with wants other numbers of replicas.
func (w wanted) with(east, west, north int) wanted {
	w.replicas = map[string]int{"east": east, "west": west, "north": north}
	return w
}

// and wants one more change of the topology.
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

// dynamic wants members that come and go.
func dynamic(w wanted) wanted {
	return w.and(func(t *regions.Topology) { t.Spec.Membership = regions.MembershipDynamic })
}

// lenient promises nothing while a replica is updated: three members could keep no promise, and the update comes before the others do.
func lenient(w wanted) wanted {
	return w.and(func(t *regions.Topology) { t.Spec.Survive.WhileUpdating = regions.FailureNone })
}

// threeMembers and fiveMembers are an etcd whose members come and go.
func threeMembers() wanted { return dynamic(wantEtcd(etcdOne)) }

func fiveMembers() wanted { return threeMembers().with(2, 2, 1) }

// fiveNodes and sevenNodes are a CockroachDB that is as small as it may be, and one with two nodes to spare.
func fiveNodes() wanted { return inFives(imageOne) }

func sevenNodes() wanted { return fiveNodes().with(3, 2, 2) }

// replace prepares `quorate replace`.
func (f *fleet) replace(w wanted, id regions.ReplicaID, run string) *command {
	f.t.Helper()
	in, plan := f.Replace(f.input(w, run), id)
	return f.command(in, plan, run)
}

// wipe deletes the claim of a replica and its pod, which comes back with an empty disk.
func (f *fleet) wipe(ids ...regions.ReplicaID) {
	f.do(func() {
		for _, id := range ids {
			f.clusters[id.Cluster].deleteClaim(id, reclaimDelete)
			f.byHand(id.Cluster, id.Ordinal)
		}
	})
	time.Sleep(time.Minute)
}

// losesVolume deletes the volume of a replica, whose claim is Lost then.
func (f *fleet) losesVolume(id regions.ReplicaID) { f.LoseDisk(f.t.Context(), id) }

// spoils makes the disk of a replica useless in another way.
func (f *fleet) spoils(id regions.ReplicaID, how func(*volume)) {
	f.do(func() { f.spoil(id, how) })
	time.Sleep(time.Minute)
}

// killedWhen runs a command, and kills it at its first write at which something is true.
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

// anyMember returns a condition: some member, present or former, is like that. It is asked under the lock.
func (f *fleet) anyMember(is func(*entry) bool) func() bool {
	return func() bool { return slices.ContainsFunc(f.database.roll, is) }
}

func isLeaving(e *entry) bool { return e.leaving }

func isGone(e *entry) bool { return e.gone }

func isLearner(e *entry) bool { return e.learner }

// isRefused checks that a plan is refused for a reason.
func (f *fleet) isRefused(c *command, code string) {
	f.t.Helper()
	if !refused(c.plan, code) {
		f.t.Errorf("%s is refused with %v, want %s", c.id, c.plan.Refusals, code)
	}
}

// regrouped checks the state in which every change of members ends: the members are the replicas of the topology, nothing is left on
// record or open, and so many disks are kept. A negative number is any.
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

// atRest checks one cluster for regrouped, and returns how many disks it keeps.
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

// undisturbed checks that runs have taken down no replica but these.
func (f *fleet) undisturbed(but ...regions.ReplicaID) {
	f.t.Helper()
	if others := slices.DeleteFunc(f.tookDown(), func(id regions.ReplicaID) bool { return slices.Contains(but, id) }); len(others) > 0 {
		f.t.Errorf("restarted: %v", others)
	}
}

// replaceAll replaces one replica after the other.
func (f *fleet) replaceAll(w wanted, run string, ids ...regions.ReplicaID) {
	f.t.Helper()
	for _, id := range ids {
		f.must(f.replace(w, id, run+"-"+id.Pod()))
	}
}

// leavingClaims prepares an apply with --leave-claims.
func (f *fleet) leavingClaims(w wanted, run string) *command {
	f.t.Helper()
	in := f.input(w, run)
	in.LeaveClaims = true
	return f.command(in, planner.Build(in), run)
}
