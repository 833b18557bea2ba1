package loadbalancer

import (
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// Settings returns what the topology specifies for one replica's Service, in the form of regions.LoadBalancerState.Settings.
func Settings(t *regions.Topology, id regions.ReplicaID, defaultPorts []int) regions.LoadBalancer {
	cluster, _ := t.ClusterByName(id.Cluster)
	declared := t.LoadBalancerOf(cluster)
	out := regions.LoadBalancer{
		ClassName: declared.ClassName, Annotations: map[string]string{}, Ports: lists.SortedUnique(declared.Ports),
		SourceRanges: declared.SourceRanges,
	}
	if declared.NodePorts == regions.NodePortsDisabled { // enabled is the same as unset
		out.NodePorts = declared.NodePorts
	}
	if len(out.Ports) == 0 {
		out.Ports = lists.SortedUnique(defaultPorts)
	}
	placeholders := strings.NewReplacer("{pod}", id.Pod(), "{cluster}", id.Cluster)
	for key, value := range declared.Annotations {
		out.Annotations[key] = placeholders.Replace(value)
	}
	return out
}

// Matches reports whether a live Service has the given settings.
func Matches(lb regions.LoadBalancerState, want regions.LoadBalancer) bool {
	have := lb.Settings
	return !lb.Modified && have.ClassName == want.ClassName && maps.Equal(have.Annotations, want.Annotations) &&
		slices.Equal(have.Ports, want.Ports) && slices.Equal(have.SourceRanges, want.SourceRanges) && have.NodePorts == want.NodePorts
}

// StateOf converts a live Service. It returns false unless the Service is the load balancer of one of the deployment's replicas. The
// caller resolves the host names.
func StateOf(cluster, deployment string, service *corev1.Service) (regions.LoadBalancerState, bool) {
	spec := service.Spec
	id, stage, ok := Identify(cluster, service.Labels, service.Annotations, spec.Selector)
	if !ok || service.Labels[DeploymentLabel] != deployment || service.Name != regions.LoadBalancerName(id.Pod()) {
		return regions.LoadBalancerState{}, false
	}
	lb := regions.LoadBalancerState{
		Replica: id, Name: service.Name, UID: string(service.UID), ResourceVersion: service.ResourceVersion,
		Terminating: service.DeletionTimestamp != nil, SelectsPod: stage.SelectsPod, Published: stage.Published,
		Unverified: stage.Unverified, Settings: liveSettings(service),
		Modified: spec.Type != corev1.ServiceTypeLoadBalancer || !spec.PublishNotReadyAddresses ||
			spec.ExternalTrafficPolicy != corev1.ServiceExternalTrafficPolicyCluster,
	}
	for _, ingress := range service.Status.LoadBalancer.Ingress {
		switch {
		case ingress.IP != "":
			lb.IPs = append(lb.IPs, ingress.IP)
		case ingress.Hostname != "":
			lb.Hostnames = append(lb.Hostnames, ingress.Hostname)
		}
	}
	lb.IPs, lb.Hostnames = lists.SortedUnique(lb.IPs), lists.SortedUnique(lb.Hostnames)
	return lb, true
}

func liveSettings(service *corev1.Service) regions.LoadBalancer {
	out := regions.LoadBalancer{
		ClassName: service.Annotations[classAnnotation], Annotations: map[string]string{},
		SourceRanges: service.Spec.LoadBalancerSourceRanges,
	}
	for key := range strings.SplitSeq(service.Annotations[managedAnnotation], ",") {
		if value, found := service.Annotations[key]; found {
			out.Annotations[key] = value
		}
	}
	for _, port := range service.Spec.Ports {
		out.Ports = append(out.Ports, int(port.Port))
	}
	out.Ports = lists.SortedUnique(out.Ports)
	if service.Annotations[nodePortsAnnotation] != "" && !hasNodePorts(service.Spec) {
		out.NodePorts = regions.NodePortsDisabled
	}
	return out
}

func hasNodePorts(spec corev1.ServiceSpec) bool {
	return spec.AllocateLoadBalancerNodePorts == nil || *spec.AllocateLoadBalancerNodePorts ||
		slices.ContainsFunc(spec.Ports, func(p corev1.ServicePort) bool { return p.NodePort != 0 })
}

// Merge returns a copy of a live Service with the fields that quorate manages taken from want. It keeps what controllers have set, such
// as finalizers, node ports and their own annotations, and the class, which is immutable.
func Merge(live, want *corev1.Service) *corev1.Service {
	out := live.DeepCopy()
	managed := liveSettings(live).Annotations
	out.Annotations = maps.Clone(want.Annotations)
	for key, value := range live.Annotations {
		_, wanted := want.Annotations[key]
		if _, removed := managed[key]; !wanted && !removed && key != managedAnnotation && key != unverifiedAnnotation {
			out.Annotations[key] = value
		}
	}
	mergePorts(out, live, want)
	out.Spec.Type, out.Spec.Selector = want.Spec.Type, want.Spec.Selector
	out.Spec.PublishNotReadyAddresses, out.Spec.ExternalTrafficPolicy = want.Spec.PublishNotReadyAddresses, want.Spec.ExternalTrafficPolicy
	out.Spec.LoadBalancerSourceRanges = want.Spec.LoadBalancerSourceRanges
	return out
}

// mergePorts keeps the allocated node ports unless want disables them. Turning the allocation off does not release a port: the same
// update must omit it (kubernetes.io, "Disabling load balancer NodePort allocation").
func mergePorts(out, live, want *corev1.Service) {
	out.Spec.Ports = slices.Clone(want.Spec.Ports)
	if !hasNodePorts(want.Spec) {
		out.Spec.AllocateLoadBalancerNodePorts = new(false)
		return
	}
	if live.Annotations[nodePortsAnnotation] != "" {
		delete(out.Annotations, nodePortsAnnotation)
		out.Spec.AllocateLoadBalancerNodePorts = new(true)
	}
	for i, port := range out.Spec.Ports {
		for _, previous := range live.Spec.Ports {
			if previous.Port == port.Port && previous.Protocol == port.Protocol {
				out.Spec.Ports[i].NodePort = previous.NodePort
			}
		}
	}
}

// IsServing reports whether a Service forwards connections to its pod, as far as the Service shows. lb may be nil.
func IsServing(lb *regions.LoadBalancerState) bool {
	return lb != nil && !lb.Terminating && lb.SelectsPod && len(lb.IPs) > 0
}

// Problem says why a Service does not forward connections, as a predicate such as "is missing". It returns "" if [IsServing].
func Problem(lb *regions.LoadBalancerState) string {
	switch {
	case lb == nil:
		return "is missing"
	case lb.Terminating:
		return "is being deleted"
	case len(lb.IPs) == 0 && lb.ResolveError != "":
		return "has a host name that does not resolve on this machine (" + texts.SafeLine(lb.ResolveError) + ")"
	case len(lb.IPs) == 0 && lb.Warning != "":
		return "has no address (last warning event: " + texts.SafeLine(lb.Warning) + ")"
	case len(lb.IPs) == 0:
		return "has no address"
	case !lb.SelectsPod:
		return "does not select its pod"
	}
	return ""
}

// AreRequired reports whether the topology uses load balancers and the replicas are known to use them already. Otherwise a replica
// without a Service is reached at its pod IP.
func AreRequired(t *regions.Topology, states []regions.ClusterState) bool {
	return t.UsesLoadBalancers() &&
		slices.ContainsFunc(states, func(s regions.ClusterState) bool { return s.Stored.LoadBalancers.IsRequired() })
}
