package regions

import (
	"cmp"
	"fmt"
	"strings"
)

// Strategic merge patches for fields that users look for in a topology, but that belong in a manifest. %s is the field with its value.
const (
	inPodMetadata = "metadata: {%s}"
	inPodSpec     = "spec: {%s}"
	inContainer   = "spec: {containers: [{name: " + containerPlaceholder + ", %s}]}"
)

// containerPlaceholder stands for the database container's name until the whole topology is decoded (see fillContainerNameInHints).
const containerPlaceholder = "DATABASE-CONTAINER"

// podTemplatePatches returns the patch of the pod template for each manifest field, and for the names that Helm charts use for it.
func podTemplatePatches() map[string]string {
	out := map[string]string{}
	add := func(parent, field string, aliases ...string) {
		for _, name := range append(aliases, field) {
			out[name] = fmt.Sprintf(parent, field+": …")
		}
	}
	add(inPodMetadata, "annotations", "podAnnotations")
	add(inPodMetadata, "labels", "podLabels")
	add(inPodSpec, "containers", "sidecars", "extraContainers")
	add(inPodSpec, "initContainers", "extraInitContainers")
	add(inPodSpec, "securityContext", "podSecurityContext")
	add(inPodSpec, "imagePullSecrets", "pullSecrets")
	add(inPodSpec, "volumes", "extraVolumes")
	add(inContainer, "env", "extraEnv")
	add(inContainer, "volumeMounts", "extraVolumeMounts")
	for _, field := range []string{
		"affinity", "dnsConfig", "dnsPolicy", "hostAliases", "hostNetwork", "nodeSelector", "priorityClassName", "runtimeClassName",
		"schedulerName", "serviceAccountName", "terminationGracePeriodSeconds", "tolerations", "topologySpreadConstraints",
	} {
		add(inPodSpec, field)
	}
	for _, field := range []string{"envFrom", "imagePullPolicy", "lifecycle", "livenessProbe", "readinessProbe", "startupProbe"} {
		add(inContainer, field)
	}
	return out
}

// unknownFieldHint suggests the most similar field, or, for a field of a manifest, the patch that sets it.
func unknownFieldHint(key string, fields []string) string {
	const container = "/spec/template/spec/containers/0"
	target, patch := "kind: StatefulSet", podTemplatePatches()[key]
	switch {
	case patch != "":
		patch = "{kind: StatefulSet, metadata: {name: any}, spec: {template: {" + patch + "}}}"
	case key == "args" || key == "extraArgs" || key == "flags": // a strategic merge patch would replace the list
		patch = "- {op: test, path: " + container + "/name, value: " + containerPlaceholder + `}\n- {op: add, path: ` + container +
			"/args/-, value: …}"
	case key == "service" || key == "serviceType":
		target, patch = "kind: Service, name: .*-public", "- {op: add, path: /spec/type, value: …}"
	default:
		return suggest(key, fields)
	}
	return fmt.Sprintf("this field belongs to a Kubernetes manifest, not to the topology. To set it, add a patch under spec or under a "+
		"cluster: patches: [{target: {%s}, patch: \"%s\"}]", target, patch)
}

func nameContainerInHints(f *findings, t *Topology) {
	name := cmp.Or(t.Spec.Container, t.database().Container, containerPlaceholder)
	for i := range f.items {
		f.items[i].Hint = strings.ReplaceAll(f.items[i].Hint, containerPlaceholder, name)
	}
}
