package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// repair recovers every replica that is down before any healthy replica is restarted. It recreates stuck pods, starts missing replicas,
// and waits for those that recover by themselves, which may depend on the others. Only then can the health check pass. If the plan
// changes no replica, it does not wait.
func repair(pic *picture, d *draft) {
	unverified := pic.unverifiedRun()
	if stayOut(pic, d); unverified == "" && !pic.planChangesReplicas() && len(d.waits) == 0 {
		return
	}
	due, restarted := pic.outdatedReplicas(), restart(pic, d)
	due.stuck = d.mayRepair(due)
	for _, r := range due.stuck {
		repairReplica(d, r)
	}
	if restarted > 0 {
		awaitRestarted(pic, d)
	}
	repaired := len(due.stuck) + restarted + bringBack(pic, d)
	recall(pic, d)
	repaired += finishJoins(pic, d) // first, because `quorate replace` for another replica waits for these
	repaired += waitForOthers(pic, d)
	if len(d.waits) > 0 || pic.turnToLeave() == leaveRepaired && pic.halfOut() {
		return
	}
	checkHealth(pic, d, "before")
	if unverified != "" && (repaired > 0 || pic.hasHealthCheckOrSoak()) {
		d.note("an earlier run (" + unverified + ") stopped before its final health check; this plan performs that check before " +
			"restarting any healthy replica")
	}
	if repaired > 0 || unverified != "" {
		soak(d, "before", pic.soakDuration(pic.countUnverifiedUpdates(unverified)+due.updatedByRepair()-1))
	}
}

// countUnverifiedUpdates counts the replicas that an interrupted run updated without a final health check. The last of them may be that
// run's canary. If all replicas run the desired template, it excludes those that must still restart for a volume expansion.
func (pic *picture) countUnverifiedUpdates(unverified string) int {
	n, outdated, members := 0, 0, 0
	for _, p := range pic.pools() {
		if unverified != "" && p.live != nil {
			n, outdated = n+p.replicas()-len(p.outdated()), outdated+len(p.outdated())
		}
		members += p.members
	}
	if left := pic.replicasToRemount(); n > 0 && outdated == 0 && len(left) > 0 {
		return members - len(slices.DeleteFunc(left, func(id regions.ReplicaID) bool { return !pic.serves(id) }))
	}
	return n
}

// unverifiedRun returns the run that changed replicas but stopped before its final health check, or "".
func (pic *picture) unverifiedRun() string {
	for _, s := range pic.answers {
		if run := s.Record.Database.Unverified; run != "" {
			return run
		}
	}
	return ""
}

// planChangesReplicas reports whether this plan takes a replica down, starts one, or completes an update.
func (pic *picture) planChangesReplicas() bool {
	return len(pic.replicasToRemount()) > 0 || slices.ContainsFunc(pic.pools(), func(p *pool) bool {
		// An earlier update may have reached every replica, but stopped before verifying that.
		unsettled := p.live != nil && !p.leftAlone && p.live.Replicas > 0 && p.live.CurrentRevision != p.target
		// A StatefulSet that adopts orphaned pods also starts the missing ordinals between them.
		unsettled = unsettled || FindSet(p.site.state, p.name) == nil && len(p.site.state.Adrift(p.name)) < p.replicas()
		return unsettled || len(p.joins)+len(p.recalls) > 0 || !p.site.away() && (len(p.outdated()) > 0 || p.want > p.replicas())
	})
}

// repairReplica does not wait for a health check, which cannot pass while a replica is down.
func repairReplica(d *draft, r stuckReplica) {
	const free = "the replica is already down, so a restart does not reduce availability"
	p, id := r.pool, r.id()
	switch {
	case r.inPlace:
		replace(d, r.replica, "the replica is down; it restarts with its previous pod template")
	case p.live.Parallel:
		d.lowered[p] = true
		d.disrupt(updateStep(r.replica, free))
	default:
		// With OrderedReady the controller never replaces an unready pod, so the plan lowers the partition to this ordinal and deletes
		// the pod (kubernetes/kubernetes#67250).
		partition := r.ordinal
		d.lowered[p] = true
		d.link(Step{
			ID: id.Cluster + "/lower/" + id.Pod(), Kind: KindPartition, Cluster: id.Cluster, Region: p.site.region,
			Summary: "Lower the rolling-update partition so that " + id.String() + " gets the new pod template",
			Why:     "the replica is down, and all replicas with higher ordinals are already updated",
			Payload: Payload{Pool: p.name, Partition: &partition},
		})
		replace(d, r.replica, free)
	}
}

