package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// clustersToForceRemove returns the removed clusters that may have members that will never run again.
func (ps *planState) clustersToForceRemove() []string {
	if !ps.stage.IsInstalled() || !ps.canRemoveMembers() {
		return nil
	}
	return removedClusterNames(slices.DeleteFunc(slices.Clone(ps.removedClusters), func(l removedCluster) bool {
		if s := ps.findCluster(l.Name); s != nil { // its members are decommissioned normally while the database can identify them
			return !l.evacuated || len(s.state.MemberPods())+len(ExpectedMembers(s.state)) > 0 ||
				len(MembersToForceRemove(ps.databaseMembers(), nil)) == 0
		}
		return ps.databaseMembers() != nil && len(MembersToForceRemove(ps.databaseMembers(), []string{l.Name})) == 0
	}))
}

// MembersToForceRemove returns the members of clusters in which no replica runs. That includes dead members whose address the database no
// longer has. If there are any, the caller must ensure that all replicas in the other clusters are ready.
func MembersToForceRemove(members regions.DatabaseMembers, clusters []string) regions.DatabaseMembers {
	return slices.DeleteFunc(slices.Clone(members), func(m regions.DatabaseMember) bool {
		return m.Removed || !slices.Contains(clusters, m.Replica.Cluster) && (m.Live || m.Address != "")
	})
}

func (ps *planState) membersToForceRemove() regions.DatabaseMembers {
	if clusters := ps.clustersToForceRemove(); len(clusters) > 0 {
		return MembersToForceRemove(ps.databaseMembers(), clusters)
	}
	return nil
}

// remainingReplicasDown returns the replicas that are not ready, outside the clusters that are being removed.
func (ps *planState) remainingReplicasDown() []regions.ReplicaID {
	return lists.FlatMap(ps.stateAfterClusterRemoval().allPools(), func(p *pool) []regions.ReplicaID {
		return slices.DeleteFunc(p.firstReplicas(p.members), func(id regions.ReplicaID) bool { return p.isReady(id.Ordinal) })
	})
}

// forceRemoveMembers removes the members of lost or emptied clusters. That costs no vote that a run can rely on, so it comes first, even
// before the recovery of other replicas: a quorum group may admit no new member while these are down.
func forceRemoveMembers(ps *planState, b *planBuilder) {
	clusters := ps.clustersToForceRemove()
	if len(clusters) == 0 {
		return
	}
	var ids []regions.ReplicaID
	for _, m := range b.members.Layout.Members {
		if slices.Contains(clusters, m.ID.Cluster) {
			ids = append(ids, m.ID)
		}
	}
	maps.DeleteFunc(b.members.Down, func(id regions.ReplicaID, _ bool) bool {
		return slices.Contains(clusters, id.Cluster) && !ps.Topology.IsVotingPool(id.Pool)
	})
	cancelRemovals(ps, b) // those members may have to take over the data
	down := ps.remainingReplicasDown()
	b.chainStep(Step{
		ID: "expel", Kind: KindForceRemoveMembers, Summary: "Remove the members in " + joinWithAnd(clusters) + " from the database",
		Why: ps.describeForcedMembers(), FaultTolerance: b.applyMembershipChange(ps, nil, ids),
		Payload: Payload{RemovedClusters: clusters, Down: down, MovesData: ps.removalMovesData()},
	})
	b.addNote(ps.describeForcedRemovalCancellation(clusters))
	if len(down) > 0 { // no health check can pass
		b.addNote("replicas in the remaining clusters are down: " + joinIDs(down) + ". This plan does not remove them. After the run, " +
			"use `quorate status` to find out how to recover them")
		return
	}
	addHealthCheck(ps, b, "expel")
}

// describeForcedMembers says whether the members still run. An unreachable API server does not mean that its pods have stopped.
func (ps *planState) describeForcedMembers() string {
	members := ps.membersToForceRemove()
	live := lists.Filter(members, func(m regions.DatabaseMember) bool { return m.Live })
	switch {
	case members == nil || ps.Profile.Members.List.Live == "":
		return "they are removed even if they are still running, and without a leadership transfer"
	case len(live) > 0:
		return "the database reports " + texts.SafeLine(joinIDs(replicasOfMembers(live))) + " as live, so the region may not be lost"
	}
	return "the database reports them as down, and re-replicates their data from the remaining replicas"
}

func (ps *planState) describeForcedRemovalCancellation(clusters []string) string {
	names := joinWithAnd(clusters)
	if ps.Profile.Members.CancelRemoval == nil {
		return "the removal of a member in " + names + " cannot be cancelled. If you interrupt the run and keep the cluster, each " +
			"replica that was already removed needs `quorate replace`"
	}
	return "you can cancel the removal until the database has decommissioned the members in " + names + ": interrupt the run, " +
		addBackToTopologyHint(clusters...) + " and run `quorate apply`"
}

