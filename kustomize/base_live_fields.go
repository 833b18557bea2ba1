package kustomize

import (
	"bytes"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
)

// Manifests exported with kubectl get -o yaml have server-populated fields. Another API server rejects them, or mistakes the object for a
// different one.

// stripLiveFields removes server-populated fields from the documents, and rewrites the file only if it had any.
func (r *baseReader) stripLiveFields(file string, docs []*yaml.Node) []*yaml.Node {
	changed := false
	kept := lists.Filter(docs, func(doc *yaml.Node) bool { return len(doc.Content) == 1 && sanitizeObject(doc.Content[0], &changed) })
	if !changed {
		return docs
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	for _, doc := range kept {
		if err := encoder.Encode(doc); err != nil {
			r.reportProblem(file, doc.Line, "cannot write the manifest without server-populated fields: %w", err)
			return docs
		}
	}
	_ = encoder.Close() // writes to memory
	r.tree.files[file] = out.Bytes()
	return kept
}

// sanitizeObject removes server-populated fields from an object or the items of a List. It returns false for an object to drop from the
// base: one that the cluster generates, or a hook that does not run at installation.
func sanitizeObject(object *yaml.Node, changed *bool) bool {
	if items := yamlnode.Follow(object, "items"); items != nil && strings.HasSuffix(yamlString(object, "kind"), "List") {
		before := len(items.Content)
		items.Content = slices.DeleteFunc(items.Content, func(item *yaml.Node) bool {
			return !sanitizeObject(yamlnode.Resolve(item), changed)
		})
		*changed = *changed || len(items.Content) < before
		return true
	}
	if isNonInstallHook(object) {
		*changed = true
		return false
	}
	if !isLiveObject(object) {
		return true
	}
	*changed = true
	if isClusterGenerated(object) {
		return false
	}
	for _, path := range serverPopulatedFields(regions.ObjectRef{APIVersion: yamlString(object, "apiVersion"), Kind: yamlString(object,
		"kind")}) {
		removeYAMLField(object, path...)
	}
	return true
}

// isLiveObject reports whether an object was exported from a cluster. Generators also write some of these fields, but empty.
func isLiveObject(object *yaml.Node) bool {
	metadata := yamlnode.Follow(object, "metadata")
	for _, field := range []string{"uid", "resourceVersion", "managedFields", "creationTimestamp", "ownerReferences"} {
		if n := yamlnode.Follow(metadata, field); n != nil && (len(n.Content) > 0 || n.Value != "" && n.ShortTag() != "!!null") {
			return true
		}
	}
	return yamlnode.Follow(yamlnode.Follow(metadata, "annotations"), annotationLastApplied) != nil
}

const annotationLastApplied = "kubectl.kubernetes.io/last-applied-configuration"

// isClusterGenerated reports whether a built-in controller creates the object, such as a StatefulSet's pod or the root CA ConfigMap.
func isClusterGenerated(object *yaml.Node) bool {
	switch kind := yamlString(object, "kind"); {
	case kind == "Event", kind == "Endpoints", kind == "Secret" && yamlString(object, "type") == "kubernetes.io/service-account-token",
		kind == "ConfigMap" && yamlString(yamlnode.Follow(object, "metadata"), "name") == "kube-root-ca.crt":
		return true
	}
	owners := yamlnode.Follow(yamlnode.Follow(object, "metadata"), "ownerReferences")
	if owners == nil {
		return false
	}
	// Controllers of other API groups may not run in the target clusters.
	builtIn := []string{"v1", "apps/v1", "batch/v1"}
	return slices.ContainsFunc(owners.Content, func(owner *yaml.Node) bool {
		return yamlString(owner, "controller") == "true" && slices.Contains(builtIn, yamlString(owner, "apiVersion"))
	})
}

// serverPopulatedFields returns the fields of a kind that the API server sets or that are specific to one cluster.
func serverPopulatedFields(ref regions.ObjectRef) [][]string {
	fields := [][]string{{"status"}, {"metadata", "annotations", annotationLastApplied}}
	for _, field := range []string{
		"uid", "resourceVersion", "managedFields", "generation", "creationTimestamp", "selfLink", "ownerReferences",
		"deletionTimestamp", "deletionGracePeriodSeconds",
	} {
		fields = append(fields, []string{"metadata", field})
	}
	switch {
	case ref.IsBuiltinKind("Namespace"):
		fields = append(fields, []string{"metadata", "labels", "kubernetes.io/metadata.name"})
	case ref.IsBuiltinKind("Service"):
		fields = append(fields, []string{"spec", "clusterIP"}, []string{"spec", "clusterIPs"}, []string{"spec", "ipFamilies"},
			[]string{"spec", "healthCheckNodePort"}) // nodePort is kept: external load balancers may use it
	case ref.IsBuiltinKind("ServiceAccount"):
		fields = append(fields, []string{"secrets"})
	case ref.IsBuiltinKind("StatefulSet"):
		fields = append(fields, []string{"spec", "updateStrategy", "rollingUpdate", "partition"})
	case ref.IsBuiltinKind("PersistentVolumeClaim"):
		fields = append(fields, []string{"spec", "volumeName"}, []string{"metadata", "annotations", "pv.kubernetes.io/bind-completed"},
			[]string{"metadata", "annotations", "pv.kubernetes.io/bound-by-controller"},
			[]string{"metadata", "annotations", "volume.kubernetes.io/selected-node"})
	case ref.IsBuiltinKind("Job"):
		fields = append(fields, []string{"spec", "selector"})
		for _, label := range []string{"controller-uid", "batch.kubernetes.io/controller-uid", "job-name", "batch.kubernetes.io/job-name"} {
			fields = append(fields, []string{"metadata", "labels", label}, []string{"spec", "template", "metadata", "labels", label})
		}
	}
	return fields
}

// removeYAMLField removes the field at a path, descending into every list element. It keeps clusterIP: None, which users set.
func removeYAMLField(node *yaml.Node, path ...string) {
	node = yamlnode.Resolve(node)
	switch {
	case node == nil:
	case node.Kind == yaml.SequenceNode:
		for _, element := range node.Content {
			removeYAMLField(element, path...)
		}
	case node.Kind != yaml.MappingNode:
	case len(path) > 1:
		removeYAMLField(yamlnode.Follow(node, path[0]), path[1:]...)
	default:
		for i := 0; i+1 < len(node.Content); i += 2 {
			if node.Content[i].Value == path[0] && node.Content[i+1].Value != "None" {
				node.Content = slices.Delete(node.Content, i, i+2)
				return
			}
		}
	}
}
