package planner

import (
	"encoding/json"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

// LoadBalancerSettings returns the settings of a replica's load balancer Service. objects are the overlay of its cluster, from which the
// default ports come: the profile's port, and the TCP ports of the replica's containers and of its headless Service.
func LoadBalancerSettings(t *regions.Topology, p profiles.Profile, objects []map[string]any, id regions.ReplicaID) regions.LoadBalancer {
	find := func(kind, name string) map[string]any {
		at := slices.IndexFunc(objects, func(o map[string]any) bool { return RefOf(o).IsBuiltinKind(kind) && RefOf(o).Name == name })
		if at < 0 {
			return nil
		}
		return objects[at]
	}
	sts := find("StatefulSet", id.Pool)
	ports := slices.Concat([]int{p.SeedPort}, containerTCPPorts(podTemplate(sts)),
		targetTCPPorts(find("Service", fieldText(sts, "spec.serviceName")), podTemplate(sts)))
	return loadbalancer.Settings(t, id, lists.Filter(ports, func(port int) bool { return port > 0 }))
}

func (ps *planState) loadBalancerSettings(id regions.ReplicaID) regions.LoadBalancer {
	return LoadBalancerSettings(ps.Topology, ps.Profile, ps.Desired[id.Cluster], id)
}

// decodeLeniently leaves invalid fields unset. The manifest checks and the API server report them.
func decodeLeniently[T any](value any) (out T) {
	_ = json.Unmarshal([]byte(compactJSON(value)), &out)
	return out
}

func isTCP(protocol corev1.Protocol) bool { return protocol == "" || protocol == corev1.ProtocolTCP }

func containerTCPPorts(template map[string]any) (out []int) {
	for _, container := range decodeLeniently[[]struct{ Ports []corev1.ContainerPort }](specOf(template)["containers"]) {
		for _, port := range container.Ports {
			if isTCP(port.Protocol) {
				out = append(out, int(port.ContainerPort))
			}
		}
	}
	return out
}

// targetTCPPorts resolves named target ports only in native sidecars, because containerTCPPorts has the others.
func targetTCPPorts(service, template map[string]any) (out []int) {
	sidecars := decodeLeniently[[]struct{ Ports []corev1.ContainerPort }](specOf(template)["initContainers"])
	for _, port := range decodeLeniently[[]corev1.ServicePort](specOf(service)["ports"]) {
		switch {
		case !isTCP(port.Protocol):
		case port.TargetPort.StrVal != "":
			for _, sidecar := range sidecars {
				named := lists.Filter(sidecar.Ports, func(p corev1.ContainerPort) bool { return p.Name == port.TargetPort.StrVal })
				out = append(out, lists.Map(named, func(p corev1.ContainerPort) int { return int(p.ContainerPort) })...)
			}
		case port.TargetPort.IntVal != 0:
			out = append(out, int(port.TargetPort.IntVal))
		default:
			out = append(out, int(port.Port))
		}
	}
	return out
}

func diffLoadBalancerSettings(lb regions.LoadBalancerState, want regions.LoadBalancer) []FieldChange {
	fields := func(settings regions.LoadBalancer) map[string]any {
		return map[string]any{
			"metadata": map[string]any{"annotations": decodeLeniently[map[string]any](settings.Annotations)},
			"spec": map[string]any{
				"ports": compactJSON(settings.Ports), "loadBalancerSourceRanges": joinOrAny(settings.SourceRanges),
				"allocateLoadBalancerNodePorts": settings.NodePorts != regions.NodePortsDisabled,
			},
		}
	}
	out := diffObjects(fields(lb.Settings), fields(want))
	if lb.Modified {
		out = append(out, FieldChange{
			Path: "spec", Before: "modified by another client",
			After: "type LoadBalancer, publishNotReadyAddresses true, externalTrafficPolicy Cluster",
		})
	}
	return out
}

func joinOrAny(ranges []string) string {
	if len(ranges) == 0 {
		return "any"
	}
	return compactJSON(ranges)
}

// LoadBalancerRejection returns why a Service's addresses must not be used, or "". In addition to the topology's rules, it rejects a
// public address while a replica in the cluster accepts connections without TLS. state is the Service's cluster.
func LoadBalancerRejection(t *regions.Topology, state regions.ClusterState, lb regions.LoadBalancerState) string {
	if reason := loadbalancer.Rejection(t, lb); reason != "" || !acceptsPlaintext(t, state) {
		return texts.SafeLine(reason)
	}
	strict := *t
	strict.Spec.TLS.Certificates = regions.CertificatesOptional
	if reason := loadbalancer.Rejection(&strict, lb); reason != "" {
		return texts.SafeLine(reason) + ", and replicas in " + state.Cluster + " still accept connections without TLS"
	}
	return ""
}

// acceptsPlaintext reports whether a pod, or one that a StatefulSet would create now, does not require the topology's certificates.
func acceptsPlaintext(t *regions.Topology, state regions.ClusterState) bool {
	return t.MountsCertificates() && slices.ContainsFunc(state.StatefulSets, func(sts regions.StatefulSetState) bool {
		return slices.ContainsFunc(sts.Revisions, func(r regions.Revision) bool {
			return tlsLevelOf(t, r.Template) != tlsRequired && (r.Name == sts.CurrentRevision ||
				slices.ContainsFunc(state.AllPods(), func(pod regions.PodState) bool { return pod.Revision == r.Name }))
		})
	})
}
