package planner

import (
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

const checkLostNode, lostNodeRunbook = "lost-node", "`quorate explain runbooks/lost-node`"

// LostNodeHint returns the next step for a replica on a lost node. Only the user can know that the node has stopped running the replica.
func LostNodeHint(t *regions.Topology, id regions.ReplicaID, n *regions.LostNode) string {
	c, _ := t.ClusterByName(id.Cluster)
	node, replace := ShellQuote(texts.SafeValue(n.Name)), "run `quorate replace "+id.String()+"`"
	taint := "kubectl --context " + ShellQuote(texts.SafeValue(c.Context)) + " taint node " + node + " node.kubernetes.io/out-of-service"
	switch {
	case n.MayRunPods():
		return "if node " + node + " can return, bring it back, and the replica recovers by itself. If it is gone, power the node off, " +
			"and confirm that at the provider: an unreachable node may still be running the replica. Only then run `" + taint +
			"=nodeshutdown:NoExecute`, which affects every pod on that node. " + map[regions.VolumeMobility]string{
			regions.VolumeMovable: "The replica then starts on another node, with its volume",
			regions.VolumeLocal:   "The replica's volume exists only on that node, so then " + replace,
			regions.VolumeUnknown: "The replica then starts on another node if its volume can attach there. Otherwise, " + replace,
		}[n.Volume] + ". See " + lostNodeRunbook
	case n.Volume == regions.VolumeLocal:
		return replace + ", because its volume exists only on node " + node + ". If that node can return instead, start it, and run `" +
			taint + "-`"
	}
	return "wait a minute for Kubernetes to delete the pod and recreate it on another node. See " + lostNodeRunbook
}

// lostNodeHint returns the next step for the first of the replicas that no `quorate apply` can start because its node is lost, or "".
func (ps *planState) lostNodeHint(down []regions.ReplicaID) string {
	for _, id := range down {
		if c := ps.findCluster(id.Cluster); c != nil {
			if node := regions.FindLostNode(c.state, id); node.NeedsUser() {
				return LostNodeHint(ps.Topology, id, node)
			}
		}
	}
	return ""
}

// refuseLostNodes refuses a plan that would wait for a pod on a lost node, unless it first starts another replica, which the database may
// need. The engine then stops at the wait.
func refuseLostNodes(ps *planState, b *planBuilder, steps []Step) {
	for _, s := range steps {
		for _, state := range ps.clusterStates {
			for _, id := range ExpectedReplicas(state) {
				if node := regions.FindLostNode(state, id); node.NeedsUser() && waitsForLostNode(s, state, id, node) {
					b.addRefusal(Refusal{
						Code: checkLostNode, Cluster: id.Cluster, Step: s.ID, Hint: LostNodeHint(ps.Topology, id, node),
						Message: "this plan would have to wait for " + id.String() + ", but " + node.String(),
					})
				}
			}
		}
		if len(b.plan.Refusals) > 0 || s.effects()&effectStartsPods != 0 {
			return
		}
	}
}

func waitsForLostNode(s Step, state regions.ClusterState, id regions.ReplicaID, node *regions.LostNode) bool {
	t, isMember := s.Traits(), !state.IsReadReplica(id)
	isTarget := slices.Contains(s.Payload.Targets, id) || slices.Contains(s.Disrupts, id)
	switch {
	case s.Payload.Replaces:
		return isTarget && node.MayRunPods()
	case t.Replicas == EffectStops:
		return isMember && node.MayRunPods() && FindPod(state, id) != nil &&
			(isTarget || len(s.Payload.Targets) == 0 && s.Cluster == id.Cluster)
	case t.IsHealthCheck:
		return isMember
	case t.Removes, t.PreparesRemoval:
		return isTarget && node.MayRunPods()
	}
	return isTarget
}
