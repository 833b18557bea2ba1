package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/lifecycle"
	"quorate.dev/quorate/regions/replicas"
)

func (progress *restartProgress) refuseIfUnsafe(ps *planState, b *planBuilder) {
	switch {
	case ps.stage == lifecycle.Unknown:
		b.refuseUnavailable(ps.unavailableClusters(), "", "cannot determine whether the database is installed: "+
			b.plan.describeUnavailable())
		return
	case !ps.stage.IsInstalled():
		b.addRefusal(Refusal{
			Code: "not-installed", Message: "there is nothing to restart yet: the database is not installed",
			Hint: "finish the installation first: quorate apply",
		})
		return
	case len(progress.clusters) == 0:
		b.refuseUnavailable(ps.unavailableClusters(), "", "cannot restart the requested replicas: "+b.plan.describeUnavailable())
		return
	case progress.Replica != (regions.ReplicaID{}):
		if _, p := ps.findRequestedReplica(progress.Replica); p == nil {
			b.addRefusal(Refusal{
				Code: "no-such-replica", Cluster: progress.Cluster, Message: fmt.Sprintf("replica %s is not running yet", progress.Replica),
				Hint: "specify a replica listed by `quorate status`; to start replicas added to the topology, run `quorate apply`",
			})
			return
		}
	}
	progress.refuseOtherUnfinishedRestart(ps, b)
	for _, p := range ps.allPools() {
		if !p.cluster.isUnavailable() {
			refuseIncompletePool(b, p)
		}
	}
	for _, s := range progress.clusters {
		refuseOnDeleteStrategy(ps, b, s)
	}
	if len(b.plan.Refusals) == 0 {
		progress.refusePendingUpdate(ps, b)
	}
}

// refuseOtherUnfinishedRestart refuses while a restart with a different scope is unfinished, unless the user abandons it.
func (progress *restartProgress) refuseOtherUnfinishedRestart(ps *planState, b *planBuilder) {
	reported := []string{progress.Scope()}
	for _, s := range ps.clusters {
		other := s.state.Stored.Restart // nil for an evacuated region, which has no pods to restart
		if other == nil || other.Ended || slices.Contains(reported, other.Scope) || other.Scope != "" && !hasPendingRestarts(s) {
			continue
		}
		reported = append(reported, other.Scope)
		if progress.AbandonsPrevious {
			b.addNote("abandoning the unfinished `" + restartCommand(other.Scope) + "` (--abandon-previous)")
			progress.unrecorded = append(progress.unrecorded, s)
			continue
		}
		b.addRefusal(Refusal{
			Code: codeRestartUnfinished, Cluster: s.name, Message: "an earlier `" + restartCommand(other.Scope) + "` has not finished",
			Hint: "finish it with `" + restartCommand(other.Scope) + "`. To abandon the earlier restart instead, re-run this command " +
				"with --abandon-previous",
		})
	}
}

const codeRestartUnfinished = "restart-unfinished"

// IsRefusedRegardlessOfOutage reports whether the plan has a refusal that would remain if the unreachable clusters became reachable.
func (p *Plan) IsRefusedRegardlessOfOutage() bool {
	return slices.ContainsFunc(p.Refusals, func(r Refusal) bool {
		return slices.Contains([]string{
			codeRestartUnfinished, codeSplitBrain, codeRestoreUnfinished, codeTombstonedCluster, codeSwitchoverUnsupported,
			codeTargetLagging, codeImportObstacle,
		}, r.Code) || r.Code == codeTargetUnhealthy && !p.SkipsAsUnreachable(r.Cluster)
	})
}

// hasPendingRestarts reports whether any replica in the cluster still has to restart. If the earlier run was only waiting for other
// replicas, restarting those may unblock it.
func hasPendingRestarts(s *targetCluster) bool {
	return slices.ContainsFunc(s.state.AllPods(), s.state.Stored.Restart.NeedsRestart)
}

// refuseIncompletePool refuses if replicas are missing that only an apply recreates, or if pods are orphaned.
func refuseIncompletePool(b *planBuilder, p *pool) {
	sts, replicas := FindStatefulSet(p.cluster.state, p.name), 0
	if sts != nil {
		replicas = sts.Replicas
	}
	switch {
	case len(p.cluster.state.OrphanedPods(p.name)) > 0:
		b.addRefusal(Refusal{
			Code: "set-gone", Cluster: p.cluster.name, Message: p.cluster.missingStatefulSetMessage(p.name) + ", and its pods are orphaned",
			Hint: "recreate the StatefulSet first (its pods keep running): quorate apply",
		})
	case replicas < p.members:
		b.addRefusal(Refusal{
			Code: "replicas-down", Cluster: p.cluster.name, Message: fmt.Sprintf("%s: StatefulSet %s is scaled to %s, but the database "+
				"expects %d", p.cluster.name, p.name, formatReplicaCount(replicas), p.members),
			Hint: "recover the missing replicas first: quorate apply",
		})
	}
}

// refusePendingUpdate refuses if a pod would restart with a different template, or if its controller is about to restart pods itself.
func (progress *restartProgress) refusePendingUpdate(ps *planState, b *planBuilder) {
	for _, p := range ps.everyPool() {
		if p.live == nil || p.cluster.isUnavailable() {
			continue
		}
		for _, id := range p.firstReplicas(p.liveReplicas()) {
			reason := RevisionChangeOnRestart(p.cluster.state, id)
			if reason == "" || progress.leavesAlone(p, id) {
				continue
			}
			hint := "finish the update first: quorate apply"
			if p.isPartitionReleased() {
				hint = "wait until the StatefulSet controller has updated all replicas. To have quorate finish the update instead, run " +
					"`quorate release --undo " + p.cluster.name + "`, then `quorate apply`"
			}
			b.addRefusal(Refusal{Code: "update-pending", Cluster: p.cluster.name, Message: reason, Hint: hint})
			break
		}
	}
}

// leavesAlone reports whether neither this restart nor the controller restarts a replica that the members could depend on.
func (progress *restartProgress) leavesAlone(p *pool, id regions.ReplicaID) bool {
	if p.isRead {
		return !slices.ContainsFunc(progress.up, func(r replica) bool { return r.id() == id })
	}
	return !progress.Includes(id) && id.Ordinal < p.live.Partition
}

// RevisionChangeOnRestart explains how a replica would differ if its pod were deleted now, or returns "". The controller creates pods
// below the partition from the current revision, and the others from the update revision. Both the planner and the engine check this
// before a restart.
func RevisionChangeOnRestart(state regions.ClusterState, id regions.ReplicaID) string {
	r := replicas.Of(state, id)
	sts, pod := r.Set, r.Pod
	switch {
	case !r.IsLive():
		return ""
	case sts == nil || pod.Orphaned != nil:
		return "pod " + id.String() + " has no StatefulSet, so it would not be recreated"
	case sts.ObservedGeneration < sts.Generation:
		return fmt.Sprintf("%s: the controller has not processed the latest change to StatefulSet %s yet", id, sts.Name)
	}
	revision := sts.UpdateRevision
	if id.Ordinal < sts.Partition && !sts.OnDelete {
		revision = sts.CurrentRevision
	}
	if revision == pod.Revision {
		return ""
	}
	return fmt.Sprintf("an update of StatefulSet %s is in progress, so restarting %s would also change its pod template from revision "+
		"%s to revision %s", sts.Name, id, pod.Revision, revision)
}
