package build

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
	"sigs.k8s.io/kustomize/api/konfig"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/yamlnode"
)

// overlaySignature identifies a directory's content except for the values of its variables. Sibling directories with the same signature
// build alike. An empty key matches no other directory.
type overlaySignature struct {
	key    string
	values []variableValue // in file order, then document order
}

type variableValue struct {
	text     string
	isNumber bool // otherwise a string
}

// These patterns match values that kustomize always writes verbatim: no foldable spaces, nothing to escape, and canonical numbers.
var (
	simpleStringPattern = regexp.MustCompile(`^[!-~]+$`)
	simpleNumberPattern = regexp.MustCompile(`^(0|[1-9][0-9]{0,7})$`)
)

// templatableKustomizationFields returns the fields whose effect does not depend on variable values.
func templatableKustomizationFields() []string {
	return []string{"apiVersion", "kind", "namespace", "resources", "patches", "configMapGenerator"}
}

// crossOverlayFields returns the fields with which another kustomization can read an overlay's objects or change kustomize's type
// information. Any mention of one disables shared builds.
func crossOverlayFields() []string {
	return []string{
		"vars", "replacements", "openapi", "configurations", "crds", "transformers", "validators", "generators", "helm", "components",
	}
}

// canShareBuilds reports whether no kustomization outside dirs can affect the variables.
func canShareBuilds(files map[string][]byte, dirs []string) bool {
	for name, data := range files {
		if !isKustomizationFile(name) || slices.Contains(dirs, path.Dir(name)) {
			continue
		}
		if slices.ContainsFunc(crossOverlayFields(), func(field string) bool { return bytes.Contains(data, []byte(field)) }) {
			return false
		}
	}
	return true
}

func isKustomizationFile(name string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), path.Base(name))
}

var errNotTemplatable = errors.New("not supported")

// computeSignature returns the signature of dir, which contains the given files.
func computeSignature(dir string, overlay overlayFiles) overlaySignature {
	f, files, names := overlaySignature{values: slices.Clone(overlay.values)}, overlay.data, overlay.names
	hash := sha256.New()
	fmt.Fprintf(hash, "%q %d\n", path.Dir(dir), len(f.values))
	manifests, err := findManifestFiles(files, names)
	if err != nil {
		return overlaySignature{}
	}
	for _, name := range names {
		fmt.Fprintf(hash, "%q\n", strings.TrimPrefix(name, dir))
		if !manifests[name] && !isKustomizationFile(name) {
			fmt.Fprintf(hash, "%q\n", files[name])
			continue
		}
		docs, err := parseYAMLDocuments(files[name])
		if err != nil {
			return overlaySignature{}
		}
		for _, doc := range docs {
			r := signatureWriter{out: hash, allowVariables: manifests[name] && isStatefulSetOrDeployment(doc)}
			r.writeNode(doc, nil)
			if r.unsupported {
				return overlaySignature{}
			}
			f.values = append(f.values, r.values...)
		}
	}
	f.key = string(hash.Sum(nil))
	return f
}

// findManifestFiles returns the files that are only referenced as resources or patches. A generator would use a file as text.
func findManifestFiles(files map[string][]byte, names []string) (map[string]bool, error) {
	manifests := map[string]bool{}
	for _, name := range names {
		if !isKustomizationFile(name) {
			continue
		}
		docs, err := parseYAMLDocuments(files[name])
		if err != nil || len(docs) != 1 || docs[0].Kind != yaml.MappingNode {
			return nil, errNotTemplatable
		}
		root := docs[0]
		mentioned := map[string]int{}
		countScalarMentions(root, mentioned)
		for i := 0; i+1 < len(root.Content); i += 2 {
			field, content := root.Content[i].Value, root.Content[i+1]
			if !slices.Contains(templatableKustomizationFields(), field) {
				return nil, errNotTemplatable
			}
			for _, listed := range referencedManifests(field, content) {
				file := path.Join(path.Dir(name), listed)
				manifests[file] = files[file] != nil && mentioned[listed] == 1
			}
		}
	}
	return manifests, nil
}

// referencedManifests returns the files in a kustomization field that are parsed as objects.
func referencedManifests(field string, content *yaml.Node) []string {
	var out []string
	for _, item := range content.Content {
		switch {
		case field == "resources" && item.Kind == yaml.ScalarNode:
			out = append(out, item.Value)
		case field == "patches" && item.Kind == yaml.MappingNode:
			if keyPath := yamlnode.Lookup(item, "path"); keyPath != nil {
				out = append(out, keyPath.Value)
			}
		}
	}
	return out
}

