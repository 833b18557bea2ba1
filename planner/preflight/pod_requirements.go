package preflight

import (
	"fmt"
	"slices"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// PoolRequirements returns the resources and scheduling constraints of a pool's StatefulSet in the overlay. A pool without a StatefulSet
// requires nothing.
func PoolRequirements(objects []map[string]any, pool string, replicas int) (Pool, error) {
	out := Pool{Name: pool, Replicas: replicas}
	for _, object := range objects {
		metadata, _ := object["metadata"].(map[string]any)
		if !regions.IsKind(object, "StatefulSet") || metadata["name"] != pool {
			continue
		}
		var sts appsv1.StatefulSet
		if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object, &sts); err != nil {
			return out, fmt.Errorf("cannot decode the StatefulSet: %w", err)
		}
		out.readStatefulSet(&sts)
	}
	return out, nil
}

// Ports returns the TCP ports of the StatefulSets' containers, sorted and without duplicates. Other objects are ignored.
func Ports(objects []map[string]any) []int {
	var out []int
	for _, object := range objects {
		var sts appsv1.StatefulSet
		if !regions.IsKind(object, "StatefulSet") || runtime.DefaultUnstructuredConverter.FromUnstructured(object, &sts) != nil {
			continue
		}
		for _, container := range sts.Spec.Template.Spec.Containers {
			for _, port := range container.Ports {
				if port.Protocol == "" || port.Protocol == corev1.ProtocolTCP {
					out = append(out, int(port.ContainerPort))
				}
			}
		}
	}
	return lists.SortedUnique(out)
}

// SetPodSpec sets the pod spec whose scheduling constraints the checks use, such as the template as mutated by admission.
func (p *Pool) SetPodSpec(spec corev1.PodSpec) {
	p.Pod, p.OnePerNode, p.Zones = spec, hasHostnameAntiAffinity(&spec), requiredZones(&spec)
}

func (p *Pool) readStatefulSet(sts *appsv1.StatefulSet) {
	template := sts.Spec.Template.Spec
	p.SetPodSpec(template)
	sidecars := lists.Filter(template.InitContainers, func(c corev1.Container) bool { return c.RestartPolicy != nil })
	for _, container := range slices.Concat(template.Containers, sidecars) {
		r, limits := containerRequests(&container), container.Resources.Limits
		p.Containers = append(p.Containers, r)
		p.CPU, p.Memory = p.CPU+r.CPU, p.Memory+r.Memory
		p.Limits.CPU += limits.Cpu().MilliValue()
		p.Limits.Memory += limits.Memory().Value()
	}
	for i := range template.InitContainers { // they run sequentially, before the containers
		r := containerRequests(&template.InitContainers[i])
		p.CPU, p.Memory = max(p.CPU, r.CPU), max(p.Memory, r.Memory)
	}
	for _, c := range sts.Spec.VolumeClaimTemplates {
		pvc := PVCTemplate{Name: c.Name, Size: c.Spec.Resources.Requests.Storage().Value()}
		if c.Spec.StorageClassName != nil {
			pvc.Class = *c.Spec.StorageClassName
		}
		p.PVCTemplates = append(p.PVCTemplates, pvc)
	}
}

// containerRequests returns the requests of a container. A limit without a request counts as the request (kubernetes.io, "Resource
// Management for Pods and Containers").
func containerRequests(c *corev1.Container) ComputeResources {
	value := func(name corev1.ResourceName, of func(corev1.ResourceList) int64) int64 {
		if _, named := c.Resources.Requests[name]; named {
			return of(c.Resources.Requests)
		}
		return of(c.Resources.Limits)
	}
	return ComputeResources{
		CPU:    value(corev1.ResourceCPU, func(l corev1.ResourceList) int64 { return l.Cpu().MilliValue() }),
		Memory: value(corev1.ResourceMemory, func(l corev1.ResourceList) int64 { return l.Memory().Value() }),
	}
}

// hasHostnameAntiAffinity considers only required anti-affinity. It assumes that the selector matches the pool's own pods, as is usual.
func hasHostnameAntiAffinity(template *corev1.PodSpec) bool {
	if template.Affinity == nil || template.Affinity.PodAntiAffinity == nil {
		return false
	}
	terms := template.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution
	return slices.ContainsFunc(terms, func(term corev1.PodAffinityTerm) bool { return term.TopologyKey == corev1.LabelHostname })
}

// requiredZones returns the zones named by a node selector or a required node affinity. It ignores an affinity with several alternative
// terms.
func requiredZones(template *corev1.PodSpec) []string {
	if zone := template.NodeSelector[corev1.LabelTopologyZone]; zone != "" {
		return []string{zone}
	}
	if template.Affinity == nil || template.Affinity.NodeAffinity == nil ||
		template.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution == nil {
		return nil
	}
	terms := template.Affinity.NodeAffinity.RequiredDuringSchedulingIgnoredDuringExecution.NodeSelectorTerms
	if len(terms) != 1 {
		return nil
	}
	for _, e := range terms[0].MatchExpressions {
		if e.Key == corev1.LabelTopologyZone && e.Operator == corev1.NodeSelectorOpIn {
			return e.Values
		}
	}
	return nil
}
