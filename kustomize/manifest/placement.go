package manifest

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// schedulingRules holds the scheduling constraints of a pod template.
type schedulingRules struct {
	corev1.PodTemplateSpec
	namespace string
}

func schedulingRulesOf(sts map[string]any) schedulingRules {
	var s schedulingRules
	s.namespace, _ = nestedMap(sts, "metadata")["namespace"].(string)
	template := nestedMap(sts, "spec", "template")
	// Convert only the relevant fields, because planning calls this often. A value of the wrong type already fails the build.
	spec := map[string]any{}
	for _, key := range []string{"affinity", "topologySpreadConstraints", "nodeSelector"} {
		spec[key] = nestedMap(template, "spec")[key]
	}
	reduced := map[string]any{"metadata": template["metadata"], "spec": spec}
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(reduced, &s.PodTemplateSpec)
	return s
}

func (s schedulingRules) selectsOwnPods(selector *metav1.LabelSelector) bool {
	parsed, err := metav1.LabelSelectorAsSelector(selector)
	return err == nil && parsed.Matches(labels.Set(s.Labels))
}

// hasRequiredAntiAffinity reports whether required anti-affinity allows at most one pod for each value of a node label.
func (s schedulingRules) hasRequiredAntiAffinity(key string) bool {
	a := s.Spec.Affinity
	return a != nil && a.PodAntiAffinity != nil && slices.ContainsFunc(a.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution,
		func(term corev1.PodAffinityTerm) bool {
			ownNamespace := len(term.Namespaces) == 0 || slices.Contains(term.Namespaces, s.namespace) || term.NamespaceSelector != nil
			return term.TopologyKey == key && ownNamespace && s.selectsOwnPods(term.LabelSelector)
		})
}

// isSpreadOver reports whether the pods are spread evenly over the values of a node label. With bestEffort, ScheduleAnyway counts too.
func (s schedulingRules) isSpreadOver(key string, bestEffort bool) bool {
	return s.hasRequiredAntiAffinity(key) || slices.ContainsFunc(s.Spec.TopologySpreadConstraints,
		func(c corev1.TopologySpreadConstraint) bool {
			enforced := bestEffort || c.WhenUnsatisfiable == corev1.DoNotSchedule
			return c.TopologyKey == key && c.MaxSkew == 1 && enforced && s.selectsOwnPods(c.LabelSelector)
		})
}

// KeepsPodsOnSeparateNodes reports whether a StatefulSet keeps its pods on different nodes: by anti-affinity, a spread constraint or a
// host port.
func KeepsPodsOnSeparateNodes(sts map[string]any) bool {
	if s := schedulingRulesOf(sts); s.isSpreadOver(corev1.LabelHostname, false) || s.hasRequiredAntiAffinity(corev1.LabelTopologyZone) {
		return true
	}
	var pod corev1.PodSpec
	_ = runtime.DefaultUnstructuredConverter.FromUnstructured(nestedMap(sts, "spec", "template", "spec"), &pod) // as in schedulingRulesOf
	return slices.ContainsFunc(pod.Containers, func(c corev1.Container) bool {
		return slices.ContainsFunc(c.Ports, func(p corev1.ContainerPort) bool {
			return p.HostPort != 0 || pod.HostNetwork && p.ContainerPort != 0
		})
	})
}

// allowsZone reports whether nodeSelector and required node affinity admit nodes of an availability zone.
func (s schedulingRules) allowsZone(zone string) bool {
	isZoneLabel := func(key string) bool {
		return key == corev1.LabelTopologyZone || key == corev1.LabelFailureDomainBetaZone
	}
	for key, value := range s.Spec.NodeSelector {
		if isZoneLabel(key) && value != zone {
			return false
		}
	}
	a := s.Spec.Affinity
	if a == nil || a.NodeAffinity == nil || a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return true
	}
	excludes := func(r corev1.NodeSelectorRequirement) bool {
		listed := slices.Contains(r.Values, zone)
		return isZoneLabel(r.Key) &&
			(r.Operator == corev1.NodeSelectorOpIn && !listed || r.Operator == corev1.NodeSelectorOpNotIn && listed)
	}
	return slices.ContainsFunc(a.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms,
		func(term corev1.NodeSelectorTerm) bool { return !slices.ContainsFunc(term.MatchExpressions, excludes) })
}