// countScalarMentions counts every scalar, and also the file names in key=file and ./file.
func countScalarMentions(node *yaml.Node, count map[string]int) {
	if node.Kind == yaml.ScalarNode {
		count[node.Value]++
		if _, file, found := strings.Cut(node.Value, "="); found {
			count[file]++
		}
		if clean := path.Clean(node.Value); clean != node.Value {
			count[clean]++
		}
	}
	for _, c := range node.Content {
		countScalarMentions(c, count)
	}
}

// parseYAMLDocuments returns the root nodes.
func parseYAMLDocuments(data []byte) ([]*yaml.Node, error) {
	docs, err := yamlnode.Documents(data)
	return lists.Map(docs, yamlnode.Root), err
}

func isStatefulSetOrDeployment(doc *yaml.Node) bool {
	if doc.Kind != yaml.MappingNode {
		return false
	}
	kind, version := yamlnode.Lookup(doc, "kind"), yamlnode.Lookup(doc, "apiVersion")
	return kind != nil && version != nil && version.Value == "apps/v1" && (kind.Value == "StatefulSet" || kind.Value == "Deployment")
}

// anyListItem stands for any list element in a key path.
const anyListItem = "[]"

// isVariablePath reports whether kustomize copies the value at this path of a StatefulSet or Deployment verbatim. It must not be a merge
// key, and its enclosing lists must be atomic or merged by another field (x-kubernetes-list-type and x-kubernetes-patch-strategy of
// PodSpec).
func isVariablePath(keyPath []string) (number, variable bool) {
	switch strings.Join(keyPath, ".") {
	case "spec.replicas":
		return true, true
	case "spec.template.spec.containers.[].args.[]", "spec.template.spec.containers.[].command.[]",
		"spec.template.spec.containers.[].env.[].value",
		"spec.template.spec.dnsConfig.nameservers.[]", "spec.template.spec.dnsConfig.searches.[]":
		return false, true
	}
	return false, false
}

// signatureWriter serialises a document without the values of its variables, which it collects.
type signatureWriter struct {
	out            io.Writer
	allowVariables bool
	values         []variableValue
	nodes          []*yaml.Node // the variables' nodes
	unsupported    bool         // the document has anchors or aliases
}

func (r *signatureWriter) writeNode(n *yaml.Node, keyPath []string) {
	// A comment may contain a schema (kyaml, fieldmeta). Other comments do not matter.
	if comments := n.HeadComment + n.LineComment + n.FootComment; strings.Contains(comments, "{") {
		fmt.Fprintf(r.out, "%q", comments)
	}
	switch {
	case n.Kind == yaml.AliasNode || n.Anchor != "":
		r.unsupported = true
	case n.Kind == yaml.ScalarNode:
		r.writeScalar(n, keyPath)
	case n.Kind == yaml.MappingNode:
		fmt.Fprintf(r.out, "{%q", n.Tag)
		for i := 0; i+1 < len(n.Content); i += 2 {
			r.writeNode(n.Content[i], nil)
			r.writeNode(n.Content[i+1], append(slices.Clone(keyPath), n.Content[i].Value))
		}
		fmt.Fprint(r.out, "}")
	default:
		fmt.Fprintf(r.out, "[%q", n.Tag)
		for _, c := range n.Content {
			r.writeNode(c, append(slices.Clone(keyPath), anyListItem))
		}
		fmt.Fprint(r.out, "]")
	}
}

func (r *signatureWriter) writeScalar(n *yaml.Node, keyPath []string) {
	number, variable := isVariablePath(keyPath)
	switch {
	case r.allowVariables && variable && number && n.Tag == "!!int" && simpleNumberPattern.MatchString(n.Value),
		r.allowVariables && variable && !number && n.Tag == "!!str" && simpleStringPattern.MatchString(n.Value):
		r.values = append(r.values, variableValue{text: n.Value, isNumber: number})
		r.nodes = append(r.nodes, n)
		fmt.Fprint(r.out, "<variable>")
	default:
		fmt.Fprintf(r.out, "%q%q ", n.Tag, n.Value)
	}
}
