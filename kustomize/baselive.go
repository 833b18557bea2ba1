package kustomize

import (
	"bytes"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/regions"
)

// Manifests exported with kubectl get -o yaml have server-populated fields. Another API server rejects them, or mistakes the object for a
// different one.

// withoutLiveFields removes server-populated fields from the documents, and rewrites the file only if it had any.
func (r *baseReader) withoutLiveFields(file string, docs []*yaml.Node) []*yaml.Node {
	changed := false
	var kept []*yaml.Node
	for _, doc := range docs {
		if len(doc.Content) == 1 && cleaned(doc.Content[0], &changed) {
			kept = append(kept, doc)
		}
	}
	if !changed {
		return docs
	}
	var out bytes.Buffer
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	for _, doc := range kept {
		if err := encoder.Encode(doc); err != nil {
			r.report(file, doc.Line, "cannot write the manifest without server-populated fields: %w", err)
			return docs
		}
	}
	_ = encoder.Close() // writes to memory
	r.tree.files[file] = out.Bytes()
	return kept
}

// cleaned removes server-populated fields from an object or the items of a List. It returns false for an object to drop from the base:
// one that the cluster generates, or a hook that does not run at installation.
func cleaned(object *yaml.Node, changed *bool) bool {
	if items := child(object, "items"); items != nil && strings.HasSuffix(text(object, "kind"), "List") {
		before := len(items.Content)
		items.Content = slices.DeleteFunc(items.Content, func(item *yaml.Node) bool { return !cleaned(resolved(item), changed) })
		*changed = *changed || len(items.Content) < before
		return true
	}
	if runsAtOtherTimes(object) {
		*changed = true
		return false
	}
	if !isLive(object) {
		return true
	}
	*changed = true
	if madeByCluster(object) {
		return false
	}
	for _, path := range liveFields(regions.ObjectRef{APIVersion: text(object, "apiVersion"), Kind: text(object, "kind")}) {
		remove(object, path...)
	}
	return true
}

// isLive reports whether an object was exported from a cluster. Generators also write some of these fields, but empty.
func isLive(object *yaml.Node) bool {
	metadata := child(object, "metadata")
	for _, field := range []string{"uid", "resourceVersion", "managedFields", "creationTimestamp", "ownerReferences"} {
		if n := child(metadata, field); n != nil && (len(n.Content) > 0 || n.Value != "" && n.ShortTag() != "!!null") {
			return true
		}
	}
	return child(child(metadata, "annotations"), lastApplied) != nil
}

const lastApplied = "kubectl.kubernetes.io/last-applied-configuration"

// madeByCluster reports whether a built-in controller creates the object, such as a StatefulSet's pod or the root CA ConfigMap.
func madeByCluster(object *yaml.Node) bool {
	switch kind := text(object, "kind"); {
	case kind == "Event", kind == "Endpoints", kind == "Secret" && text(object, "type") == "kubernetes.io/service-account-token",
		kind == "ConfigMap" && text(child(object, "metadata"), "name") == "kube-root-ca.crt":
		return true
	}
	owners := child(child(object, "metadata"), "ownerReferences")
	if owners == nil {
		return false
	}
	// Controllers of other API groups may not run in the target clusters.
	builtIn := []string{"v1", "apps/v1", "batch/v1"}
	return slices.ContainsFunc(owners.Content, func(owner *yaml.Node) bool {
		return text(owner, "controller") == "true" && slices.Contains(builtIn, text(owner, "apiVersion"))
	})
}

// liveFields returns the fields of a kind that the API server sets or that are specific to one cluster.
func liveFields(of regions.ObjectRef) [][]string {
	fields := [][]string{{"status"}, {"metadata", "annotations", lastApplied}}
	for _, field := range []string{
		"uid", "resourceVersion", "managedFields", "generation", "creationTimestamp", "selfLink", "ownerReferences",
		"deletionTimestamp", "deletionGracePeriodSeconds",
	} {
		fields = append(fields, []string{"metadata", field})
	}
	switch {
	case of.Is("Namespace"):
		fields = append(fields, []string{"metadata", "labels", "kubernetes.io/metadata.name"})
	case of.Is("Service"):
		fields = append(fields, []string{"spec", "clusterIP"}, []string{"spec", "clusterIPs"}, []string{"spec", "ipFamilies"},
			[]string{"spec", "healthCheckNodePort"}) // nodePort is kept: external load balancers may use it
	case of.Is("ServiceAccount"):
		fields = append(fields, []string{"secrets"})
	case of.Is("StatefulSet"):
		fields = append(fields, []string{"spec", "updateStrategy", "rollingUpdate", "partition"})
	case of.Is("PersistentVolumeClaim"):
		fields = append(fields, []string{"spec", "volumeName"}, []string{"metadata", "annotations", "pv.kubernetes.io/bind-completed"},
			[]string{"metadata", "annotations", "pv.kubernetes.io/bound-by-controller"},
			[]string{"metadata", "annotations", "volume.kubernetes.io/selected-node"})
	case of.Is("Job"):
		fields = append(fields, []string{"spec", "selector"})
		for _, label := range []string{"controller-uid", "batch.kubernetes.io/controller-uid", "job-name", "batch.kubernetes.io/job-name"} {
			fields = append(fields, []string{"metadata", "labels", label}, []string{"spec", "template", "metadata", "labels", label})
		}
	}
	return fields
}

// remove removes the field at a path, descending into every list element. It keeps clusterIP: None, which users set.
func remove(node *yaml.Node, path ...string) {
	node = resolved(node)
	switch {
	case node == nil:
	case node.Kind == yaml.SequenceNode:
		for _, element := range node.Content {
			remove(element, path...)
		}
	case node.Kind != yaml.MappingNode:
	case len(path) > 1:
		remove(child(node, path[0]), path[1:]...)
	default:
		for i := 0; i+1 < len(node.Content); i += 2 {
			if node.Content[i].Value == path[0] && node.Content[i+1].Value != "None" {
				node.Content = slices.Delete(node.Content, i, i+2)
				return
			}
		}
	}
}
