package simulator

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/simulator/judge"
	"quorate.dev/quorate/regions"
)

// checkBatch checks that a write restarts several replicas only as the planned batch, which lies in one failure domain.
func (r *simulatedRun) checkBatch(step planner.Step, op string, targets []regions.ReplicaID) {
	f := r.sim
	if f.batch = nil; !step.IsBatch() {
		if len(targets) > 1 {
			f.reportViolation("%s restarts several replicas at once: %v", op, targets)
		}
		return
	}
	f.batch = step.Disrupts
	if outside := lists.Difference(targets, f.batch); len(outside) > 0 {
		f.reportViolation("%s restarts %v, outside its batch", op, outside)
	}
	first := f.database.members.byReplica(targets[0])
	if !r.input.Profile.SingleGroup && first != nil && slices.ContainsFunc(f.batch, func(id regions.ReplicaID) bool {
		return f.database.members.byReplica(id).zone != first.zone
	}) {
		f.reportViolation("%s is part of a batch that spans availability zones: %v", op, f.batch)
	}
}

// downInBatchOf returns the other replicas of a batch that the run has taken down, and that are not back yet.
func (i *invariantChecker) downInBatchOf(id regions.ReplicaID) []regions.ReplicaID {
	return lists.Filter(i.batch, func(other regions.ReplicaID) bool {
		return slices.Contains(i.batch, id) && other != id && i.downBy[other] != "" && i.downBy[other] != "hand"
	})
}

// releasedBefore returns the higher ordinals that the same write released. They share a batch with id even if they are ready again: when a
// run dies, the controller replaces the released pods one at a time.
func (i *invariantChecker) releasedBefore(id regions.ReplicaID, cause string) []regions.ReplicaID {
	if position := slices.Index(i.released, id); position > 0 && cause == "update" {
		return i.released[:position]
	}
	return nil
}

// mayJoinTogether reports whether a step adds a wave of replicas that changes no quorum.
func (r *simulatedRun) mayJoinTogether(step planner.Step) bool {
	rules, members := r.sim.fakeDB.replication().Rules, len(r.sim.database.members.currentMembers())
	hasAllVoters := len(rules) > 0 && !slices.ContainsFunc(rules, func(rule judge.Rule) bool { return rule.Voters > members })
	return step.Payload.Wave > 0 && (hasAllVoters || !r.sim.topology.IsVotingPool(step.Payload.Pool))
}
