package kube

import (
	"context"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// pvPlacement has the fields of regions.PVCState that say which nodes can attach its PV.
type pvPlacement struct {
	nodeGone, onlyNode string
	movable            bool
}

// findPVPlacements only reads the PVs of desired replicas that have no pod on a ready node. It finds nothing if reading nodes or PVs is
// forbidden.
func (o stateObserver) findPVPlacements(ctx context.Context, info clusterInfo, state regions.ClusterState) (map[string]pvPlacement, error) {
	if info.nodesResourceVersion == "" {
		return nil, nil //nolint:nilnil // the nodes were not read
	}
	volumeOf := map[string]string{}
	for _, c := range state.PVCs {
		id, wanted := regions.ReplicaUsingPVC(state, c.Name)
		scheduled := slices.ContainsFunc(state.Pods, func(p regions.PodState) bool {
			node := findNode(info.nodes, "", p.Node)
			return p.ID == id && node != nil && isNodeReady(node)
		})
		if wanted && !scheduled && c.Volume != "" && !c.IsLost() {
			volumeOf[c.Name] = c.Volume
		}
	}
	volumes, _, err := o.getPVs(ctx, slices.Sorted(maps.Values(volumeOf)))
	placements := map[string]pvPlacement{}
	for pvc, name := range volumeOf {
		placements[pvc] = placementOfPV(volumes[name], info.nodes)
	}
	return placements, err
}

// placementOfPV counts a PV in a zone without nodes as movable, because the zone may get new ones. volume is nil if it is unknown.
func placementOfPV(volume *corev1.PersistentVolume, nodes []corev1.Node) pvPlacement {
	if volume == nil || volume.Spec.NodeAffinity == nil || volume.Spec.NodeAffinity.Required == nil {
		return pvPlacement{movable: volume != nil && volume.Spec.HostPath == nil}
	}
	var label, only string
	for _, term := range volume.Spec.NodeAffinity.Required.NodeSelectorTerms { // terms are ORed
		all := slices.Concat(term.MatchExpressions, term.MatchFields)
		i := slices.IndexFunc(all, selectsSingleNode)
		if i < 0 || only != "" && only != all[i].Values[0] {
			return pvPlacement{movable: volume.Spec.Local == nil && !slices.ContainsFunc(all, mayExcludeOtherNodes)}
		}
		label, only = all[i].Key, all[i].Values[0]
	}
	if node := findNode(nodes, label, only); node != nil {
		return pvPlacement{onlyNode: node.Name}
	}
	return pvPlacement{nodeGone: only}
}

// mayExcludeOtherNodes reports whether a requirement selects by anything but an availability zone or a region.
func mayExcludeOtherNodes(r corev1.NodeSelectorRequirement) bool {
	return !strings.HasSuffix(r.Key, "zone") && !strings.HasSuffix(r.Key, "region")
}

// selectsSingleNode reports whether a requirement selects one node by its name, its hostname, or the label of a local storage driver,
// such as topology.topolvm.io/node or openebs.io/nodename.
func selectsSingleNode(r corev1.NodeSelectorRequirement) bool {
	last := r.Key[strings.LastIndexByte(r.Key, '/')+1:]
	return r.Operator == corev1.NodeSelectorOpIn && len(r.Values) == 1 &&
		slices.Contains([]string{metav1.ObjectNameField, "hostname", "node", "nodename", "nodeid"}, last)
}

// findNode matches value against both the label and the node's name, because a driver only labels a node once it runs there.
func findNode(nodes []corev1.Node, label, value string) *corev1.Node {
	at := slices.IndexFunc(nodes, func(n corev1.Node) bool { return n.Name == value || n.Labels[label] == value })
	if value == "" || at < 0 {
		return nil
	}
	return &nodes[at]
}
