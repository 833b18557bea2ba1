package kustomize_test

import (
	"testing"

	"quorate.dev/quorate/regions"
)

// The built objects must match docs/reference/name-server.md, field by field.
func TestDNSServerIsHardened(t *testing.T) {
	top := mustParseTopology(t, "inside")
	top.InClusterDNSServer().PriorityClassName = "databases"
	objects := buildDNSServerObjects(t, top, "osl1")
	deployment := valueAt(objects["Deployment"], "spec")
	pod := valueAt(deployment, "template", "spec")
	selector := valueAt(deployment, "selector", "matchLabels")
	for field, wanted := range map[string]any{
		"priorityClassName": "databases", "automountServiceAccountToken": false, "enableServiceLinks": false,
		"hostNetwork": nil, "hostPID": nil, "hostIPC": nil, "initContainers": nil,
	} {
		assertEqual(t, field, valueAt(pod, field), wanted)
	}
	assertEqual(t, "non-root", valueAt(pod, "securityContext", "runAsNonRoot"), true)
	assertEqual(t, "seccomp", valueAt(pod, "securityContext", "seccompProfile", "type"), "RuntimeDefault")
	for _, c := range valueAt(pod, "containers").([]any) {
		name, context := valueAt(c, "name").(string), valueAt(c, "securityContext")
		assertEqual(t, name+" privileged", valueAt(context, "privileged"), false)
		assertEqual(t, name+" escalates", valueAt(context, "allowPrivilegeEscalation"), false)
		assertEqual(t, name+" root file system", valueAt(context, "readOnlyRootFilesystem"), true)
		assertEqual(t, name+" dropped", valueAt(context, "capabilities", "drop"), []any{"ALL"})
		added := map[string]any{"quorate": nil, "coredns": []any{"NET_BIND_SERVICE"}}[name]
		assertEqual(t, name+" added", valueAt(context, "capabilities", "add"), added)
		for _, of := range [][2]string{{"requests", "cpu"}, {"requests", "memory"}, {"limits", "memory"}} {
			if valueAt(c, "resources", of[0], of[1]) == nil {
				t.Errorf("%s: no %s of %s", name, of[0], of[1])
			}
		}
		for _, probe := range []string{"readinessProbe", "livenessProbe"} {
			if valueAt(c, probe, "httpGet", "port") == nil {
				t.Errorf("%s: no %s", name, probe)
			}
		}
	}
	affinity := valueAt(pod, "affinity", "podAntiAffinity", "preferredDuringSchedulingIgnoredDuringExecution").([]any)[0]
	assertEqual(t, "spread by node", valueAt(affinity, "podAffinityTerm", "topologyKey"), "kubernetes.io/hostname")
	assertEqual(t, "spread by node: selector", valueAt(affinity, "podAffinityTerm", "labelSelector", "matchLabels"), selector)
	spread := valueAt(pod, "topologySpreadConstraints").([]any)[0]
	assertEqual(t, "spread by zone", valueAt(spread, "topologyKey"), "topology.kubernetes.io/zone")
	assertEqual(t, "spread by zone: selector", valueAt(spread, "labelSelector", "matchLabels"), selector)
	assertEqual(t, "budget", valueAt(objects["PodDisruptionBudget"], "spec", "maxUnavailable"), int64(1))
	if pod := valueAt(buildDNSServerObjects(t, mustParseTopology(t, "inside"), "osl1")["Deployment"], "spec", "template",
		"spec"); valueAt(pod,
		"priorityClassName") != nil {
		t.Error("default PriorityClass")
	}
}

// Ingress is limited to queries and metrics from the cluster's pods, and egress to DNS and API servers.
func TestDNSServerNetworkPolicyRules(t *testing.T) {
	port := func(protocol string, port int64) any { return map[string]any{"protocol": protocol, "port": port} }
	block := func(cidr string) any { return map[string]any{"ipBlock": map[string]any{"cidr": cidr}} }
	top := mustParseTopology(t, "inside")
	objects := buildDNSServerObjects(t, top, "osl1")
	policy := valueAt(objects["NetworkPolicy"], "spec")
	assertEqual(t, "whose", valueAt(policy, "podSelector"), valueAt(objects["Deployment"], "spec", "selector"))
	assertEqual(t, "types", valueAt(policy, "policyTypes"), []any{"Ingress", "Egress"})
	ingress := valueAt(policy, "ingress").([]any)
	assertEqual(t, "ingress rules", len(ingress), 1)
	assertEqual(t, "from", valueAt(ingress[0], "from"), []any{
		map[string]any{"namespaceSelector": map[string]any{}}, block("10.2.0.0/16"), block("fd00:2::/48"),
	})
	assertEqual(t, "ingress ports", valueAt(ingress[0], "ports"), []any{port("UDP", 1053), port("TCP", 1053), port("TCP", 1055)})
	egress := valueAt(policy, "egress").([]any)
	assertEqual(t, "DNS", valueAt(egress[0], "ports").([]any)[:2], []any{port("UDP", 53), port("TCP", 53)})
	assertEqual(t, "API servers", valueAt(egress[1], "ports"), []any{map[string]any{"protocol": "TCP"}})
	for i := range top.Spec.Regions {
		top.Spec.Regions[i].Clusters[0].APIServer = map[int]string{0: "https://10.0.1.10:16443", 1: "https://api.osl1.example.com"}[i]
	}
	egress = valueAt(buildDNSServerObjects(t, top, "osl1")["NetworkPolicy"], "spec", "egress").([]any)
	assertEqual(t, "API servers, all known", valueAt(egress[1], "ports"), []any{port("TCP", 443), port("TCP", 6443), port("TCP", 16443)})
	for _, c := range []regions.Cluster{top.Spec.Regions[0].Clusters[0]} {
		for _, container := range valueAt(buildDNSServerObjects(t, top, c.Name)["Deployment"], "spec", "template", "spec",
			"containers").([]any) {
			for _, p := range valueAt(container, "ports").([]any) {
				if n := valueAt(p, "containerPort"); valueAt(p, "name") == "health" && n != int64(1055) ||
					valueAt(p, "name") == "dns" && n != int64(1053) {
					t.Errorf("port %v is not in the policy", p)
				}
			}
		}
	}
}
