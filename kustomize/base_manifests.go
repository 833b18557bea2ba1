package kustomize

import (
	"slices"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
)

// baseStatefulSet is a StatefulSet found in the base.
type baseStatefulSet struct {
	manifestName string
	name         string // after namePrefix and nameSuffix
	service      string // the governing Service
	containers   []string
	volumes      []string
	dns          podDNSSettings
}

// readManifest records the StatefulSets and Namespaces of a file.
func (r *baseReader) readManifest(file string, names inheritedSettings) {
	if !r.checkDocuments(file, "resources") {
		return
	}
	docs, err := parseYAMLDocuments(r.tree.files[file])
	if err != nil {
		r.reportParseError(file, err)
		return
	}
	docs = r.stripLiveFields(file, docs)
	for _, doc := range docs {
		r.readObject(file, doc, names)
	}
}

// parseYAMLDocuments returns all documents, including empty ones. It rejects recursive aliases, so walking the nodes terminates.
func parseYAMLDocuments(data []byte) ([]*yaml.Node, error) {
	if err := yamlnode.Check(data); err != nil {
		return nil, err
	}
	docs, syntaxErr := yamlnode.Documents(data)
	for _, doc := range docs {
		if err := doc.Decode(new(any)); err != nil {
			return nil, err
		}
	}
	if syntaxErr != nil {
		return nil, syntaxErr
	}
	return docs, nil
}

func (r *baseReader) readObject(file string, doc *yaml.Node, names inheritedSettings) {
	var object struct {
		APIVersion string `yaml:"apiVersion"`
		Kind       string
		Metadata   struct{ Name string }
	}
	if err := doc.Decode(&object); err != nil {
		r.reportProblem(file, doc.Line, "cannot read the manifest: %w", err)
		return
	}
	switch ref := (regions.ObjectRef{APIVersion: object.APIVersion, Kind: object.Kind}); {
	case ref.IsBuiltinKind("Namespace"):
		r.hasNamespace = true
	case ref.IsBuiltinKind("StatefulSet"):
		r.readStatefulSet(file, doc, object.Metadata.Name, names)
	case ref.IsBuiltinKind("List"), ref.IsBuiltinKind("StatefulSetList"), ref.IsBuiltinKind("NamespaceList"):
		var list struct{ Items []yaml.Node }
		if err := doc.Decode(&list); err != nil {
			r.reportProblem(file, doc.Line, "cannot read the items of the List manifest: %w", err)
		}
		for i := range list.Items {
			r.readObject(file, &list.Items[i], names)
		}
	}
}

func (r *baseReader) readStatefulSet(file string, doc *yaml.Node, name string, names inheritedSettings) {
	var sts struct {
		Spec struct {
			ServiceName string `yaml:"serviceName"`
			Template    struct {
				Spec struct {
					Containers []struct{ Name string }
				}
			}
		}
	}
	found := baseStatefulSet{manifestName: name, name: names.prefix + name + names.suffix}
	if err := doc.Decode(&sts); err != nil {
		r.reportProblem(file, doc.Line, "cannot read StatefulSet %s: %w", found.name, err)
		return
	}
	if sts.Spec.ServiceName != "" {
		found.service = names.prefix + sts.Spec.ServiceName + names.suffix
	}
	for _, c := range sts.Spec.Template.Spec.Containers {
		found.containers = append(found.containers, c.Name)
	}
	for _, name := range slices.Concat(yamlScalarsAt(podSpecNode(doc), "volumes", "name"), yamlScalarsAt(yamlnode.Follow(yamlnode.Root(doc),
		"spec"), "volumeClaimTemplates",
		"metadata", "name")) {
		found.volumes = append(found.volumes, name.Value)
	}
	found.dns.mergePodSpec(podSpecNode(doc))
	r.statefulSets = append(r.statefulSets, found)
}

// podSpecNode returns the pod spec of a StatefulSet or its patch, or nil.
func podSpecNode(doc *yaml.Node) *yaml.Node {
	return yamlnode.Follow(yamlnode.Follow(yamlnode.Follow(yamlnode.Root(doc), "spec"), "template"), "spec")
}

func (r *baseReader) containersByStatefulSet() map[string][]string {
	out := map[string][]string{}
	for _, s := range r.statefulSets {
		out[s.name] = s.containers
	}
	return out
}

// servicesByStatefulSet returns the governing Service of each StatefulSet.
func (r *baseReader) servicesByStatefulSet() map[string]string {
	out := map[string]string{}
	for _, s := range r.statefulSets {
		out[s.name] = s.service
	}
	return out
}
