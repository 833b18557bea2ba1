package load

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// Strategic merge patches for fields that users look for in a topology, but that belong in a manifest. %s is the field with its value.
const (
	podMetadataPatch = "metadata: {%s}"
	podSpecPatch     = "spec: {%s}"
	containerPatch   = "spec: {containers: [{name: " + containerPlaceholder + ", %s}]}"
)

// containerPlaceholder stands for the container's name. It remains in a hint if the topology does not name the database's container.
const containerPlaceholder = "DATABASE-CONTAINER"

// placementPatches returns the patch of the pod template for each field that places or pulls pods, and for its other common names.
func placementPatches() map[string]string {
	out := map[string]string{}
	for field, aliases := range map[string][]string{
		"imagePullSecrets": {"imagePullSecret", "pullSecrets", "pullSecret"}, "tolerations": {"toleration"},
		"nodeSelector": {"nodeSelectors"}, "priorityClassName": {"priorityClass"}, "affinity": nil,
	} {
		for _, name := range append(aliases, field) {
			out[name] = fmt.Sprintf(podSpecPatch, field+": …")
		}
	}
	out["nodeAffinity"] = fmt.Sprintf(podSpecPatch, "affinity: {nodeAffinity: …}")
	return out
}

// podTemplatePatches returns the patch of the pod template for each other manifest field, and for the names that Helm charts use for it.
func podTemplatePatches() map[string]string {
	out := map[string]string{}
	add := func(parent, field string, aliases ...string) {
		for _, name := range append(aliases, field) {
			out[name] = fmt.Sprintf(parent, field+": …")
		}
	}
	add(podMetadataPatch, "annotations", "podAnnotations")
	add(podMetadataPatch, "labels", "podLabels")
	add(podSpecPatch, "containers", "sidecars", "extraContainers")
	add(podSpecPatch, "initContainers", "extraInitContainers")
	add(podSpecPatch, "securityContext", "podSecurityContext")
	add(podSpecPatch, "volumes", "extraVolumes")
	add(containerPatch, "env", "extraEnv")
	add(containerPatch, "volumeMounts", "extraVolumeMounts")
	for _, field := range []string{
		"dnsConfig", "dnsPolicy", "hostAliases", "hostNetwork", "runtimeClassName", "schedulerName", "serviceAccountName",
		"terminationGracePeriodSeconds", "topologySpreadConstraints",
	} {
		add(podSpecPatch, field)
	}
	for _, field := range []string{"envFrom", "imagePullPolicy", "lifecycle", "livenessProbe", "readinessProbe", "startupProbe"} {
		add(containerPatch, field)
	}
	return out
}

// addPatchHints gives every misplaced field of a manifest the patch that sets it.
func addPatchHints(f *problemCollector, t *regions.Topology) {
	for i, p := range f.items {
		parent := parentPath(p.Path)
		key := strings.TrimPrefix(p.Path[len(parent):], ".")
		// In a map, such as spec.sidecars, a misplaced field is an entry of the wrong type.
		isEntry := p.Code == codeWrongType && placementPatches()[key] != "" && !isDNSPriority(p.Path)
		if p.File == "" && (p.Code == codeUnknownField || isEntry) {
			f.items[i].Hint = cmp.Or(hintWithoutPatch(t, workloadsAt(t, parent), key), patchHint(t, parent, key), p.Hint)
		}
	}
}

// isDNSPriority reports whether a path is the only placement field that the topology has.
func isDNSPriority(path string) bool { return strings.HasSuffix(path, ".inCluster.priorityClassName") }

// hintedWorkloads are the workloads that a part of the topology configures.
type hintedWorkloads struct {
	kind      string
	component string // the label app.kubernetes.io/component; empty for the database as a whole
	container string // empty for a sidecar
}

func workloadsAt(t *regions.Topology, path string) hintedWorkloads {
	isUnder := func(field string) bool { return strings.HasPrefix(path+".", "spec."+field+".") }
	database := cmp.Or(t.Spec.Container, t.ProfileFacts().Container, containerPlaceholder)
	switch {
	case isUnder("endpoints"):
		return hintedWorkloads{"Deployment", regions.ProxyComponent, "proxy"}
	case isUnder("monitor"):
		return hintedWorkloads{"Deployment", schedules.MonitorComponent, "quorate"}
	case isUnder("evictionWebhook"):
		return hintedWorkloads{"Deployment", regions.EvictionWebhookComponent, "quorate"}
	case strings.HasPrefix(path, "spec.dns") && t.InClusterDNSServer() != nil:
		return hintedWorkloads{"Deployment", regions.DNSServerComponent, "quorate"}
	case isUnder("readReplicaResources"):
		return hintedWorkloads{"StatefulSet", "read-replica", database}
	case strings.HasPrefix(path, "spec.sidecars."): // read replicas have none
		return hintedWorkloads{"StatefulSet", "database", ""}
	}
	return hintedWorkloads{kind: "StatefulSet", container: database}
}

