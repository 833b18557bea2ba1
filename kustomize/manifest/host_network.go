package manifest

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// HostNetworkWarnings returns the problems of CheckHostNetwork for `quorate validate`, each for the first cluster that has it.
func HostNetworkWarnings(t *regions.Topology, built map[string][]map[string]any) regions.Problems {
	var out regions.Problems
	var reported []Finding
	for _, c := range t.OrderedClusters() {
		for _, f := range CheckHostNetwork(t, c, built[c.Name]) {
			if slices.ContainsFunc(reported, f.IsSameProblem) {
				continue
			}
			reported = append(reported, f)
			out = append(out, regions.Problem{
				Severity: regions.SeverityWarning, Code: f.Code, Path: "spec.network.mode",
				Message: "cluster " + c.Name + ": " + f.String(), Hint: f.Hint,
			})
		}
	}
	return out
}

// CheckHostNetwork returns the problems that a cluster's built objects have in host-network mode, and nil in the other modes.
func CheckHostNetwork(t *regions.Topology, c regions.Cluster, objects []map[string]any) []Finding {
	if !t.UsesHostNetwork() {
		return nil
	}
	var out []Finding
	for _, namespace := range decodeObjects[corev1.Namespace](objects, "Namespace") {
		if level := namespace.Labels[podSecurityEnforceLabel]; namespace.Name == c.Namespace && ForbidsHostNetwork(level) {
			out = append(out, Finding{
				Code: load.CodeHostNetworkPodSecurity, Kind: "Namespace", Name: namespace.Name,
				Message: "the manifests enforce Pod Security level " + level + ", which forbids the host network",
				Hint:    "set label " + podSecurityEnforceLabel + " to privileged in your manifests, or use `network.mode: loadBalancer`",
			})
		}
	}
	for _, pool := range t.Pools(c) {
		if sts := FindObject(objects, "StatefulSet", pool.Name); sts != nil && pool.Replicas > 0 {
			w := NewWorkload(t, c, sts, objects)
			out = slices.Concat(out, w.checkHostNetworkFields(), w.checkHostPorts(), w.checkHostnameUse(), w.checkIgnoredPolicies())
		}
	}
	return out
}

const podSecurityEnforceLabel = "pod-security.kubernetes.io/enforce"

// ForbidsHostNetwork reports whether a Pod Security level rejects pods in the host network (kubernetes.io, "Pod Security Standards").
func ForbidsHostNetwork(level string) bool { return level == "baseline" || level == "restricted" }

func (w *Workload) checkHostNetworkFields() []Finding {
	const hint = "remove the patch or component that sets this field, or change network.mode"
	var out []Finding
	switch pod := w.pods.Spec; {
	case !pod.HostNetwork:
		out = append(out, w.newFinding(load.CodeHostNetworkOverridden, "hostNetwork", hint,
			"hostNetwork is disabled, so other clusters could not reach the replicas"))
	case cmp.Or(pod.DNSPolicy, corev1.DNSClusterFirst) == corev1.DNSClusterFirst:
		out = append(out, w.newFinding(load.CodeHostNetworkOverridden, "dnsPolicy", hint,
			"with dnsPolicy ClusterFirst, pods in the host network use the node's resolver instead of the cluster DNS"))
	}
	if w.topology.Spec.PodSecurity != "" {
		out = append(out, w.newFinding(load.CodeHostNetworkNotRestricted, "", "keep podSecurity for its other settings, and allow "+
			"the host network in the namespace: with Pod Security level privileged or, on OpenShift, the SCC hostnetwork-v2",
			"`podSecurity: %s` makes the pods run as a non-root user, but they do not meet the restricted level in the host network",
			w.topology.Spec.PodSecurity))
	}
	return out
}

// checkForbiddenWithHostNetwork reports what the API server rejects in a pod with hostNetwork (Kubernetes, pkg/apis/core/validation). It
// applies in every network mode, because a user's manifests may set that field.
func (w *Workload) checkForbiddenWithHostNetwork() []Finding {
	pod := w.pods.Spec
	if !pod.HostNetwork {
		return nil
	}
	var out []Finding
	forbid := func(setting, hint string) {
		out = append(out, w.newFinding(load.CodeHostNetworkForbidden, setting, hint,
			"Kubernetes rejects %s in the host network", setting))
	}
	for _, sysctl := range cmp.Or(pod.SecurityContext, &corev1.PodSecurityContext{}).Sysctls {
		if strings.HasPrefix(sysctl.Name, "net.") || strings.HasPrefix(sysctl.Name, "net/") {
			forbid("sysctl "+sysctl.Name, "remove it from securityContext.sysctls, and set it on the nodes")
		}
	}
	if pod.HostUsers != nil && !*pod.HostUsers {
		forbid("`hostUsers: false`", "remove that field")
	}
	if pod.HostnameOverride != nil {
		forbid("hostnameOverride", "remove that field")
	}
	return append(out, w.checkPortMappings()...)
}