// placementGuarantee is what the scheduling rules of a StatefulSet guarantee.
type placementGuarantee struct {
	separatesNodes, spreadsZones bool
	zones                        []string // the cluster's zones in which the pods may run
}

func placementGuaranteeOf(t *regions.Topology, c regions.Cluster, sts map[string]any) placementGuarantee {
	if t.HasStatefulSetPerZone() { // each StatefulSet is pinned to its zone, which [kustomize.CheckProtectedFields] enforces
		return placementGuarantee{separatesNodes: KeepsPodsOnSeparateNodes(sts), spreadsZones: true, zones: c.Zones}
	}
	s := schedulingRulesOf(sts)
	return placementGuarantee{
		separatesNodes: KeepsPodsOnSeparateNodes(sts),
		spreadsZones:   s.isSpreadOver(corev1.LabelTopologyZone, t.Spec.Locality.Zone == "none"), // with "none", nodes may lack the label
		zones:          slices.DeleteFunc(slices.Clone(c.Zones), func(zone string) bool { return !s.allowsZone(zone) }),
	}
}

func (w *Workload) checkPlacement() []Finding {
	if w.topology.IsReadPool(objectName(w.statefulSet)) { // fault tolerance does not depend on it
		return nil
	}
	p := placementGuaranteeOf(w.topology, w.cluster, w.statefulSet)
	var out []Finding
	if !p.separatesNodes {
		out = append(out, w.newFinding(load.CodePlacementWeakened, "nodes", "keep the required podAntiAffinity on "+
			corev1.LabelHostname+". In a JSON patch, add \"affinity/nodeAffinity\", because adding \"affinity\" replaces all affinity "+
			"rules",
			"it has no required pod anti-affinity, so replicas may share a node"))
	}
	if !p.spreadsZones {
		out = append(out, w.newFinding(load.CodePlacementWeakened, "spread", "keep the constraint on "+corev1.LabelTopologyZone+
			" with maxSkew 1. To add a constraint, append to \"topologySpreadConstraints/-\" in a JSON patch",
			"it has no enforced zone spread constraint, so replicas may share an availability zone"))
	}
	if len(p.zones) < len(w.cluster.Zones) {
		excluded := slices.DeleteFunc(slices.Clone(w.cluster.Zones), func(zone string) bool { return slices.Contains(p.zones, zone) })
		out = append(out, w.newFinding(load.CodePlacementWeakened, "zones", "allow all zones in the pod template, or remove the "+
			"excluded zones from the cluster's zones in the topology", "its nodeSelector or node affinity excludes %s, which the "+
			"topology lists under \"zones\"", strings.Join(excluded, ", ")))
	}
	return out
}

// WorstCaseLayout returns the declared layout with the replicas as concentrated as the scheduling rules of the built manifests allow.
func WorstCaseLayout(t *regions.Topology, built map[string][]map[string]any) regions.Layout {
	layout := regions.DeclaredLayout(t)
	placements := map[regions.ReplicaID]*placementGuarantee{} // by the pool's first replica
	for _, c := range t.OrderedClusters() {
		for _, pool := range t.Pools(c) {
			if sts := FindObject(built[c.Name], "StatefulSet", pool.Name); sts != nil && pool.Replicas > 1 {
				p := placementGuaranteeOf(t, c, sts)
				if len(p.zones) == len(c.Zones) && p.spreadsZones {
					p.zones = nil // as declared
				}
				placements[regions.ReplicaID{Cluster: c.Name, Pool: pool.Name}] = &p
			}
		}
	}
	for i := range layout.Members {
		m := &layout.Members[i]
		p := placements[regions.ReplicaID{Cluster: m.ID.Cluster, Pool: m.ID.Pool}]
		switch {
		case p == nil:
			continue
		case m.Zone == "" || len(p.zones) == 0:
		case p.spreadsZones:
			m.Zone = p.zones[m.ID.Ordinal%len(p.zones)]
		default:
			m.Zone = p.zones[0]
		}
		if !p.separatesNodes {
			m.Node = "shared/" + m.Zone
		}
	}
	return layout
}

// GuaranteedSurvival returns the survival goal, lowered to what a layout tolerates in steady state and during an update.
func GuaranteedSurvival(t *regions.Topology, layout regions.Layout) (steadyState, whileUpdating regions.Failure) {
	s := t.Spec.Survive
	return layout.FaultTolerance(nil).Cap(s.Failure), layout.WorstFaultTolerance(1).Cap(s.WhileUpdating)
}