// replace deletes the replica's pod, so that its controller recreates it.
func replace(d *draft, r replica, why string) {
	id := r.id()
	targets := []regions.ReplicaID{id}
	d.disrupt(Step{
		ID: id.Cluster + "/replace/" + id.Pod(), Kind: KindReplace, Cluster: id.Cluster, Region: r.pool.site.region,
		Summary: "Recreate pod " + id.String(), Why: why, Disrupts: targets,
		Payload: Payload{Pool: r.pool.name, Targets: targets, Condition: ConditionReady},
	})
}

// waitForOthers waits for replicas that are down and that no step repairs, because no other replica may go down until they recover. It
// returns their number.
func waitForOthers(pic *picture, d *draft) int {
	var others []regions.ReplicaID
	for _, p := range pic.pools() {
		for _, id := range p.firstReplicas(p.replicas()) {
			if d.members.Down[id] && !d.waits[id] && !slices.Contains(p.joins, id.Ordinal) {
				others = append(others, id)
			}
		}
	}
	if len(others) == 0 {
		return 0
	}
	d.link(Step{
		ID: "recovered", Kind: KindWait, Summary: "Wait for " + joinIDs(others) + " to become ready",
		Why:     "no replica is restarted while another replica is down",
		Payload: Payload{Condition: ConditionReady, Targets: others},
	})
	d.recovered(others...)
	return len(others)
}

// bringBack starts the members that are missing because their StatefulSet was deleted or scaled down manually, or because their cluster
// was emptied. It returns their number.
func bringBack(pic *picture, d *draft) int {
	n := 0
	for _, s := range pic.sites {
		for _, r := range pic.replicasBetween(s, (*pool).replicas, pic.begun) {
			if r.ordinal < r.pool.members && !d.members.Down[r.id()] {
				continue // already started by startMissingWithoutQuorum
			}
			what, why := pic.missingReplicaReason(r)
			start(d, r, what, why, true)
			d.recovered(r.id())
			n++
		}
	}
	return n
}

// begun returns how many replicas a pool needs before any other change: its members, plus those that an interrupted run created the
// StatefulSet for but did not start. The database may need those too, for example in an emptied cluster.
func (p *pool) begun() int {
	if p.live == nil {
		return p.members
	}
	return max(p.members, min(p.live.Partition, p.want))
}

// begun is like committedReplicas, but excludes new replicas whose hostnames would collide until an update renames the running ones.
func (pic *picture) begun(p *pool) int {
	if pic.Topology.RunsListMembers() || pic.spreading {
		return p.members // the others must first join, or wait for the new hostnames
	}
	if n := p.begun(); n == p.members || !pic.meetNamesakes(p, n) {
		return n
	}
	return p.members
}

func (pic *picture) missingReplicaReason(r replica) (what, why string) {
	switch {
	case r.ordinal >= r.pool.members:
		return "Start", "an earlier run created the StatefulSet but stopped before starting this replica"
	case r.pool.site.emptied, r.ordinal >= r.pool.created && r.ordinal < r.pool.returns():
		return "Recover", "the replica is missing, but the other clusters' state ConfigMaps show that " + r.pool.site.name + " had replicas"
	case r.ordinal >= r.pool.created && pic.addsStaticMembers(r.pool):
		return "Start", "added in the topology"
	case r.ordinal >= r.pool.created:
		return "Start", "the replica is an initial member of the database, but never started"
	}
	return "Recover", "the replica's PVC exists, but its pod is missing"
}