func (w *Workload) checkPortMappings() []Finding {
	var out []Finding
	owners := map[string]string{}
	sidecars := lists.Filter(w.pods.Spec.InitContainers, func(c corev1.Container) bool { return c.RestartPolicy != nil })
	for i, c := range slices.Concat(w.pods.Spec.Containers, sidecars) {
		for _, p := range c.Ports {
			port := fmt.Sprintf("%d/%s", p.ContainerPort, cmp.Or(p.Protocol, corev1.ProtocolTCP))
			add := func(hint, problem string) {
				f := w.newFinding(load.CodeHostNetworkForbidden, c.Name+" "+port, hint, "port %s of container %s %s, which is not "+
					"possible in the host network", port, c.Name, problem)
				f.Advisory = i >= len(w.pods.Spec.Containers) // the API server accepts it in a sidecar
				out = append(out, f)
			}
			if p.HostPort != 0 && p.HostPort != p.ContainerPort {
				add("remove hostPort", fmt.Sprint("is mapped to hostPort ", p.HostPort))
			} else if owner := owners[port+p.HostIP]; owner != "" && owner != c.Name { // CheckSchema covers a single container
				add("declare the port only in the container that listens on it", "is also declared by container "+owner)
			}
			owners[port+p.HostIP] = c.Name
		}
	}
	return out
}

// HostPorts returns the ports that a pod in the host network reserves on its node, such as 2379/TCP, sorted.
func (w *Workload) HostPorts() []string {
	sidecars := lists.Filter(w.pods.Spec.InitContainers, func(c corev1.Container) bool { return c.RestartPolicy != nil })
	return lists.SortedUnique(lists.FlatMap(slices.Concat(sidecars, w.pods.Spec.Containers), func(c corev1.Container) []string {
		return lists.Map(c.Ports, func(p corev1.ContainerPort) string {
			return fmt.Sprintf("%d/%s", p.ContainerPort, cmp.Or(p.Protocol, corev1.ProtocolTCP))
		})
	}))
}

func (w *Workload) checkHostPorts() []Finding {
	ports := w.HostPorts()
	if len(ports) == 0 {
		return []Finding{w.newFinding(load.CodeHostPortsUndeclared, "", "list every port that the containers listen on under \"ports\"",
			"no container declares a port, so neither quorate nor the scheduler can prevent port conflicts on a node")}
	}
	// kubernetes.io, "Ports and Protocols", and the default health and metrics ports of both programs.
	reserved := map[string]string{
		"10248/TCP": "the kubelet", "10250/TCP": "the kubelet", "10249/TCP": "kube-proxy", "10256/TCP": "kube-proxy",
	}
	var out []Finding
	for _, port := range lists.Filter(ports, func(port string) bool { return reserved[port] != "" }) {
		out = append(out, w.newFinding(load.CodeHostPortConflict, port, "configure the container to use another port",
			"port %s is used by %s on every node", port, reserved[port]))
	}
	return out
}

// hostnamePattern matches a reference to $HOSTNAME, and the hostname command in a command substitution.
var hostnamePattern = regexp.MustCompile(`\$[{(]?HOSTNAME\b|(\$\(|` + "`" + `)\s*hostname\b`)

// checkHostnameUse is a heuristic: it cannot see a program that reads the host name itself.
func (w *Workload) checkHostnameUse() []Finding {
	setsVariable := slices.ContainsFunc(w.database.Env, func(e corev1.EnvVar) bool { return e.Name == "HOSTNAME" })
	for _, text := range w.settingTexts() {
		for _, use := range hostnamePattern.FindAllStringSubmatch(text.raw, -1) {
			if isCommand := use[1] != ""; isCommand || !setsVariable {
				return []Finding{w.newFinding(load.CodeHostNetworkHostname, objectName(w.statefulSet), "read the pod's name from a "+
					"variable with fieldRef metadata.name instead", "%s uses the host name, which is the node's name in the host network. "+
					"A member name or ID that is derived from it would change", text.source)}
			}
		}
	}
	return nil
}

func (w *Workload) checkIgnoredPolicies() []Finding {
	var out []Finding
	for _, policy := range decodeObjects[networkingv1.NetworkPolicy](w.objects, "NetworkPolicy") {
		if schedulingRulesOf(w.statefulSet).selectsOwnPods(&policy.Spec.PodSelector) {
			out = append(out, Finding{
				Code: load.CodeHostNetworkPolicy, Kind: "NetworkPolicy", Name: policy.Name, Subject: policy.Name,
				Message: texts.SafeLine("it selects the pods of StatefulSet " + objectName(w.statefulSet) + ", but most CNI plugins do " +
					"not apply policies to pods in the host network"),
				Hint: "restrict access with the nodes' firewall rules and TLS. Policies that admit the replicas must list the node CIDRs",
			})
		}
	}
	return out
}
