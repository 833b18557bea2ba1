package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// A normal repair waits for each replica to become ready. That never happens if so many replicas crash that the database has no quorum,
// so those are only required to run until all have the desired pod template.

// crashingWithoutQuorum returns the outdated replicas that cannot start, if there are several and too few others are ready for a quorum.
func (ps *planState) crashingWithoutQuorum() []replica {
	var out []replica
	for _, p := range ps.allPools() {
		for _, ordinal := range p.outdatedOrdinals() {
			r := replica{p, ordinal}
			if !r.needsMembershipChange() && (p.isBeingUpdated(ordinal) || p.observe(ordinal).CannotRun(ps.Now)) {
				out = append(out, r)
			}
		}
	}
	anyCrashes := slices.ContainsFunc(out, func(r replica) bool { return r.pool.observe(r.ordinal).CannotRun(ps.Now) })
	if len(out) < 2 || !anyCrashes ||
		HasQuorum(regions.ObservedMembership(ps.fullTopology, ps.clusterStates, regions.SurplusCountsAsMember)) {
		return nil
	}
	return out
}

// isBeingUpdated reports whether the partition is lowered, and the controller is replacing an outdated pod.
func (p *pool) isBeingUpdated(ordinal int) bool {
	return p.live != nil && ordinal >= p.live.Partition && ordinal < p.live.Replicas && !p.observe(ordinal).IsLive()
}

// updateCrashingReplicas adds the repairs that do not wait for readiness, and returns the remaining ones.
func updateCrashingReplicas(ps *planState, b *planBuilder, stuck []stuckReplica) []stuckReplica {
	for _, r := range lists.Filter(stuck, func(r stuckReplica) bool { return r.lacksQuorum }) {
		step := r.updateStep(ps)
		step.Why = "the pod cannot start and the database has no quorum, so the step does not wait for readiness"
		step.Payload.Condition, b.lowered[r.pool] = ConditionRunning, true
		b.chainStep(b.withFaultTolerance(step))
	}
	return lists.Filter(stuck, func(r stuckReplica) bool { return !r.lacksQuorum })
}

// refuseUnverifiedDowngrade refuses to start crashing replicas on an older version while no replica can report the version of the data.
// Returning to the last template that was completely rolled out needs no such report.
func refuseUnverifiedDowngrade(ps *planState, b *planBuilder) {
	if b.running != nil || ps.DataVersion != "" || slices.Contains(ps.AssumeSafe, checkDataVersion) || !ps.dependsOnDataVersion() {
		return
	}
	for _, r := range ps.crashingWithoutQuorum() {
		change := imageChange{ps.imageOfRevision(r.pool.live, r.pool.live.CurrentRevision), ps.desiredImage(r.pool)}
		if isMinorDowngrade(change) {
			b.addRefusal(Refusal{
				Code: codeIncompatibleImage, Cluster: r.pool.cluster.name,
				Message: fmt.Sprintf("cannot downgrade %s from %s to %s: no replica is running that could report the version of the data",
					r.id(), texts.SafeValue(change.from), texts.SafeValue(change.to)),
				Hint: "keep the current image until the replicas run again. " + hintAssumeDataVersion,
			})
			return
		}
	}
}
