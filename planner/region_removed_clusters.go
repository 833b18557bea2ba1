package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// RemovedClusterView is a cluster that is no longer in the topology file, and that the plan removes
// (docs/decisions/membership-and-recovery.md).
type RemovedClusterView struct {
	Name   string `json:"name"`
	Region string `json:"region"`
	// Context and Namespace come from the other clusters' state ConfigMaps.
	Context   string `json:"context"`
	Namespace string `json:"namespace"`
	// UID is the cluster's recorded UID. It is empty in plans that earlier versions saved.
	UID string `json:"uid,omitempty"`
	// Untouched is the reason why the plan changes nothing in the cluster itself, if any. The cluster is then not in Plan.Clusters.
	Untouched string `json:"untouched,omitempty"`
}

const reasonClusterEmpty = "no objects of the deployment remain in the cluster"

// LeavesTombstone reports whether the cluster is removed without being cleaned up.
func (l RemovedClusterView) LeavesTombstone() bool {
	return l.Untouched != "" && l.Untouched != reasonClusterEmpty
}

// UntouchedRemovedClusters returns the removed clusters in which the plan changes nothing.
func (p *Plan) UntouchedRemovedClusters() []string {
	var out []string
	for _, l := range p.RemovedClusters {
		if l.Untouched != "" {
			out = append(out, l.Name)
		}
	}
	return out
}

// WithoutRemovedClusters returns the input without the clusters that are being removed.
func WithoutRemovedClusters(in Input) Input {
	return withoutRemovedClustersWhere(in, func(regions.Cluster) bool { return true })
}

func withoutRemovedClustersWhere(in Input, matches func(regions.Cluster) bool) Input {
	whole := in.Topology
	if in.Topology = regions.WithoutRemovedClustersFunc(whole, matches); in.Topology != whole {
		gone := func(o Observation) bool { return in.Topology.RegionOf(o.Cluster) == "" }
		in.Observed = slices.DeleteFunc(slices.Clone(in.Observed), gone)
	}
	return in
}

// removedCluster is a cluster that is being removed. It has a targetCluster unless it is untouched.
type removedCluster struct {
	RemovedClusterView
	// lost is set if the cluster is unreachable, and evacuated or excluded by the user. Nothing is deleted in it.
	lost bool
	// evacuated is set if its members are down on purpose.
	evacuated bool
}

// findRemovedClusters returns the clusters that are being removed, and the input without the untouched ones.
func findRemovedClusters(in Input) ([]removedCluster, Input) {
	var out []removedCluster
	for _, c := range regions.ClustersBeingRemoved(in.Topology) {
		observed := in.observationOf(c.Name)
		l := removedCluster{RemovedClusterView: RemovedClusterView{
			Name: c.Name, Region: in.Topology.RegionOf(c.Name),
			Context: c.Context, Namespace: c.Namespace,
			UID: regions.ClustersMissingFromTopology(regions.WithoutRemovedClusters(in.Topology), in.remainingStates())[c.Name],
		}}
		evacuation, evacuated := EvacuationOf(c.Name, in.Observed, in.Now)
		l.evacuated = evacuated && evacuation.Unconfirmed == "" && evacuation.Until.IsZero()
		switch {
		case observed.Unreachable != "" && (l.evacuated || slices.Contains(in.ExcludedRegions, l.Region)):
			l.lost, l.Untouched = true, observed.Unreachable
		case observed.Unreachable == "" && observed.State.IsEmpty():
			l.Untouched = reasonClusterEmpty
		}
		out = append(out, l)
	}
	return out, withoutRemovedClustersWhere(in, func(c regions.Cluster) bool {
		return slices.ContainsFunc(out, func(l removedCluster) bool { return l.Name == c.Name && l.Untouched != "" })
	})
}

// remainingStates returns the states of the reachable clusters that are not being removed.
func (in Input) remainingStates() []regions.ClusterState {
	return slices.DeleteFunc(ReachableStates(in.Observed), func(s regions.ClusterState) bool {
		return regions.IsClusterBeingRemoved(in.Topology, s.Cluster)
	})
}

