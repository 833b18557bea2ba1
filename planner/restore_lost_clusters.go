package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
)

// lostCluster is a cluster that a restore or recovery continues without.
type lostCluster struct {
	RemovedClusterView
	Observation
}

func findLostClusters(in Input) []lostCluster {
	return lists.Map(regions.ClustersBeingRemoved(in.Topology), func(c regions.Cluster) lostCluster {
		l := lostCluster{Observation: Observation{Cluster: c.Name, Unreachable: reasonNotContacted}}
		l.Name, l.Region, l.Context, l.Namespace = c.Name, in.Topology.RegionOf(c.Name), c.Context, c.Namespace
		if at := slices.IndexFunc(in.Observed, func(o Observation) bool { return o.Cluster == c.Name }); at >= 0 {
			l.Observation = in.Observed[at]
		}
		if l.State.NamespaceTerminating { // neither a Lease nor a retained PVC can be created there
			l.Observation = Observation{Cluster: c.Name, Unreachable: "its namespace is being deleted"}
		}
		return l
	})
}

// isRegistered reports whether a remaining cluster still lists the lost one.
func (ps *planState) isRegistered(l lostCluster) bool {
	return slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool { return s.Stored.Clusters[l.Name] != "" })
}

// isRemoved reports whether an earlier run has finished removing the lost cluster.
func (ps *planState) isRemoved(l lostCluster) bool {
	return !ps.isRegistered(l) && slices.ContainsFunc(ps.clusterStates, func(s regions.ClusterState) bool {
		return slices.ContainsFunc(s.Stored.Tombstones, func(t regions.Tombstone) bool { return t.Name == l.Name })
	})
}

// fenceClusters keeps the lost clusters' replicas from running, as far as that is possible, and lists the clusters where it is not.
func (r *recoveryPlanner) fenceClusters(ps *planState, b *planBuilder, lost []lostCluster) {
	var stops, detaches []Step
	recovery := b.plan.Recovery
	for _, l := range lost {
		obstacle := l.fencingObstacle()
		switch {
		case l.Unreachable != "" && ps.isRemoved(l):
			b.addNote("cluster " + l.Name + " was removed earlier, and is not fenced now, because " + obstacle)
			continue
		case l.Unreachable == "" && obstacle == "" && l.isFenced():
			continue
		case obstacle == "" && l.isMarkedFenced() && slices.Contains(r.Unfenced, l.Name):
			obstacle = "an earlier run could not finish fencing it" // for example, because its controllers are down
		}
		if obstacle != "" {
			recovery.Unfenced = append(recovery.Unfenced, l.Name)
			b.addNote(fmt.Sprintf("cluster %s cannot be fenced, because %s. Its replicas may be running now, and restart when the region "+
				"returns. They can then serve old data and accept writes as a second database", l.Name, obstacle))
		}
		if l.Unreachable != "" {
			continue
		}
		if obstacle == "" && slices.Contains(l.State.Forbidden, regions.UnreadNodes) {
			b.addNote(l.Name + ": no permission to list nodes, so quorate did not check for replicas that keep running on a failed node")
		}
		recovery.Stopped = append(recovery.Stopped, l.Name)
		stop := stopReplicasStep(l.State, l.Region)
		stop.Summary, stop.Payload.Phase = "Fence lost cluster "+l.Name+": stop all its replicas", regions.RestoreFenced
		stop.Payload.Unconfirmed = obstacle != ""
		if stops = append(stops, stop); obstacle == "" {
			detaches = append(detaches, detachVolumesStep(l.Name, l.Region))
		}
	}
	b.addParallel(stops)
	b.addParallel(detaches)
}

// isMarkedFenced reports whether a run has begun to fence the cluster.
func (l lostCluster) isMarkedFenced() bool {
	record := l.State.Stored.Restore
	return record != nil && record.Phase == regions.RestoreFenced
}

// isFenced reports whether nothing in a reachable cluster can run as a member any more.
func (l lostCluster) isFenced() bool {
	return l.State.IsEmpty() || l.isMarkedFenced() && len(l.State.AllPods()) == 0 && !hasReplicasOrVolumes(l.State)
}

