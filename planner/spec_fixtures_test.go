package planner_test

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// mustParseTopology builds a valid topology from a layout of regions and clusters, such as
//
//	us: use1*3 use2*3; eu: euw1=broker:3,controller:1
//
// Every cluster has zones a, b and c. extra holds additional lines of the spec.
func mustParseTopology(f testingT, profile, layout string, extra ...string) *regions.Topology {
	f.Helper()
	var y strings.Builder
	fmt.Fprintf(&y, "apiVersion: quorate.dev/v1alpha1\nkind: Topology\nmetadata: {name: bank}\nspec:\n  profile: %s\n", profile)
	switch profile {
	case "cockroachdb":
		y.WriteString("  image: cockroachdb/cockroach:v25.4.1\n  storage: {size: 1Gi, className: fast}\n" +
			"  resources: {requests: {cpu: \"1\", memory: 1Gi}}\n  tls: {mode: disabled}\n")
	case "etcd":
		y.WriteString("  image: example.com/etcd:v3.6.16\n  storage: {size: 4Gi, className: fast}\n" +
			"  resources: {requests: {cpu: \"1\", memory: 1Gi}}\n  tls: {mode: disabled}\n  dataChecks: disabled\n")
		if !strings.Contains(strings.Join(extra, "\n"), "membership:") {
			y.WriteString("  membership: static\n")
		}
	default:
		y.WriteString("  base: ./base\n")
	}
	y.WriteString("  dns: {zone: bank.example.com}\n")
	if !strings.Contains(strings.Join(extra, "\n"), "rollout:") {
		y.WriteString("  rollout: {canary: {replicas: 1, soak: 5m}, soak: 30s}\n")
	}
	for _, line := range extra {
		y.WriteString("  " + line + "\n")
	}
	y.WriteString("  regions:\n")
	for region := range strings.SplitSeq(layout, ";") {
		name, clusters, _ := strings.Cut(region, ":")
		fmt.Fprintf(&y, "    - name: %s\n      clusters:\n", strings.TrimSpace(name))
		for c := range strings.FieldsSeq(clusters) {
			y.WriteString("        - " + clusterYAML(c) + "\n")
		}
	}
	t, problems := load.Parse([]byte(y.String()), "topology.yaml")
	if errs := problems.Errors(); len(errs) > 0 {
		f.Fatalf("topology %q is invalid: %v\n%s", layout, errs, y.String())
	}
	return t
}

func clusterYAML(text string) string {
	if name, pools, ok := strings.Cut(text, "="); ok {
		return fmt.Sprintf("{name: %s, pools: {%s}, zones: [%s-a, %s-b, %s-c]}", name,
			strings.NewReplacer(":", ": ", ",", ", ").Replace(pools), name, name, name)
	}
	name, replicas, _ := strings.Cut(text, "*")
	return fmt.Sprintf("{name: %s, replicas: %s, zones: [%s-a, %s-b, %s-c]}", name, replicas, name, name, name)
}

func (w *fakeDeployment) desiredObjects() map[string][]map[string]any {
	out := map[string][]map[string]any{}
	for _, c := range w.topology.OrderedClusters() {
		out[c.Name] = w.overlayObjects(c)
	}
	return out
}

func (w *fakeDeployment) overlayObjects(c regions.Cluster) []map[string]any {
	objects := []map[string]any{
		newObject("v1", "Namespace", "", c.Namespace, nil),
		newObject("v1", "Service", c.Namespace, "bank", map[string]any{"clusterIP": "None"}),
		newObject("policy/v1", "PodDisruptionBudget", c.Namespace, "bank", map[string]any{"maxUnavailable": int64(1)}),
	}
	objects = append(objects, w.dnsServerObjects(c)...)
	for _, name := range w.configMaps {
		objects = append(objects, newObject("v1", "ConfigMap", c.Namespace, name, nil))
	}
	for _, p := range w.topology.Pools(c) {
		spec := map[string]any{"replicas": int64(p.Replicas), "serviceName": "bank", "template": w.podTemplate(w.image)}
		if w.profile.HasBuiltinManifests() {
			spec["podManagementPolicy"] = "Parallel"
		}
		objects = append(objects, newObject("apps/v1", "StatefulSet", c.Namespace, p.Name, spec))
	}
	return objects
}

func newObject(version, kind, namespace, name string, spec map[string]any) map[string]any {
	metadata := map[string]any{"name": name}
	if namespace != "" {
		metadata["namespace"] = namespace
	}
	out := map[string]any{"apiVersion": version, "kind": kind, "metadata": metadata}
	if spec != nil {
		out["spec"] = spec
	}
	return out
}

// podTemplate returns the pod template for an image, including the static member list if there is one.
func (w *fakeDeployment) podTemplate(image string) map[string]any {
	return podTemplateWithMembers(image, w.memberListFlag())
}

func podTemplateWithMembers(image, list string) map[string]any {
	out := podTemplateForImage(image)
	if list != "" {
		containers := out["spec"].(map[string]any)["containers"].([]any)
		containers[0].(map[string]any)["command"] = []any{"db", list}
	}
	return out
}

// memberListFlag returns the argument that lists all members, or "" if membership is not static.
func (w *fakeDeployment) memberListFlag() string {
	if !w.topology.HasStaticMembership() {
		return ""
	}
	var members []string
	for _, r := range w.topology.Replicas() {
		members = append(members, r.ID.String())
	}
	slices.Sort(members)
	return w.profile.Members.InitialListFlag + strings.Join(members, ",")
}

func podTemplateForImage(image string) map[string]any {
	return map[string]any{
		"metadata": map[string]any{"labels": map[string]any{"app.kubernetes.io/name": "bank"}},
		"spec":     map[string]any{"containers": []any{map[string]any{"name": "db", "image": "registry.example.com/db:" + image}}},
	}
}