func (ps *planState) findCluster(cluster string) *targetCluster {
	if i := slices.IndexFunc(ps.clusters, func(s *targetCluster) bool { return s.name == cluster }); i >= 0 {
		return ps.clusters[i]
	}
	return nil
}

// forRemainingClusters wraps operations so that they see the deployment without the removed clusters.
func forRemainingClusters(ops ...planningPass) []planningPass {
	out := make([]planningPass, len(ops))
	for i, op := range ops {
		out[i] = func(ps *planState, b *planBuilder) { op(ps.stateAfterClusterRemoval(), b) }
	}
	return out
}

func (ps *planState) stateAfterClusterRemoval() *planState {
	if !slices.ContainsFunc(ps.clusters, func(s *targetCluster) bool { return s.beingRemoved }) {
		return ps
	}
	out := *ps
	out.Input, out.scaleDownDone = WithoutRemovedClusters(ps.Input), ps.removedClustersHaveReplicas()
	out.clusters, out.clusterStates = slices.DeleteFunc(slices.Clone(ps.clusters),
		func(s *targetCluster) bool { return s.beingRemoved }), out.availableStates()
	return &out
}

// removedClustersHaveReplicas reports whether replicas remain in a removed cluster. If so, all replicas are removed before anything is
// applied.
func (ps *planState) removedClustersHaveReplicas() bool {
	return slices.ContainsFunc(ps.replicasToRemove(), func(r replica) bool { return r.pool.cluster.beingRemoved })
}

func listRemovedClusters(ps *planState, b *planBuilder) {
	for _, l := range ps.removedClusters {
		b.plan.RemovedClusters = append(b.plan.RemovedClusters, l.RemovedClusterView)
		b.addNote(fmt.Sprintf("cluster %s (context %s, namespace %s) will be removed from the deployment, because it is no longer in the "+
			"topology", l.Name, ShellQuote(texts.SafeValue(l.Context)), l.Namespace))
	}
}

const codeDroppedCluster = "dropped-cluster"

// refuseDroppedClusters refuses a plan that cannot remove clusters if the topology file lacks a recorded cluster.
func refuseDroppedClusters(ps *planState, b *planBuilder) {
	refuseUnknownClusters(ps, b)
	refusePendingClusterRemoval(ps, b)
}

// refusePendingClusterRemoval refuses to take replicas down until the removal of a cluster is complete.
func refusePendingClusterRemoval(ps *planState, b *planBuilder) {
	for _, l := range ps.removedClusters {
		hint := "run `quorate apply` to remove the cluster first, or add it back to the topology"
		if s := ps.findCluster(l.Name); s != nil && s.unavailable == ReasonUnreachable {
			hint = "add the cluster back to the topology. If it is permanently lost, remove it first: quorate apply --exclude-region " +
				l.Region
		}
		b.addRefusal(Refusal{
			Code: codeDroppedCluster, Cluster: l.Name, Hint: hint,
			Message: fmt.Sprintf("cluster %q is part of deployment %s, but is missing from the topology", l.Name, b.plan.Deployment),
		})
	}
}

