package helperpod

import (
	"cmp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

// nodeTerms select the nodes that match any of the terms, or all nodes if there are none.
type nodeTerms []corev1.NodeSelectorTerm

// nodesOfPV returns the nodes that can mount a PV.
func nodesOfPV(pv *corev1.PersistentVolume) nodeTerms {
	if pv.Spec.NodeAffinity == nil || pv.Spec.NodeAffinity.Required == nil {
		// The scheduler's VolumeZone plugin also honours these labels, in which "__" separates the zones of a regional disk.
		zones := cmp.Or(pv.Labels[corev1.LabelTopologyZone], pv.Labels[corev1.LabelFailureDomainBetaZone])
		if zones == "" {
			return nil
		}
		return nodeTerms{{MatchExpressions: []corev1.NodeSelectorRequirement{
			{Key: corev1.LabelTopologyZone, Operator: corev1.NodeSelectorOpIn, Values: strings.Split(zones, "__")},
		}}}
	}
	// Two PVs may use different keys for the zone, and admission may allow only the standard one in a pod.
	aliases := []string{corev1.LabelFailureDomainBetaZone, "topology.gke.io/zone", "topology.ebs.csi.aws.com/zone"}
	terms := pv.Spec.NodeAffinity.Required.DeepCopy().NodeSelectorTerms
	for _, term := range terms {
		for i, r := range term.MatchExpressions {
			if slices.Contains(aliases, r.Key) {
				term.MatchExpressions[i].Key = corev1.LabelTopologyZone
			}
		}
	}
	return terms
}

func (terms nodeTerms) intersect(others nodeTerms) (out nodeTerms) {
	if len(terms) == 0 || len(others) == 0 {
		return slices.Concat(terms, others)
	}
	for _, a := range terms {
		for _, b := range others {
			out = append(out, corev1.NodeSelectorTerm{
				MatchExpressions: slices.Concat(a.MatchExpressions, b.MatchExpressions),
				MatchFields:      slices.Concat(a.MatchFields, b.MatchFields),
			})
		}
	}
	return out
}

// isUnsatisfiable reports whether every term requires different values of one label.
func (terms nodeTerms) isUnsatisfiable() bool {
	return len(terms) > 0 && !slices.ContainsFunc(terms, func(term corev1.NodeSelectorTerm) bool {
		for _, a := range term.MatchExpressions {
			for _, b := range term.MatchExpressions {
				if a.Key == b.Key && a.Operator == corev1.NodeSelectorOpIn && b.Operator == a.Operator &&
					!slices.ContainsFunc(a.Values, func(value string) bool { return slices.Contains(b.Values, value) }) {
					return false
				}
			}
		}
		return true
	})
}

// requireNodes adds to the pod's required node affinity.
func (p *Pod) requireNodes(terms nodeTerms) {
	if len(terms) == 0 {
		return
	}
	affinity := cmp.Or(p.Object.Spec.Affinity, &corev1.Affinity{})
	nodes := cmp.Or(affinity.NodeAffinity, &corev1.NodeAffinity{})
	if required := nodes.RequiredDuringSchedulingIgnoredDuringExecution; required != nil {
		terms = terms.intersect(required.NodeSelectorTerms)
	}
	nodes.RequiredDuringSchedulingIgnoredDuringExecution = &corev1.NodeSelector{NodeSelectorTerms: terms}
	p.Object.Spec.Affinity, affinity.NodeAffinity = affinity, nodes
}