func (w hintedWorkloads) target() string {
	if w.component == "" {
		return "kind: " + w.kind
	}
	return "kind: " + w.kind + ", labelSelector: app.kubernetes.io/component=" + w.component
}

// patchHint returns the hint for a key of the mapping at parent, or "" unless the key is a field of a manifest.
func patchHint(t *regions.Topology, parent, key string) string {
	w, guide := workloadsAt(t, parent), "patches-and-components"
	target, patch := w.target(), podTemplatePatches()[key]
	switch {
	case placementPatches()[key] != "":
		if patch, guide = placementPatches()[key], "place-pods-and-pull-images"; w.component == "" {
			target = "kind: StatefulSet|Deployment"
		}
	case key == "resources" && w.kind == "Deployment":
		patch = fmt.Sprintf(containerPatch, "resources: …")
	case (key == "annotations" || key == "labels") && describesOtherObjects(parent):
		return ""
	}
	// Single quotes, so that the value may contain double quotes.
	if patch != "" {
		patch = "'{kind: " + w.kind + ", metadata: {name: ignored}, spec: {template: {" + patch + "}}}'"
	} else if target, patch = jsonPatchFor(w, key); patch == "" {
		return ""
	}
	return fmt.Sprintf("this field belongs to a Kubernetes manifest, not to the topology (see "+
		"`quorate explain guides/customizing#%s`). To set it, add under %s: patches: [{target: {%s}, patch: %s}]",
		guide, patchOwner(parent), target, strings.ReplaceAll(patch, containerPlaceholder, w.container))
}

// hintWithoutPatch returns the hint for a key for which the usual patch would not work, or "".
func hintWithoutPatch(t *regions.Topology, w hintedWorkloads, key string) string {
	switch {
	case w.container == "" && strings.Contains(podTemplatePatches()[key], containerPlaceholder):
		return "a sidecar is an init container of the members. To set this field, add a JSON patch for " +
			"/spec/template/spec/initContainers/INDEX to spec.patches; a strategic merge patch would reorder the init containers"
	case isArgumentsKey(key) && w.kind == "StatefulSet" && w.container != "" && t.ProfileFacts().Configuration != nil:
		return "configure this database with " + parametersPath + ", not with flags"
	}
	return ""
}

// describesOtherObjects reports whether labels and annotations at a path would be those of PVCs, Services or other objects than pods.
func describesOtherObjects(path string) bool {
	return slices.ContainsFunc(strings.Split(path, "."), func(field string) bool {
		return slices.Contains([]string{"storage", "loadBalancer", "networkPolicy", "tls"}, field)
	})
}

func isArgumentsKey(key string) bool { return key == "args" || key == "extraArgs" || key == "flags" }

// jsonPatchFor returns the quoted patch for a key that a strategic merge patch of the pod template cannot set, or "".
func jsonPatchFor(w hintedWorkloads, key string) (target, patch string) {
	const container = "/spec/template/spec/containers/0"
	switch {
	case isArgumentsKey(key) && w.kind == "StatefulSet" && w.component == "":
		// A strategic merge patch would replace the list.
		return w.target(), `"- {op: test, path: ` + container + "/name, value: " + containerPlaceholder + `}\n- {op: add, path: ` +
			container + `/args/-, value: …}"`
	case (key == "service" || key == "serviceType") && (w.component == "" || w.component == regions.ProxyComponent):
		return "kind: Service, name: .*-public", `"- {op: add, path: /spec/type, value: …}"`
	}
	return "", ""
}

// patchOwner names the part of the topology whose patches have the same scope as a path.
func patchOwner(path string) string {
	switch {
	case strings.Contains(path, ".clusters["):
		return "this cluster"
	case strings.HasPrefix(path, "spec.regions["):
		return "each cluster of this region"
	}
	return "spec"
}