// fencingObstacle returns why quorate cannot make sure that the cluster's replicas have stopped, or "". Only a kubelet can confirm that,
// so a pod that was removed from a node that is not ready proves nothing.
func (l lostCluster) fencingObstacle() string {
	if l.Unreachable != "" {
		return "it is unreachable (" + texts.SafeLine(l.Unreachable) + ")"
	}
	for _, ref := range l.State.Stored.Inventory {
		if ref.IsBuiltinKind("StatefulSet") && !slices.Contains(l.State.Pools, ref.Name) && FindStatefulSet(l.State, ref.Name) == nil {
			return "it has StatefulSet " + texts.SafeValue(ref.Name) + ", which is missing from the topology"
		}
	}
	for _, pod := range l.State.AllPods() {
		if quorum.IsOnFailedNode(l.State, pod) {
			return fmt.Sprintf("node %s of pod %s is not ready", texts.SafeValue(pod.Node), pod.ID)
		}
	}
	down := lists.Filter(l.State.Nodes, func(n regions.NodeState) bool { return !n.Ready })
	for _, id := range ExpectedReplicas(l.State) {
		if pod := FindPod(l.State, id); len(down) > 0 && (pod == nil || pod.Node == "") {
			return fmt.Sprintf("%s may still run on a node that is not ready, such as %s", id, texts.SafeValue(down[0].Name))
		}
	}
	return ""
}

// requireUnfencedConfirmed refuses unless the user has named each cluster that is not fenced, or the caller prompts for it.
func (r *recoveryPlanner) requireUnfencedConfirmed(b *planBuilder) {
	recovery := b.plan.Recovery
	recovery.Unconfirmed = lists.Difference(recovery.Unfenced, r.Unfenced)
	if len(recovery.Unconfirmed) == 0 || r.Prompts || len(b.plan.Refusals) > 0 {
		return
	}
	b.addRefusal(Refusal{
		Code: "not-fenced", Cluster: recovery.Unconfirmed[0],
		Message: "quorate cannot confirm that the replicas in " + joinWithAnd(recovery.Unconfirmed) + " are stopped. They restart when " +
			"their region returns, and can form a second database",
		Hint: "keep them from running or from being reached by clients, for example by powering off their nodes. Then re-run the command " +
			"with --confirm-unfenced " + strings.Join(recovery.Unfenced, ","),
	})
}

// removeLostClusters takes the lost clusters' votes in the deployment lock, and replaces their entries in the state with tombstones.
func (r *recoveryPlanner) removeLostClusters(ps *planState, b *planBuilder) {
	pending := lists.Filter(r.lost, func(l lostCluster) bool { return !ps.isRemoved(l) })
	if len(pending) == 0 {
		return
	}
	b.chainStep(Step{
		ID: "relock", Kind: KindResetLock, Summary: "Limit the lock quorum to " + joinWithAnd(regions.DeclaredLockVoters(ps.Topology)),
		Why: "later runs need no Lease in the lost clusters",
	})
	for _, l := range pending {
		view := l.RemovedClusterView
		view.UID, view.Untouched = ps.recordedUIDOf(l), "declared lost"
		b.plan.RemovedClusters = append(b.plan.RemovedClusters, view)
		b.chainStep(Step{
			ID: l.Name + "/forget", Kind: KindUnregisterCluster, Cluster: l.Name, Region: l.Region,
			Summary: "Remove " + l.Name + " from the state ConfigMaps", Why: "leaves a tombstone, so that its return is detected",
		})
	}
	b.addNote("afterwards, remove the lost clusters from the topology or replace them there, and run `quorate apply`")
}

func (ps *planState) recordedUIDOf(l lostCluster) string {
	if l.Unreachable == "" {
		return l.State.UID // the observation has been checked against the recorded UID
	}
	return regions.ClustersMissingFromTopology(ps.Topology, ps.clusterStates)[l.Name]
}
