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
)

// signature identifies a directory's content except for the values of its variables. Sibling directories with the same signature build
// alike. An empty key matches no other directory.
type signature struct {
	key    string
	values []value // in file order, then document order
}

type value struct {
	text   string
	number bool // otherwise a string
}

// These patterns match values that kustomize always writes verbatim: no foldable spaces, nothing to escape, and canonical numbers.
var (
	plainText   = regexp.MustCompile(`^[!-~]+$`)
	plainNumber = regexp.MustCompile(`^(0|[1-9][0-9]{0,7})$`)
)

// supportedFields returns the fields whose effect does not depend on variable values.
func supportedFields() []string {
	return []string{"apiVersion", "kind", "namespace", "resources", "patches", "configMapGenerator"}
}

// globalFields returns the fields with which another kustomization can read an overlay's objects or change kustomize's type information.
// Any mention of one disables shared builds.
func globalFields() []string {
	return []string{
		"vars", "replacements", "openapi", "configurations", "crds", "transformers", "validators", "generators", "helm", "components",
	}
}

// shareable reports whether no kustomization outside dirs can affect the variables.
func shareable(files map[string][]byte, dirs []string) bool {
	for name, data := range files {
		if !isKustomization(name) || slices.Contains(dirs, path.Dir(name)) {
			continue
		}
		if slices.ContainsFunc(globalFields(), func(field string) bool { return bytes.Contains(data, []byte(field)) }) {
			return false
		}
	}
	return true
}

func isKustomization(name string) bool {
	return slices.Contains(konfig.RecognizedKustomizationFileNames(), path.Base(name))
}

var errUnsupported = errors.New("not supported")

// signatureOf returns the signature of dir, which contains the named files.
func signatureOf(files map[string][]byte, dir string, names []string) signature {
	var f signature
	hash := sha256.New()
	fmt.Fprintf(hash, "%q\n", path.Dir(dir))
	manifests, err := manifestsOf(files, names)
	if err != nil {
		return signature{}
	}
	for _, name := range names {
		fmt.Fprintf(hash, "%q\n", strings.TrimPrefix(name, dir))
		if !manifests[name] && !isKustomization(name) {
			fmt.Fprintf(hash, "%q\n", files[name])
			continue
		}
		docs, err := documents(files[name])
		if err != nil {
			return signature{}
		}
		for _, doc := range docs {
			r := reader{out: hash, variables: manifests[name] && hasPods(doc)}
			r.node(doc, nil)
			if r.unsupported {
				return signature{}
			}
			f.values = append(f.values, r.values...)
		}
	}
	f.key = string(hash.Sum(nil))
	return f
}

// manifestsOf returns the files that are only referenced as resources or patches. A generator would use a file as text.
func manifestsOf(files map[string][]byte, names []string) (map[string]bool, error) {
	manifests := map[string]bool{}
	for _, name := range names {
		if !isKustomization(name) {
			continue
		}
		docs, err := documents(files[name])
		if err != nil || len(docs) != 1 || docs[0].Kind != yaml.MappingNode {
			return nil, errUnsupported
		}
		root := docs[0]
		mentioned := map[string]int{}
		mentions(root, mentioned)
		for i := 0; i+1 < len(root.Content); i += 2 {
			field, content := root.Content[i].Value, root.Content[i+1]
			if !slices.Contains(supportedFields(), field) {
				return nil, errUnsupported
			}
			for _, listed := range listedIn(field, content) {
				file := path.Join(path.Dir(name), listed)
				manifests[file] = files[file] != nil && mentioned[listed] == 1
			}
		}
	}
	return manifests, nil
}

// listedIn returns the files in a kustomization field that are parsed as objects.
func listedIn(field string, content *yaml.Node) []string {
	var out []string
	for _, item := range content.Content {
		switch {
		case field == "resources" && item.Kind == yaml.ScalarNode:
			out = append(out, item.Value)
		case field == "patches" && item.Kind == yaml.MappingNode:
			if at := child(item, "path"); at != nil {
				out = append(out, at.Value)
			}
		}
	}
	return out
}

