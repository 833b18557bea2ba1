package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// BuildReplace builds the plan that gives one replica an empty volume and adds it as a new member, and does nothing else. The old member
// and volume are recorded, so that re-running the command resumes an interrupted replacement.
func BuildReplace(in Input, id regions.ReplicaID) *Plan {
	p := write(newPicture(in), []operation{listClusters, refuseWrongClusters, refuseDroppedClusters, func(pic *picture, d *draft) {
		if refuseDuringCorruption(pic, d, id) { // first, since the advice of other refusals does not work during the alarm
			return
		}
		if r, possible := newReplacement(pic, d, id); possible {
			listsFirst(pic, d)
			r.plan(d)
		}
	}})
	p.Summary.Added = 0 // only an apply adds replicas
	return p
}

// replacement plans the replacement of one replica's volume and member.
type replacement struct {
	*picture
	replica
	// earlier is the replacement that an earlier run recorded, or nil.
	earlier *regions.Move
	// among is set for `replace --all`. afterAnother is set if the previous replacement has just passed its health check.
	among, follows bool
}

func (r replacement) stepID(name string) string {
	if r.among {
		return r.id().Cluster + "/" + name + "/" + r.id().Pod()
	}
	return name
}

func (r replacement) state() regions.ClusterState { return r.pool.site.state }

func (r replacement) plan(d *draft) {
	if r.among && (len(d.plan.Refusals) > 0 || refuseDuringCorruption(r.picture, d, r.id())) {
		return
	}
	if r.earlier != nil && r.earlier.Ended && r.picture.hasCorruptionAlarm() {
		r.earlier = nil // the new member is corrupt too
	}
	if r.earlier != nil && r.earlier.Ended {
		if !r.among {
			d.note(r.id().String() + " was already replaced, so this run only verifies the replacement. To replace the replica again, " +
				"re-run the command after this run has finished")
		}
		d.link(r.step(KindWait, "back", "Wait for "+r.id().String()+" to become ready", ConditionReady))
		r.check(d)
		return
	}
	if r.earlier != nil && !r.startsOver() {
		d.note("resuming an interrupted `quorate replace " + r.id().String() + "`")
	} else {
		r.giveUp(d)
	}
	if r.Topology.RunsListMembers() {
		r.rejoin(d)
	} else {
		r.renew(d)
	}
	r.check(d)
}

// startsOver reports whether a recorded replacement must start again: it has not affected the replica yet, or the new volume is lost or
// corrupt too.
func (r replacement) startsOver() bool {
	newDisk := slices.ContainsFunc(regions.DisksOf(r.state(), r.id(), r.Now), func(now regions.GivenUp) bool {
		return !slices.ContainsFunc(r.earlier.Disks, func(was regions.GivenUp) bool { return was.UID == now.UID })
	})
	pod := r.pool.pod(r.ordinal)
	joined := slices.ContainsFunc(r.members().Of(r.id()), func(m regions.DatabaseMember) bool {
		return m.Started && !slices.Contains(r.earlier.Members, m.ID)
	})
	corrupt := slices.ContainsFunc(r.members().Of(r.id()), func(m regions.DatabaseMember) bool { return m.Corrupt })
	return corrupt || r.pool.untouched(r.picture, *r.earlier) ||
		newDisk && (regions.LostDisk(r.state(), r.id()) != "" || joined && pod != nil && pod.Waiting == "CrashLoopBackOff")
}

// hasNewDisk reports whether the replica is already ready as a new member, and only the old member remains to be removed.
func (r replacement) hasNewDisk() bool {
	return r.pool.serves(r.ordinal) && len(r.members().Of(r.id())) > 1
}

func (r replacement) keepsDisk() bool { return r.hasNewDisk() || r.leavesClaims(r.id().Cluster) }

// takesDown reports whether the replica is still ready with the volume that is replaced.
func (r replacement) takesDown() bool {
	return r.pool.serves(r.ordinal) && !r.keepsDisk() && !r.picture.hasCorruptionAlarm() &&
		(r.earlier == nil || r.startsOver() || r.oldDiskInUse())
}

// oldDiskInUse reports whether the member that an earlier run marked for replacement still has its volume and its vote.
func (r replacement) oldDiskInUse() bool {
	return slices.ContainsFunc(r.earlier.Disks, func(disk regions.GivenUp) bool { return disk.In(r.state()) != nil }) &&
		(r.members() == nil || !r.isGone(*r.earlier))
}

func (r replacement) step(kind Kind, name, summary string, until Condition) Step {
	id := r.id()
	return Step{
		ID: id.Cluster + "/" + name + "/" + id.Pod(), Kind: kind, Cluster: id.Cluster, Region: r.pool.site.region, Summary: summary,
		Payload: Payload{Pool: id.Pool, Targets: []regions.ReplicaID{id}, Condition: until, Replaces: true, NewDisks: r.among},
	}
}

