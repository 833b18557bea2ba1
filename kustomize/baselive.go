package kustomize

import (
	"bytes"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/regions"
)

// People save objects of a cluster as manifests (kubectl get -o yaml). Some of the fields are only true of that one live
// object: an API server refuses them, or takes the object for another one.

// withoutLiveFields returns the documents without these fields, and rewrites the file accordingly. A file without such fields
// stays as it is.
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

// cleaned removes the fields of a live object from an object, or from the objects in a list. It returns false for an object
// that should not be in the base at all, because the cluster creates it itself.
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

// isLive reports whether an object was read from a cluster. Tools write some of these fields too, but leave them empty.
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

// madeByCluster reports whether a controller creates the object for another one, such as the pods of a StatefulSet, or whether
// every namespace has it anyway.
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
	// Owners of other API groups may not exist in the clusters for which the manifest is meant.
	builtIn := []string{"v1", "apps/v1", "batch/v1"}
	return slices.ContainsFunc(owners.Content, func(owner *yaml.Node) bool {
		return text(owner, "controller") == "true" && slices.Contains(builtIn, text(owner, "apiVersion"))
	})
}

// liveFields returns the fields of a kind that an API server sets, or that are chosen for one cluster.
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
			[]string{"spec", "healthCheckNodePort"}) // a nodePort stays, since external load balancers may use it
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

// remove removes the value at a path, in every element of the lists on the way. A clusterIP of None stays, since people write
// that themselves.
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