// refuseUnknownClusters refuses if a majority of state ConfigMaps list a cluster that the topology lacks and that no plan can remove,
// because its replicas would be unmanaged. A cluster that only a minority lists gets a note.
func refuseUnknownClusters(ps *planState, b *planBuilder) {
	dropped := regions.ClustersMissingFromTopology(ps.fullTopology, ps.clusterStates)
	for _, name := range slices.Sorted(maps.Keys(dropped)) {
		hint := "the state ConfigMaps record different contexts or namespaces for this cluster. To correct them, add the cluster back " +
			"to the topology and run `quorate apply`. When that run has finished, remove the cluster again"
		if i := slices.IndexFunc(ps.clusterStates, func(s regions.ClusterState) bool {
			return s.UID != "" &&
				s.UID == dropped[name]
		}); i >= 0 {
			hint = fmt.Sprintf("the topology now calls this cluster \"%s\". Rename it back to \"%s\", because the replicas' DNS names "+
				"contain the cluster name", ps.clusterStates[i].Cluster, name)
		}
		b.addRefusal(Refusal{
			Code: codeDroppedCluster, Cluster: name, Hint: hint,
			Message: fmt.Sprintf("cluster %q has replicas of deployment %s, but is missing from the topology", name, b.plan.Deployment),
		})
	}
	recordedIn := map[string][]string{}
	for _, state := range ps.clusterStates {
		for _, name := range StaleClusterEntries(ps.fullTopology, state.Stored, dropped) {
			recordedIn[name] = append(recordedIn[name], state.Cluster)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(recordedIn)) {
		b.addNote(fmt.Sprintf("cluster %q is not in the topology, but the state ConfigMap in %s still lists it. If cluster %q has "+
			"replicas "+
			"of %s, add it back to the topology", name, joinWithAnd(recordedIn[name]), name, b.plan.Deployment))
	}
}

// noteDroppedClusters names the recorded clusters that a destroy skips because the topology file lacks them.
func noteDroppedClusters(ps *planState, b *planBuilder) {
	for _, c := range SeparateTombstonedClusters(ps.Input).Tombstoned {
		if c.ListedAs == "" {
			b.addNote(fmt.Sprintf("nothing is deleted in tombstoned cluster %s. To stop its replicas, first run `quorate apply "+
				"--clean-up %s`", c.Name, c.Name))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(regions.ClustersMissingFromTopology(ps.fullTopology, ps.clusterStates))) {
		b.addNote(fmt.Sprintf("cluster %q is part of deployment %s, but is missing from the topology. Nothing is deleted in that cluster. "+
			"To destroy the deployment there too, add the cluster back to the topology first", name, b.plan.Deployment))
	}
}

// StaleClusterEntries returns the clusters that one state ConfigMap lists, although neither the topology nor the majority does
// ([regions.ClustersMissingFromTopology]). They come from an interrupted removal or a manual edit, and the next apply deletes them.
func StaleClusterEntries(t *regions.Topology, record regions.StateConfigMap, dropped map[string]string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(record.Clusters)), func(name string) bool {
		_, inMajority := dropped[name]
		_, known := t.ClusterByName(name)
		return inMajority || known
	})
}

func addBackToTopologyHint(clusters ...string) string {
	return "add " + strings.Join(clusters, ", ") + " back to the topology"
}

// refuseOrphanedPods refuses to remove a cluster with pods that no StatefulSet would terminate.
func refuseOrphanedPods(_ *planState, b *planBuilder, s *targetCluster) {
	isOrphan := func(r replicas.Replica) bool { return r.IsLive() && r.Pod.Orphaned != nil }
	if orphans := replicas.IDs(replicas.WithReadReplicas(s.state), isOrphan); len(orphans) > 0 {
		b.addRefusal(Refusal{
			Code: "set-gone", Cluster: s.name, Message: fmt.Sprintf("pod %s is orphaned: it has no StatefulSet", orphans[0]),
			Hint: addBackToTopologyHint(s.name) + " and run `quorate apply` to recreate the StatefulSet. Then remove the cluster again",
		})
	}
}

// clusterRemovalDrift returns the cluster removals that are not in the saved plan.
func (s *SavedPlan) clusterRemovalDrift(fresh *Plan) []Drift {
	var out []Drift
	for _, now := range fresh.RemovedClusters {
		same := func(was RemovedClusterView) bool {
			was.Untouched, was.UID = now.Untouched, cmp.Or(was.UID, now.UID)
			return was == now
		}
		if !slices.ContainsFunc(s.RemovedClusters, same) {
			out = append(out, Drift{"cluster", now.Name, "the cluster would now be removed from the deployment, which is not in the " +
				"saved plan"})
		}
	}
	return out
}
