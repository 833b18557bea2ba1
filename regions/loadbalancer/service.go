// Package loadbalancer defines the Service of type LoadBalancer that exposes one replica, and the addresses that the replica's DNS name
// resolves to. The planner, the engine and the DNS server share these rules. Start with [Service] and [Addresses].
package loadbalancer

import (
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/regions"
)

// The labels and annotations of a Service. It has no app.kubernetes.io/instance label, because Argo CD can use that label to claim and
// prune objects.
const (
	// DeploymentLabel has the deployment's name, and PodLabel the name of the replica's pod.
	DeploymentLabel = "quorate.dev/load-balancer-of"
	PodLabel        = "quorate.dev/load-balancer-pod"
	// DNSTargetAnnotation is where the replica's DNS name points: TargetPod or TargetLoadBalancer.
	DNSTargetAnnotation = "quorate.dev/dns-target"
	TargetPod           = "pod"
	TargetLoadBalancer  = "loadBalancer"
	// PendingLabel is the selector of a Service whose address has not been accepted. No replica has this label.
	PendingLabel = "quorate.dev/load-balancer-pending"

	podNameLabel = "statefulset.kubernetes.io/pod-name"

	unverifiedAnnotation = "quorate.dev/dns-target-unverified"
	// managedAnnotation lists the annotations that came from the topology, so that they can be removed again. classAnnotation has the
	// requested class, because a webhook may set spec.loadBalancerClass if the topology does not.
	managedAnnotation = "quorate.dev/managed-annotations"
	classAnnotation   = "quorate.dev/load-balancer-class"
	// nodePortsAnnotation is set if the topology disabled the node ports. Otherwise allocateLoadBalancerNodePorts is left to other clients.
	nodePortsAnnotation = "quorate.dev/node-ports"
)

// Selector returns the label selector for all Services of a deployment.
func Selector(deployment string) string { return DeploymentLabel + "=" + deployment }

// Stage is the progress of a Service, as in regions.LoadBalancerState.
type Stage struct{ SelectsPod, Published, Unverified bool }

// Service returns the replica's Service. It exposes defaultPorts unless the topology lists ports.
func Service(t *regions.Topology, id regions.ReplicaID, defaultPorts []int, stage Stage) map[string]any {
	return ServiceWithSettings(t, id, Settings(t, id, defaultPorts), stage)
}

// ServiceWithSettings returns the replica's Service for the result of [Settings], or for the settings of its live Service.
func ServiceWithSettings(t *regions.Topology, id regions.ReplicaID, settings regions.LoadBalancer, stage Stage) map[string]any {
	cluster, _ := t.ClusterByName(id.Cluster)
	annotations := map[string]any{DNSTargetAnnotation: TargetPod}
	if stage.Published {
		annotations[DNSTargetAnnotation] = TargetLoadBalancer
	}
	if stage.Unverified {
		annotations[unverifiedAnnotation] = "true"
	}
	if settings.ClassName != "" {
		annotations[classAnnotation] = settings.ClassName
	}
	if settings.NodePorts == regions.NodePortsDisabled {
		annotations[nodePortsAnnotation] = settings.NodePorts
	}
	for key, value := range settings.Annotations {
		annotations[key] = value
	}
	if len(settings.Annotations) > 0 {
		annotations[managedAnnotation] = strings.Join(slices.Sorted(maps.Keys(settings.Annotations)), ",")
	}
	return map[string]any{
		"apiVersion": "v1", "kind": "Service",
		"metadata": map[string]any{
			"name": regions.LoadBalancerName(id.Pod()), "namespace": cluster.Namespace, "annotations": annotations,
			"labels": map[string]any{DeploymentLabel: t.Metadata.Name, PodLabel: id.Pod(), "app.kubernetes.io/managed-by": "quorate"},
		},
		"spec": serviceSpec(settings, id.Pod(), stage),
	}
}

func serviceSpec(settings regions.LoadBalancer, pod string, stage Stage) map[string]any {
	selector := PendingLabel
	if stage.SelectsPod {
		selector = podNameLabel
	}
	var ports, sources []any
	for _, port := range slices.Sorted(slices.Values(settings.Ports)) {
		ports = append(ports, map[string]any{
			"name": "tcp-" + strconv.Itoa(port), "protocol": "TCP", "port": int64(port), "targetPort": int64(port),
		})
	}
	spec := map[string]any{
		"type": "LoadBalancer", "selector": map[string]any{selector: pod}, "ports": ports,
		// Replicas must reach each other before they are ready.
		"publishNotReadyAddresses": true,
		// Every node forwards to the pod, so a rescheduled pod needs no new target registration.
		"externalTrafficPolicy": "Cluster",
	}
	if settings.ClassName != "" {
		spec["loadBalancerClass"] = settings.ClassName
	}
	if settings.NodePorts == regions.NodePortsDisabled {
		spec["allocateLoadBalancerNodePorts"] = false
	}
	for _, cidr := range settings.SourceRanges {
		sources = append(sources, cidr)
	}
	if len(sources) > 0 {
		spec["loadBalancerSourceRanges"] = sources
	}
	return spec
}

// Identify returns the replica that a live Service exposes and its stage, or false if the labels name no replica.
func Identify(cluster string, labels, annotations, selector map[string]string) (regions.ReplicaID, Stage, bool) {
	pod := labels[PodLabel]
	id, err := regions.ParseReplicaID(cluster + "/" + pod)
	if err != nil || id.Pod() != pod {
		return regions.ReplicaID{}, Stage{}, false
	}
	return id, Stage{
		SelectsPod: len(selector) == 1 && selector[podNameLabel] == pod, Published: annotations[DNSTargetAnnotation] == TargetLoadBalancer,
		Unverified: annotations[unverifiedAnnotation] != "",
	}, true
}
