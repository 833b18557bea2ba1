package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// requireSnapshotOfOtherSide selects the replica whose snapshot saves the data of the side that the user gives up, and refuses if that
// side is running and one snapshot would not save it.
func (r *recoveryPlanner) requireSnapshotOfOtherSide(ps *planState, b *planBuilder) {
	if !r.ChoosesSide || !r.RequireSnapshot {
		return
	}
	running := r.runningLostReplicas(ps)
	if len(running) == 0 {
		return
	}
	refuse := func(id regions.ReplicaID, cause, remedy string) {
		b.addRefusal(Refusal{
			Code: "no-snapshot", Cluster: id.Cluster,
			Message: fmt.Sprintf("cannot save a snapshot of %s before fencing it: %s", id, cause),
			Hint:    remedy + ". With --skip-snapshot, the data of the fenced clusters remains only on their retained volumes",
		})
	}
	if ps.Profile.Snapshots == nil {
		refuse(running[0].Replica, fmt.Sprintf("profile %q does not support snapshots", ps.Profile.Name),
			"back up that side with the database's own tools, then re-run the command with --skip-snapshot")
		return
	}
	const retry = "make sure that `kubectl exec` works for this pod and that the database responds, then re-run the command"
	sources := lists.Filter(running, func(s regions.ReplicaReport) bool { return !s.Learner && (s.HasQuorumRead || s.DatabaseID != "") })
	if len(sources) == 0 {
		refuse(running[0].Replica, cmp.Or(texts.SafeLine(running[0].Problem), "no voting member responds"), retry)
		return
	}
	source := slices.MaxFunc(sources, compareSnapshotSources)
	for _, other := range running {
		switch {
		case other.Replica == source.Replica, source.HasQuorum() && mayBeSameGroup(source, other):
		case other.HasQuorum():
			refuse(other.Replica, "it is in a different database than "+source.Replica.String(),
				"save each database with `quorate backup create FILE --from CLUSTER/POD`, using a topology file that lists its clusters, "+
					"then re-run the command with --skip-snapshot")
			return
		case other.Unqueried:
			refuse(other.Replica, "it could not be queried, and may have writes that "+source.Replica.String()+" lacks", retry)
			return
		}
	}
	b.plan.Recovery.Serving = source.Replica
	b.addNote("a snapshot of " + source.Replica.String() + " is saved before its cluster is fenced")
}

// runningLostReplicas returns a report for each replica that may be running in a reachable lost cluster, except those that an interrupted
// run is already stopping.
func (r *recoveryPlanner) runningLostReplicas(ps *planState) []regions.ReplicaReport {
	var out []regions.ReplicaReport
	for _, l := range r.lost {
		for _, id := range PossiblyRunningReplicas([]regions.ClusterState{l.State}) {
			report := regions.ReplicaReport{Replica: id, Unqueried: true, Problem: "it was not queried"}
			if at := slices.IndexFunc(ps.Reports, func(s regions.ReplicaReport) bool { return s.Replica == id }); at >= 0 {
				report = ps.Reports[at]
			}
			if !l.isMarkedFenced() || replicas.Of(l.State, id).IsLive() || report.HasQuorumRead {
				out = append(out, report)
			}
		}
	}
	return out
}

// compareSnapshotSources prefers a replica that serves, then one that has a leader. It compares revisions only without a quorum: with one,
// they change with every write, and the plan that is rebuilt under the lock would select another replica.
func compareSnapshotSources(a, b regions.ReplicaReport) int {
	rank := func(r regions.ReplicaReport) []int64 {
		switch {
		case r.HasQuorumRead:
			return []int64{2}
		case r.HasLeader:
			return []int64{1}
		}
		return []int64{0, r.Revision}
	}
	return slices.Compare(rank(a), rank(b))
}
