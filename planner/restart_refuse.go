package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

func (now *round) refuse(pic *picture, d *draft) {
	switch {
	case !pic.initialised && pic.incomplete():
		d.refuseAway(pic.away(), "", "cannot determine whether the database is installed: "+d.plan.whyAway())
		return
	case !pic.initialised:
		d.refuse(Refusal{
			Code: "not-installed", Message: "there is nothing to restart yet: the database is not installed",
			Hint: "finish the installation first: quorate apply",
		})
		return
	case len(now.sites) == 0:
		d.refuseAway(pic.away(), "", "cannot restart the requested replicas: "+d.plan.whyAway())
		return
	case now.Replica != (regions.ReplicaID{}):
		if _, p := pic.poolOf(now.Replica); p == nil {
			d.refuse(Refusal{
				Code: "no-such-replica", Cluster: now.Cluster, Message: fmt.Sprintf("replica %s is not running yet", now.Replica),
				Hint: "specify a replica listed by `quorate status`; to start replicas added to the topology, run `quorate apply`",
			})
			return
		}
	}
	now.refuseOthers(pic, d)
	refuseMoving(pic, d)
	for _, p := range pic.pools() {
		if !p.site.away() {
			refuseIncomplete(d, p)
		}
	}
	for _, s := range now.sites {
		refuseOnDelete(pic, d, s)
	}
	if len(d.plan.Refusals) == 0 {
		now.refuseChanged(pic, d)
	}
}

// refuseOthers refuses while a restart with a different scope is unfinished, unless the user abandons it.
func (now *round) refuseOthers(pic *picture, d *draft) {
	told := []string{now.Scope()}
	for _, s := range pic.sites {
		other := s.state.Record.Restart // nil for an evacuated region, which has no pods to restart
		if other == nil || other.Ended || slices.Contains(told, other.Scope) || other.Scope != "" && !owes(s) {
			continue
		}
		told = append(told, other.Scope)
		if now.Instead {
			d.note("abandoning the unfinished `" + restartCommand(other.Scope) + "` (--abandon-previous)")
			now.unrecorded = append(now.unrecorded, s)
			continue
		}
		d.refuse(Refusal{
			Code: codeUnfinished, Cluster: s.name, Message: "an earlier `" + restartCommand(other.Scope) + "` has not finished",
			Hint: "finish it with `" + restartCommand(other.Scope) + "`. To abandon the earlier restart instead, re-run this command " +
				"with --abandon-previous",
		})
	}
}

const codeUnfinished = "restart-unfinished"

// Firm reports whether the plan has a refusal that would remain if the unreachable clusters became reachable.
func (p *Plan) Firm() bool {
	return slices.ContainsFunc(p.Refusals, func(r Refusal) bool { return r.Code == codeUnfinished })
}

// owes reports whether any replica in the cluster still has to restart. If the earlier run was only waiting for other replicas,
// restarting those may unblock it.
func owes(s *site) bool { return slices.ContainsFunc(s.state.Pods, s.state.Record.Restart.Owes) }

// refuseIncomplete refuses if replicas are missing that only an apply recreates, or if pods are orphaned.
func refuseIncomplete(d *draft, p *pool) {
	set, replicas := FindSet(p.site.state, p.name), 0
	if set != nil {
		replicas = set.Replicas
	}
	switch {
	case len(p.site.state.Adrift(p.name)) > 0:
		d.refuse(Refusal{
			Code: "set-gone", Cluster: p.site.name, Message: p.site.missingSet(p.name) + ", and its pods are orphaned",
			Hint: "recreate the StatefulSet first (its pods keep running): quorate apply",
		})
	case replicas < p.members:
		d.refuse(Refusal{
			Code: "replicas-down", Cluster: p.site.name, Message: fmt.Sprintf("%s: StatefulSet %s is scaled to %s, but the database "+
				"expects %d", p.site.name, p.name, replicaCount(replicas), p.members),
			Hint: "recover the missing replicas first: quorate apply",
		})
	}
}

// refuseChanged refuses if a pod would restart with a different template, or if its controller is about to restart pods itself.
func (now *round) refuseChanged(pic *picture, d *draft) {
	for _, p := range pic.pools() {
		if p.live == nil || p.site.away() {
			continue
		}
		for _, id := range p.firstReplicas(p.replicas()) {
			reason := ReturnsChanged(p.site.state, id)
			if reason == "" || !now.Names(id) && id.Ordinal < p.live.Partition {
				continue
			}
			hint := "finish the update first: quorate apply"
			if p.released() {
				hint = "wait until the StatefulSet controller has updated all replicas. To have quorate finish the update instead, run " +
					"`quorate release --undo " + p.site.name + "`, then `quorate apply`"
			}
			d.refuse(Refusal{Code: "update-pending", Cluster: p.site.name, Message: reason, Hint: hint})
			break
		}
	}
}

// ReturnsChanged explains how a replica would differ if its pod were deleted now, or returns "". The controller creates pods below the
// partition from the current revision, and the others from the update revision. Both the planner and the engine check this before a
// restart.
func ReturnsChanged(state regions.ClusterState, id regions.ReplicaID) string {
	set, pod := FindSet(state, id.Pool), FindPod(state, id)
	switch {
	case pod == nil || pod.Terminating:
		return ""
	case set == nil || pod.Loose != nil:
		return "pod " + id.String() + " has no StatefulSet, so it would not be recreated"
	case set.ObservedGeneration < set.Generation:
		return fmt.Sprintf("%s: the controller has not processed the latest change to StatefulSet %s yet", id, set.Name)
	}
	revision := set.UpdateRevision
	if id.Ordinal < set.Partition && !set.OnDelete {
		revision = set.CurrentRevision
	}
	if revision == pod.Revision {
		return ""
	}
	return fmt.Sprintf("an update of StatefulSet %s is in progress, so restarting %s would also change its pod template from revision "+
		"%s to revision %s", set.Name, id, pod.Revision, revision)
}