// mentions counts every scalar, and also the file names in key=file and ./file.
func mentions(node *yaml.Node, count map[string]int) {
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
		mentions(c, count)
	}
}

// documents skips empty documents.
func documents(data []byte) ([]*yaml.Node, error) {
	decoder := yaml.NewDecoder(bytes.NewReader(data))
	var docs []*yaml.Node
	for {
		var doc yaml.Node
		err := decoder.Decode(&doc)
		if errors.Is(err, io.EOF) {
			return docs, nil
		}
		if err != nil {
			return nil, err
		}
		if len(doc.Content) == 1 {
			docs = append(docs, doc.Content[0])
		}
	}
}

func child(mapping *yaml.Node, key string) *yaml.Node {
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		if mapping.Content[i].Value == key {
			return mapping.Content[i+1]
		}
	}
	return nil
}

func hasPods(doc *yaml.Node) bool {
	if doc.Kind != yaml.MappingNode {
		return false
	}
	kind, version := child(doc, "kind"), child(doc, "apiVersion")
	return kind != nil && version != nil && version.Value == "apps/v1" && (kind.Value == "StatefulSet" || kind.Value == "Deployment")
}

// item stands for any list element in a key path.
const item = "[]"

// isVariable reports whether kustomize copies the value at this path of a StatefulSet or Deployment verbatim. It must not be a merge key,
// and its enclosing lists must be atomic or merged by another field (x-kubernetes-list-type and x-kubernetes-patch-strategy of PodSpec).
func isVariable(at []string) (number, variable bool) {
	switch strings.Join(at, ".") {
	case "spec.replicas":
		return true, true
	case "spec.template.spec.containers.[].args.[]", "spec.template.spec.containers.[].command.[]",
		"spec.template.spec.containers.[].env.[].value",
		"spec.template.spec.dnsConfig.nameservers.[]", "spec.template.spec.dnsConfig.searches.[]":
		return false, true
	}
	return false, false
}

// reader serialises a document without the values of its variables, which it collects.
type reader struct {
	out         io.Writer
	variables   bool
	values      []value
	nodes       []*yaml.Node // the variables' nodes
	unsupported bool         // the document has anchors or aliases
}

func (r *reader) node(n *yaml.Node, at []string) {
	// A comment may contain a schema (kyaml, fieldmeta). Other comments do not matter.
	if comments := n.HeadComment + n.LineComment + n.FootComment; strings.Contains(comments, "{") {
		fmt.Fprintf(r.out, "%q", comments)
	}
	switch {
	case n.Kind == yaml.AliasNode || n.Anchor != "":
		r.unsupported = true
	case n.Kind == yaml.ScalarNode:
		r.scalar(n, at)
	case n.Kind == yaml.MappingNode:
		fmt.Fprintf(r.out, "{%q", n.Tag)
		for i := 0; i+1 < len(n.Content); i += 2 {
			r.node(n.Content[i], nil)
			r.node(n.Content[i+1], append(slices.Clone(at), n.Content[i].Value))
		}
		fmt.Fprint(r.out, "}")
	default:
		fmt.Fprintf(r.out, "[%q", n.Tag)
		for _, c := range n.Content {
			r.node(c, append(slices.Clone(at), item))
		}
		fmt.Fprint(r.out, "]")
	}
}

func (r *reader) scalar(n *yaml.Node, at []string) {
	number, variable := isVariable(at)
	switch {
	case r.variables && variable && number && n.Tag == "!!int" && plainNumber.MatchString(n.Value),
		r.variables && variable && !number && n.Tag == "!!str" && plainText.MatchString(n.Value):
		r.values = append(r.values, value{text: n.Value, number: number})
		r.nodes = append(r.nodes, n)
		fmt.Fprint(r.out, "<variable>")
	default:
		fmt.Fprintf(r.out, "%q%q ", n.Tag, n.Value)
	}
}