// refuseForcedRemovalWhileDown refuses a forced removal that is unsafe, or cannot finish, while other replicas are down.
func refuseForcedRemovalWhileDown(ps *planState, b *planBuilder) {
	clusters, down, members := ps.clustersToForceRemove(), ps.remainingReplicasDown(), ps.databaseMembers()
	if len(clusters) == 0 || len(down) == 0 {
		return
	}
	reason, hint := "", ps.recoverBeforeRemovalHint(down)
	switch unidentified := replicas.Unidentified(members); {
	case members == nil, ps.Topology.UsesMemberList() && !replicas.KeepsQuorum(members, ps.membersToForceRemove(), ps.clusterStates):
		reason = "the remaining replicas are not known to have a quorum"
		hint = addBackToTopologyHint(removedClusterNames(ps.removedClusters)...) + ". " + ps.lostMajorityHint()
	case len(unidentified) > 0:
		reason = "the database lists dead members without an address (IDs: " + strings.Join(unidentified.IDs(), ", ") + "), which may " +
			"belong to those replicas"
	case len(ps.replicasToRemove()) > 0:
		reason = "this plan also decommissions " + joinIDs(replicaIDs(ps.replicasToRemove()))
		hint = "remove only the lost cluster in this run: keep the other clusters and their replica counts in the topology, and re-run " +
			"the command. Remove the other replicas once all replicas are ready"
	case ps.RemovalCheck.Blocked:
		reason = "the database cannot move the data to the remaining replicas (" + ps.RemovalCheck.Message + ")"
	default:
		return
	}
	b.addRefusal(Refusal{
		Code: "replicas-down", Cluster: down[0].Cluster, Hint: hint,
		Message: fmt.Sprintf("cannot remove %s, because other replicas are down (%s) and %s", joinWithAnd(clusters), joinIDs(down), reason),
	})
}

// recoverBeforeRemovalHint names the command that recovers the replicas while the removed clusters are still members.
func (ps *planState) recoverBeforeRemovalHint(down []regions.ReplicaID) string {
	restore := addBackToTopologyHint(removedClusterNames(ps.removedClusters)...)
	for _, id := range down {
		switch {
		case regions.LostVolumeReason(ps.findCluster(id.Cluster).state, id) == "":
		case ps.canReplaceDuringOutage(id):
			return "run `" + replaceCommand(id) + "`, then re-run this command"
		default:
			return restore + ", run `" + replaceCommand(id) + "`, then retry the removal"
		}
	}
	return restore + " and run `quorate apply` to recover the replicas; then retry the removal. If the data of " + down[0].String() +
		" is lost, run `" + replaceCommand(down[0]) + "` instead of `quorate apply`"
}

// findLostVolumes marks the replicas that a plan which removes a lost cluster must not wait for.
func (p *pool) findLostVolumes(ps *planState) {
	if !slices.ContainsFunc(ps.removedClusters, func(l removedCluster) bool { return l.Untouched != "" }) {
		return
	}
	for ordinal := range min(p.want, p.liveReplicas()) {
		why := regions.LostVolumeReason(p.cluster.state, p.replicaID(ordinal))
		if why != "" && !p.isReady(ordinal) && p.pendingMembershipChange(ordinal) == nil {
			p.markNeedsReplace(ordinal, why)
		}
	}
}

// findForceRemovedMembers handles a cluster that is back in the topology after an interrupted forced removal. Members that are still being
// decommissioned are recommissioned, even if the cluster is unavailable. The others can only be replaced.
func (p *pool) findForceRemovedMembers(ps *planState, removal replicas.InterruptedRemoval) {
	if removal.Run == "" || !ps.canRemoveMembers() {
		return
	}
	for ordinal := range p.want {
		switch id := p.replicaID(ordinal); {
		case p.cluster.state.Stored.MembershipChangeOf(id) != nil:
		case len(replicas.DecommissioningMember(ps.databaseMembers(), id)) > 0:
			p.cancellations = append(p.cancellations, ordinal)
		case removal.HasRemoved(p.cluster.state, id):
			p.markNeedsReplace(ordinal, replicas.ReasonMemberRemoved)
		}
	}
}

func (in Input) interruptedRemovals() map[string]replicas.InterruptedRemoval {
	return replicas.InterruptedRemovals(in.Topology, in.availableStates(), in.Now)
}

// membersToForceRemoveIn returns one member for each replica that only the plan's forced removal removes. Members without an address
// count individually.
func (ps *planState) membersToForceRemoveIn(p *Plan) regions.DatabaseMembers {
	if !slices.ContainsFunc(p.Steps, func(s Step) bool { return len(s.Payload.RemovedClusters) > 0 }) {
		return nil
	}
	counted := replicaIDs(ps.replicasToRemove())
	return lists.Filter(ps.membersToForceRemove(), func(m regions.DatabaseMember) bool {
		isNew := m.Address == "" || !slices.Contains(counted, m.Replica)
		counted = append(counted, m.Replica)
		return isNew
	})
}