func (r replacement) giveUp(d *draft) {
	step := r.step(KindGiveUp, "give-up", "Mark the member and volume of "+r.id().String()+" for replacement", "")
	step.Why, step.Payload.KeepsDisk = regions.LostDisk(r.state(), r.id()), r.keepsDisk()
	if c := r.picture.findCorruption(); c != nil {
		step.Why = c.Summary()
	}
	switch {
	case r.hasNewDisk():
		step.Summary, step.Why = "Mark the old member of "+r.id().String()+" for removal", "the replica already has a new volume"
	case r.keepsDisk():
		step.Summary, step.Why = "Mark the member of "+r.id().String()+" for replacement",
			"its PVC is reused and must be empty (--keep-pvc-names)"
	case r.takesDown() && r.among:
		if step.Why = "its volume size or StorageClass differs from the topology"; !r.follows {
			r.awaitWhole(d, "before") // an earlier run may have crashed while another replica was re-replicating
			if done := r.picture.countAlreadyReplaced(); done > 0 && r.earlier == nil {
				soak(d, r.stepID("before"), r.picture.soakDuration(done-1))
			}
		}
	case r.takesDown():
		step.Why = "replacement was requested, although the replica is ready"
		checkHealth(r.picture, d, "before")
	}
	d.link(step)
}

// first adds the step that takes the replica down, unless it is down already.
func (r replacement) first(d *draft, step Step) {
	if !r.takesDown() {
		d.link(step)
		return
	}
	step.Disrupts = step.Payload.Targets
	d.disrupt(step)
}

func (r replacement) diskStep(until Condition) Step {
	step := r.step(KindDisk, "disk", "Replace the volume of "+r.id().String()+" with an empty volume", until)
	step.Why = "the old volume is retained; see `quorate volumes`"
	return step
}

func (r replacement) removeStep() Step {
	return r.step(KindRemove, "remove", "Decommission the old member of "+r.id().String(), "")
}

// rejoin replaces a member of a database with dynamic membership. The old member is removed first, because both have the same address. No
// pod may start with an empty volume while the bootstrap member list names it.
func (r replacement) rejoin(d *draft) {
	if s := r.pool.site; s.state.MemberList.Founds() && d.listed[s] == "" {
		step := closeStep(s, "list")
		d.listed[s] = step.ID
		d.link(step)
	}
	r.first(d, r.removeStep())
	if !r.follows {
		refuseBlockedAdd(r, d)
	}
	disarmCorruption(r, d)
	others := slices.DeleteFunc(r.members().Unstarted(), func(m regions.DatabaseMember) bool { return m.Replica == r.id() })
	if r.members() != nil && len(others) == 0 {
		closeFounding(r.picture, d)
	}
	if !r.keepsDisk() {
		d.link(r.diskStep(""))
	}
	step := joinStep(r.replica, "joins as a non-voting learner until it has caught up")
	step.Summary, step.Payload.Replaces = "Add "+r.id().String()+" as a new member", true
	join(r.picture, d, step)
}

// renew replaces a member of a database that admits empty replicas by itself. The old member is removed afterwards, so that its data can
// move to the new one.
func (r replacement) renew(d *draft) {
	if !r.keepsDisk() || r.earlier != nil && len(r.earlier.Disks) > 0 {
		r.first(d, r.diskStep(ConditionReady))
	}
	d.recovered(r.id())
	if !r.Profile.Members.CanRemove() {
		d.note("quorate cannot decommission members of this database. If the database still lists the old member after the replacement, " +
			"remove that member manually")
		return
	}
	step := r.removeStep()
	step.Payload.MovesData = r.Profile.Members.List.Holds != ""
	step.Why, step.Exposure = "its data is re-replicated from the other replicas, which can take hours", d.exposureBetween()
	d.link(step)
}

// check waits until the database is fully replicated, unless other replicas are down.
func (r replacement) check(d *draft) {
	d.recovered(r.id())
	if down := (calm{}).down(r.picture, d); len(down) > 0 {
		d.note("the database will still be degraded after this run, because other replicas are down: " + enumerate(down) +
			"; see `quorate status`")
		return
	}
	if r.awaitWhole(d, "replaced") {
		return
	}
	d.note(fmt.Sprintf("quorate has no replication check for this database: verify that %s has all its data before you replace another "+
		"replica", r.id()))
}

// awaitWhole adds a health check with reReplicationTimeout. It returns false if the profile has no health check.
func (r replacement) awaitWhole(d *draft, name string) bool {
	if r.Profile.Hooks.Gate == nil {
		return false
	}
	checkHealth(r.picture, d, r.stepID(name))
	d.plan.Steps[len(d.plan.Steps)-1].Payload.Within = dataReturns.String()
	return true
}
