package load

import "quorate.dev/quorate/regions"

// The codes of problems that built manifests have in host-network mode. They are warnings offline. A plan that would start pods with
// one of the first three is refused with the same code.
const (
	CodeHostNetworkOverridden  = "host-network-overridden"
	CodeHostNetworkPodSecurity = "host-network-pod-security"
	CodeHostPortConflict       = "host-port-conflict"

	CodeHostPortsUndeclared      = "host-ports-undeclared"
	CodeHostNetworkHostname      = "host-network-hostname"
	CodeHostNetworkPolicy        = "host-network-policy"
	CodeHostNetworkNotRestricted = "host-network-not-restricted"
)

func hostNetworkCodeDocs() []CodeDoc {
	return []CodeDoc{
		{
			CodeHostNetworkOverridden, regions.SeverityWarning,
			"a patch or component disables hostNetwork, or sets a dnsPolicy that does not work " +
				"with it, although network.mode is hostNetwork",
		},
		{
			CodeHostNetworkPodSecurity, regions.SeverityWarning,
			"the Namespace in the manifests enforces a Pod Security level that forbids the " +
				"host network",
		},
		{CodeHostPortConflict, regions.SeverityWarning, "a replica in the host network would use a port of the kubelet or kube-proxy"},
		{
			CodeHostPortsUndeclared, regions.SeverityWarning,
			"a StatefulSet in the host network declares no container ports, so port conflicts " +
				"cannot be prevented",
		},
		{
			CodeHostNetworkHostname, regions.SeverityWarning,
			"the manifests use the pod's host name, which is the node's name in the host network",
		},
		{
			CodeHostNetworkPolicy, regions.SeverityWarning,
			"a NetworkPolicy selects replicas in the host network, where most CNI plugins ignore it",
		},
		{
			CodeHostNetworkNotRestricted, regions.SeverityWarning,
			"podSecurity is set, but pods in the host network meet only the Pod Security " +
				"level privileged",
		},
	}
}
