package kube

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	schedule "k8s.io/component-helpers/scheduling/corev1"
	"k8s.io/component-helpers/scheduling/corev1/nodeaffinity"
	"k8s.io/klog/v2"

	"quorate.dev/quorate/regions"
)

// ReadHostNetwork reads the nodes, the host ports in use and the namespace's Pod Security level, for the StatefulSets among objects.
// A failure to list the pods of all namespaces is part of the result, because it must not make a large cluster look unreachable.
func (c objectComparer) ReadHostNetwork(ctx context.Context, scope Scope, objects []map[string]any) (*regions.HostNetworkState, error) {
	var state regions.HostNetworkState
	var nodes corev1.NodeList
	var pods []corev1.Pod
	var forbidden string
	var admitted map[string]corev1.PodSpec
	core := c.clientset.CoreV1()
	err := runConcurrently(
		func() error {
			return listIfPermitted(ctx, c.connection, resourceNameNodes, &forbidden, &nodes, core.Nodes().List)
		},
		func() error {
			if list, err := listObjects(ctx, c.connection, "pods", core.Pods, metav1.NamespaceAll); err == nil {
				pods = list.Items
			} else {
				state.PodsError = apiErrorMessage(err)
			}
			return nil
		},
		func() error {
			namespace, err := helperPodClient{c.connection}.getNamespaceIfExists(ctx, scope.Namespace)
			if namespace != nil {
				state.PodSecurityLevel = namespace.Labels[podSecurityEnforceLabel]
			}
			return err
		},
		func() error {
			if !scope.ReadOnly {
				admitted = c.AdmittedPodSpecs(ctx, scope, objects)
			}
			return nil
		},
	)
	if err != nil {
		return nil, err
	}
	specs := desiredPodSpecs(nil, Scope{Desired: func() []map[string]any { return objects }})
	for name, spec := range admitted {
		specs[name] = &spec
	}
	state.Nodes, state.NodesForbidden = toHostNodes(scope, nodes.Items, pods, specs), forbidden != ""
	return &state, nil
}

func toHostNodes(scope Scope, nodes []corev1.Node, pods []corev1.Pod, specs map[string]*corev1.PodSpec) []regions.HostNode {
	ports := hostPortsByNode(scope, pods)
	var out []regions.HostNode
	for i := range nodes {
		node := &nodes[i]
		host := regions.HostNode{Name: node.Name, Addresses: toNodeAddresses(node), HostPorts: ports[node.Name]}
		for _, role := range []string{"control-plane", "master", "etcd"} {
			_, hasRole := node.Labels["node-role.kubernetes.io/"+role]
			host.ControlPlane = host.ControlPlane || hasRole
		}
		for _, pool := range scope.Pools {
			if spec := specs[pool]; spec != nil && isNodeEligible(node, spec) {
				host.Pools = append(host.Pools, pool)
			}
		}
		out = append(out, host)
	}
	slices.SortFunc(out, func(a, b regions.HostNode) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// isNodeEligible ignores that a node is cordoned or not ready, because it may accept pods again at any time.
func isNodeEligible(node *corev1.Node, spec *corev1.PodSpec) bool {
	matches, err := nodeaffinity.NewRequiredNodeAffinity(spec.NodeSelector, spec.Affinity).Match(node)
	_, repelled := schedule.FindMatchingUntoleratedTaint(klog.Logger{}, node.Spec.Taints, spec.Tolerations, isBlockingTaint, true)
	return err == nil && matches && !repelled
}

// hostPortsByNode omits the deployment's replicas and probe pods. The API server sets hostPort for every declared port of a pod in the
// host network.
func hostPortsByNode(scope Scope, pods []corev1.Pod) map[string]map[string]string {
	out := map[string]map[string]string{}
	for i := range pods {
		pod := &pods[i]
		_, isReplica := podReplicaID(pod, scope.Pools)
		isOwn := isReplica && pod.Namespace == scope.Namespace || pod.Labels[probeLabel] == scope.Deployment
		if isOwn || pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed {
			continue
		}
		for _, container := range slices.Concat(pod.Spec.InitContainers, pod.Spec.Containers) {
			for _, port := range container.Ports {
				if port.HostPort == 0 {
					continue
				}
				if out[pod.Spec.NodeName] == nil {
					out[pod.Spec.NodeName] = map[string]string{}
				}
				key := fmt.Sprintf("%d/%s", port.HostPort, cmp.Or(port.Protocol, corev1.ProtocolTCP))
				out[pod.Spec.NodeName][key] = pod.Namespace + "/" + pod.Name
			}
		}
	}
	return out
}

func toNodeAddresses(node *corev1.Node) regions.NodeAddresses {
	out := regions.NodeAddresses{KubeletPort: int(node.Status.DaemonEndpoints.KubeletEndpoint.Port)}
	for _, address := range node.Status.Addresses {
		if address.Type == corev1.NodeInternalIP {
			out.InternalIPs = append(out.InternalIPs, address.Address)
		}
		if address.Type == corev1.NodeExternalIP {
			out.ExternalIPs = append(out.ExternalIPs, address.Address)
		}
	}
	return out
}
