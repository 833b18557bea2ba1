package kube

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
)

// findStrandedPVCs maps PVCs to the deleted node that their PV is tied to. It only reads the PVs of desired replicas that have no pod on an
// existing node, and finds nothing if reading nodes or PVs is forbidden.
func (o stateObserver) findStrandedPVCs(ctx context.Context, info clusterInfo, state regions.ClusterState) (map[string]string, error) {
	if info.nodesResourceVersion == "" {
		return nil, nil //nolint:nilnil // the nodes were not read
	}
	volumeOf := map[string]string{}
	var names []string
	for _, c := range state.Claims {
		id, wanted := regions.ReplicaUsingPVC(state, c.Name)
		scheduled := slices.ContainsFunc(state.Pods, func(p regions.PodState) bool { return p.ID == id && hasNode(info.nodes, "", p.Node) })
		if wanted && !scheduled && c.Volume != "" && !c.IsLost() {
			volumeOf[c.Name], names = c.Volume, append(names, c.Volume)
		}
	}
	volumes, _, err := o.getPVs(ctx, names)
	missingNodes := map[string]string{}
	for pvc, name := range volumeOf {
		missingNodes[pvc] = missingNodeOfPV(volumes[name], info.nodes)
	}
	return missingNodes, err
}

// missingNodeOfPV returns the only node that can attach a PV, if that node no longer exists. A zone without nodes does not count, because
// it may get new ones.
func missingNodeOfPV(volume *corev1.PersistentVolume, nodes []corev1.Node) string {
	if volume == nil || volume.Spec.NodeAffinity == nil || volume.Spec.NodeAffinity.Required == nil {
		return ""
	}
	only := ""
	for _, term := range volume.Spec.NodeAffinity.Required.NodeSelectorTerms { // terms are ORed
		all := slices.Concat(term.MatchExpressions, term.MatchFields)
		i := slices.IndexFunc(all, selectsSingleNode)
		if i < 0 || hasNode(nodes, all[i].Key, all[i].Values[0]) || only != "" && only != all[i].Values[0] {
			return ""
		}
		only = all[i].Values[0]
	}
	return only
}

// selectsSingleNode reports whether a requirement selects one node by its name, its hostname, or the label of a local storage driver,
// such as topology.topolvm.io/node or openebs.io/nodename.
func selectsSingleNode(r corev1.NodeSelectorRequirement) bool {
	last := r.Key[strings.LastIndexByte(r.Key, '/')+1:]
	return r.Operator == corev1.NodeSelectorOpIn && len(r.Values) == 1 &&
		slices.Contains([]string{metav1.ObjectNameField, "hostname", "node", "nodename"}, last)
}

// hasNode matches value against both the label and the node's name, because a driver only labels a node once it runs there.
func hasNode(nodes []corev1.Node, label, value string) bool {
	return value != "" && slices.ContainsFunc(nodes, func(n corev1.Node) bool { return n.Name == value || n.Labels[label] == value })
}
