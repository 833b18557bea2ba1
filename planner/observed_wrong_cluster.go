package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

const correctContextHint = "correct this cluster's context in the topology or in the kubeconfig"

// ClusterUIDMismatch describes a cluster whose UID differs from the recorded one. quorate cannot tell whether the context is wrong or the
// cluster was rebuilt; these facts let the user decide.
type ClusterUIDMismatch struct {
	UID       string   `json:"uid"`
	Recorded  string   `json:"recorded"`             // the UID of the recorded cluster
	APIServer string   `json:"api_server,omitempty"` // the server that the context points to
	Regions   []string `json:"regions,omitempty"`    // the region labels of its nodes, sorted
	// Empty is set if the cluster has no objects of the deployment. Only an empty cluster can have been rebuilt.
	Empty bool `json:"empty,omitempty"`
}

// WrongClusters checks the reachable clusters, except those that the user declared rebuilt (Input.Rebuilt).
func (in Input) WrongClusters() []Refusal {
	return in.wrongClusterRefusals(in.reachableStates())
}

func (in Input) wrongClusterRefusals(states []regions.ClusterState) []Refusal {
	byName := map[string]regions.ClusterState{}
	for _, s := range states {
		byName[s.Cluster] = s
	}
	var out []Refusal
	tombstones, clusters := regions.RecordedTombstones(states), in.Topology.OrderedClusters()
	remaining := tombstones.RemainingClusters(states)
	for _, c := range clusters {
		state, seen := byName[c.Name]
		if !seen {
			continue
		}
		witnesses := states
		if _, tombstoned := tombstones.Find(state); !tombstoned {
			witnesses = remaining
		}
		if recorded, where := in.conflictingRecordedUID(state, witnesses); recorded != "" && !in.isDeclaredRebuilt(state, recorded) {
			out = append(out, in.uidMismatchRefusal(c, state, recorded, where, states))
			continue
		}
		out = append(out, sharedNamespaceRefusals(clusters, c, state, byName)...)
	}
	return out
}

// conflictingRecordedUID returns a recorded UID that differs from the cluster's current one, and the cluster that recorded it. It prefers
// the most recently confirmed UID, then the first in rollout order. It is empty if only outdated state ConfigMaps differ, or if more of
// them have the current UID.
func (in Input) conflictingRecordedUID(state regions.ClusterState, states []regions.ClusterState) (uid, where string) {
	if !recordsOtherUID(states, state.Cluster, state.UID) || regions.MatchesRecordedUID(state.Cluster, state.UID, states) {
		return "", ""
	}
	rebuilt := regions.LatestClusterRebuild(state.Cluster, states)
	for _, c := range in.Topology.OrderedClusters() {
		at := slices.IndexFunc(states, func(s regions.ClusterState) bool { return s.Cluster == c.Name })
		if at < 0 {
			continue
		}
		recorded := states[at].Stored.Clusters[state.Cluster]
		if recorded == "" || recorded == state.UID {
			continue
		}
		if uid == "" || recorded == rebuilt.UID && uid != rebuilt.UID {
			uid, where = recorded, c.Name
		}
	}
	return uid, where
}

func (in Input) uidMismatchRefusal(c regions.Cluster, s regions.ClusterState, uid, where string, states []regions.ClusterState) Refusal {
	mismatch := ClusterUIDMismatch{
		UID: s.UID, Recorded: uid, APIServer: s.APIServer, Regions: nodeRegions(s),
		Empty: s.IsEmpty(),
	}
	return Refusal{
		Code: "wrong-cluster", Cluster: c.Name, Stranger: &mismatch,
		Message: fmt.Sprintf("context %q points to a different cluster: it has UID %s (%s), but the state ConfigMap in %s records %s "+
			"with UID %s", c.Context, s.UID, mismatch.describeLocation(s), where, c.Name, uid),
		Hint: in.uidMismatchHint(c, s, uid, states),
	}
}

func (s ClusterUIDMismatch) describeLocation(state regions.ClusterState) string {
	nodes := "its nodes have no region label"
	switch {
	case len(s.Regions) > 0:
		nodes = "its nodes are in " + joinWithAnd(s.Regions)
	case slices.Contains(state.Forbidden, "nodes"):
		nodes = "no permission to list its nodes"
	case len(state.Nodes) == 0:
		nodes = "it has no nodes"
	}
	if s.APIServer == "" {
		return nodes
	}
	return s.APIServer + "; " + nodes
}

func nodeRegions(state regions.ClusterState) []string {
	var out []string
	for _, n := range state.Nodes {
		if n.Region != "" {
			out = append(out, n.Region)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// uidMismatchHint offers both remedies: correct the context, or declare the cluster rebuilt.
func (in Input) uidMismatchHint(c regions.Cluster, state regions.ClusterState, recorded string, states []regions.ClusterState) string {
	switch {
	case !mayBeRebuilt(state, recorded):
		return fmt.Sprintf("%s. This is not a rebuilt cluster: it already has %s of deployment %s", correctContextHint,
			describeClusterContents(state),
			in.Topology.Metadata.Name)
	case in.Topology.HasStaticMembership() && regions.DatabaseHasData(in.Topology, states):
		return correctContextHint + ". If the cluster was rebuilt, its members are lost. To replace the members, first add " +
			dynamicMembershipSetting +
			" under spec"
	}
	return fmt.Sprintf("%s. If you are sure that the context is correct and this Kubernetes cluster was rebuilt, run: quorate %s "+
		"--rebuilt %s", correctContextHint, in.recoverySubcommand(c.Name), c.Name)
}

// recoverySubcommand returns the quorate subcommand that recreates a cluster's replicas.
func (in Input) recoverySubcommand(cluster string) string {
	if region := in.Topology.RegionOf(cluster); slices.Contains(in.Returns, region) || in.isEvacuated(cluster) {
		return "region restore " + region
	}
	return "apply"
}

func describeClusterContents(state regions.ClusterState) string {
	var out []string
	if state.Stored.Exists {
		out = append(out, "the state ConfigMap")
	}
	for _, part := range []struct {
		n    int
		noun string
	}{{len(state.StatefulSets), "StatefulSet"}, {len(state.AllPods()), "pod"}, {len(state.PVCs), "PVC"}} {
		if part.n > 0 {
			out = append(out, texts.Count(part.n, part.noun))
		}
	}
	return joinWithAnd(out)
}

// sharedNamespaceRefusals refuses two clusters of the topology that use the same namespace of the same Kubernetes cluster. Each pair is
// reported once.
func sharedNamespaceRefusals(clusters []regions.Cluster, c regions.Cluster, state regions.ClusterState,
	byName map[string]regions.ClusterState,
) []Refusal {
	var out []Refusal
	for _, other := range clusters {
		if state.UID == "" || other.Name >= c.Name || other.Namespace != c.Namespace || byName[other.Name].UID != state.UID {
			continue
		}
		out = append(out, Refusal{
			Code: "wrong-cluster", Cluster: c.Name,
			Message: fmt.Sprintf("contexts %q and %q point to the same cluster (UID %s), where %s and %s would share namespace %s",
				c.Context, other.Context, state.UID, c.Name, other.Name, c.Namespace),
			Hint: correctContextHint,
		})
	}
	return out
}

// recordsOtherUID reports whether any state ConfigMap has a different UID for the cluster.
func recordsOtherUID(states []regions.ClusterState, cluster, uid string) bool {
	for i := range states {
		if recorded := states[i].Stored.Clusters[cluster]; recorded != "" && recorded != uid {
			return true
		}
	}
	return false
}
