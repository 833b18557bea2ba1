package kustomize

import (
	"bytes"
	"errors"
	"io"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/regions"
)

// foundSet is a StatefulSet found in the base.
type foundSet struct {
	written    string
	name       string // after namePrefix and nameSuffix
	service    string // the governing Service
	containers []string
	volumes    []string
	dns        dnsSettings
}

// readManifest records the StatefulSets and Namespaces of a file.
func (r *baseReader) readManifest(file string, names around) {
	if !r.toUTF8(file) {
		return
	}
	docs, err := documentsOf(r.tree.files[file])
	if err != nil {
		r.syntax(file, err)
		return
	}
	docs = r.withoutLiveFields(file, docs)
	for _, doc := range docs {
		r.readObject(file, doc, names)
	}
}

// documentsOf returns all documents, including empty ones. It rejects recursive aliases, so walking the nodes terminates.
func documentsOf(data []byte) ([]*yaml.Node, error) {
	dec := yaml.NewDecoder(bytes.NewReader(data))
	var docs []*yaml.Node
	for {
		var doc yaml.Node
		var plain any
		err := dec.Decode(&doc)
		if errors.Is(err, io.EOF) {
			return docs, nil
		}
		if err == nil {
			err = doc.Decode(&plain)
		}
		if err != nil {
			return nil, err
		}
		docs = append(docs, &doc)
	}
}

func (r *baseReader) readObject(file string, doc *yaml.Node, names around) {
	var object struct {
		APIVersion string `yaml:"apiVersion"`
		Kind       string
		Metadata   struct{ Name string }
	}
	if err := doc.Decode(&object); err != nil {
		r.report(file, doc.Line, "cannot read the manifest: %w", err)
		return
	}
	if object.Metadata.Name == "" && object.Kind != "" && !strings.HasSuffix(object.Kind, "List") {
		r.report(file, firstLine(doc), "%s has no metadata.name: set a fixed name (generateName would create a new object on every "+
			"apply)", object.Kind)
		return
	}
	switch ref := (regions.ObjectRef{APIVersion: object.APIVersion, Kind: object.Kind}); {
	case ref.Is("Namespace"):
		r.hasNamespace = true
	case ref.Is("StatefulSet"):
		r.readSet(file, doc, object.Metadata.Name, names)
	case ref.Is("List"), ref.Is("StatefulSetList"), ref.Is("NamespaceList"):
		var list struct{ Items []yaml.Node }
		if err := doc.Decode(&list); err != nil {
			r.report(file, doc.Line, "cannot read the items of the List manifest: %w", err)
		}
		for i := range list.Items {
			r.readObject(file, &list.Items[i], names)
		}
	}
}

func firstLine(doc *yaml.Node) int { return rootOf(doc).Line }

func (r *baseReader) readSet(file string, doc *yaml.Node, name string, names around) {
	var set struct {
		Spec struct {
			ServiceName string `yaml:"serviceName"`
			Template    struct {
				Spec struct {
					Containers []struct{ Name string }
				}
			}
		}
	}
	found := foundSet{written: name, name: names.prefix + name + names.suffix}
	if err := doc.Decode(&set); err != nil {
		r.report(file, doc.Line, "cannot read StatefulSet %s: %w", found.name, err)
		return
	}
	if set.Spec.ServiceName != "" {
		found.service = names.prefix + set.Spec.ServiceName + names.suffix
	}
	for _, c := range set.Spec.Template.Spec.Containers {
		found.containers = append(found.containers, c.Name)
	}
	for _, name := range slices.Concat(scalars(podSpec(doc), "volumes", "name"), scalars(child(rootOf(doc), "spec"), "volumeClaimTemplates",
		"metadata", "name")) {
		found.volumes = append(found.volumes, name.Value)
	}
	found.dns.merge(podSpec(doc))
	r.sets = append(r.sets, found)
}

// podSpec returns the pod spec of a StatefulSet or its patch, or nil.
func podSpec(doc *yaml.Node) *yaml.Node {
	return child(child(child(rootOf(doc), "spec"), "template"), "spec")
}

// rootOf unwraps a document node, and returns any other node unchanged.
func rootOf(doc *yaml.Node) *yaml.Node {
	if doc.Kind == yaml.DocumentNode && len(doc.Content) > 0 {
		return doc.Content[0]
	}
	return doc
}

func (r *baseReader) statefulSets() map[string][]string {
	out := map[string][]string{}
	for _, s := range r.sets {
		out[s.name] = s.containers
	}
	return out
}

// services returns the governing Service of each StatefulSet.
func (r *baseReader) services() map[string]string {
	out := map[string]string{}
	for _, s := range r.sets {
		out[s.name] = s.service
	}
	return out
}
