package kustomize

import (
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/regions"
)

// baseReader follows the kustomizations of a user base to its manifests.
type baseReader struct {
	tree         *baseTree
	visited      map[visit]bool
	entered      map[string]bool // directories being read, to detect cycles
	sets         []foundSet
	hasNamespace bool
	problems     *multierror.Error
}

func newBaseReader(tree *baseTree) *baseReader {
	return &baseReader{tree: tree, visited: map[visit]bool{}, entered: map[string]bool{}}
}

// around is the effect of the enclosing kustomizations on a directory.
type around struct {
	prefix, suffix string // accumulated namePrefix and nameSuffix
	// from is the index of the first StatefulSet that the directory's patches can change. A component patches those of the including
	// kustomization; any other directory patches only its own.
	from int
}

// visit identifies one inclusion of a directory. Several kustomizations may include it with different name prefixes.
type visit struct {
	dir string
	around
}

// goStruct matches the YAML decoder's error for a non-mapping value, which exposes a Go type.
var goStruct = regexp.MustCompile("cannot unmarshal !!(\\w+)( `.*`)? into struct .*")

// report records a problem once, even if its file is read repeatedly.
func (r *baseReader) report(file string, line int, format string, args ...any) {
	err := fmt.Errorf("spec.base: %s:%d: %w", r.tree.name(file), line, fmt.Errorf(format, args...))
	if goStruct.MatchString(err.Error()) {
		err = errors.New(goStruct.ReplaceAllString(err.Error(), "expected a mapping, but found a value of type $1$2"))
	}
	if text := strings.Replace(err.Error(), "yaml: unmarshal errors:\n  ", "", 1); text != err.Error() {
		err = errors.New(text)
	}
	if found, ok := regions.DiagnoseText(r.tree.files[file], line); ok && !strings.Contains(err.Error(), found.Hint) {
		err = fmt.Errorf("%w; %s", err, found.Hint)
	}
	if r.problems == nil || !slices.ContainsFunc(r.problems.Errors, func(e error) bool { return e.Error() == err.Error() }) {
		r.problems = multierror.Append(r.problems, err)
	}
}

func (r *baseReader) syntax(file string, err error) {
	r.notYAML(file, regions.ExplainYAML(err, r.tree.files[file]))
}

func (r *baseReader) notYAML(file string, found regions.SyntaxError) {
	r.report(file, found.Line, "invalid YAML: %s; %s", found.Message, found.Hint)
}

func kustomizationNames() []string {
	return []string{"kustomization.yaml", "kustomization.yml", "Kustomization"}
}

// kustomizationIn returns the path of a directory's kustomization file, or "".
func kustomizationIn(files map[string][]byte, dir string) string {
	for _, name := range kustomizationNames() {
		file := path.Join(dir, name)
		if _, ok := files[file]; ok {
			return file
		}
	}
	return ""
}

// readDir reads a directory's kustomization and everything that it references.
func (r *baseReader) readDir(dir string, outer around) {
	this := visit{dir, outer}
	if r.visited[this] || r.entered[dir] {
		return
	}
	r.visited[this], r.entered[dir] = true, true
	defer delete(r.entered, dir)
	file := kustomizationIn(r.tree.files, dir)
	for _, name := range kustomizationNames() {
		if other := path.Join(dir, name); other != file && r.tree.files[other] != nil {
			r.report(other, 1, "this directory also contains %s, but kustomize allows only one kustomization file. Remove one of the "+
				"two files", path.Base(file))
		}
	}
	root := r.kustomization(file)
	if root == nil {
		return
	}
	inner := around{prefix: outer.prefix + text(root, "namePrefix"), suffix: text(root, "nameSuffix") + outer.suffix, from: outer.from}
	for _, field := range []string{"resources", "bases", "components", "generators", "transformers", "validators"} {
		for _, entry := range scalars(root, field) {
			r.readEntry(file, field, entry, inner)
		}
	}
	if field, line := findHelmChart(r.tree.files, dir, root); field != "" {
		r.report(file, line, "%s is not supported; %s instead", field, helmAdvice)
	}
	r.checkFiles(file, root)
	r.patchDNS(file, root, r.sets[outer.from:])
}

// kustomization returns the root node of a kustomization file, or nil after reporting a problem.
func (r *baseReader) kustomization(file string) *yaml.Node {
	if !r.toUTF8(file) {
		return nil
	}
	docs, err := documentsOf(r.tree.files[file])
	if err != nil {
		r.syntax(file, err)
		return nil
	}
	if len(docs) == 0 || len(docs[0].Content) == 0 || docs[0].Content[0].Kind != yaml.MappingNode {
		r.report(file, 1, "the kustomization is not a YAML mapping")
		return nil
	}
	if found, invalid := diagnoseKeys(r.tree.files[file], docs[0].Content[0]); invalid {
		r.report(file, found.Line, "unknown field; %s", found.Hint)
		return nil
	}
	return docs[0].Content[0]
}

// readEntry reads a list entry of a kustomization: a manifest or another directory.
func (r *baseReader) readEntry(file, field string, entry *yaml.Node, outer around) {
	dir := path.Dir(file)
	target := path.Join(dir, entry.Value)
	_, isFile := r.tree.files[target]
	switch {
	case isInline(entry.Value):
	case isFile && includes(dir, target) && (field == "resources" || field == "bases"):
		r.readManifest(target, outer)
	case isFile && includes(dir, target):
		r.toUTF8(target)
	case path.IsAbs(entry.Value) || includes(target, dir) || !r.hasKustomization(target):
		r.notAnEntry(file, field, entry)
	default:
		if err := r.tree.load(target); err != nil {
			r.report(file, entry.Line, "%s: %w", field, err)
			return
		}
		if field != "components" {
			outer.from = len(r.sets)
		}
		r.readDir(target, outer)
	}
}

func (r *baseReader) notAnEntry(file, field string, entry *yaml.Node) {
	dir := path.Dir(file)
	target := path.Join(dir, entry.Value)
	why, odd := r.tree.odd[target]
	isDir, there := r.tree.stat(target)
	switch {
	case odd:
	case strings.Contains(entry.Value, "://"):
		why = "is a remote resource, which is not supported because its content can change. Copy it into spec.base"
	case path.IsAbs(entry.Value):
		why = "is an absolute path, which kustomize does not allow. Use a path relative to this file"
	case includes(target, dir):
		why = "is a directory that contains this kustomization, which would create a cycle. Reference a sibling directory instead"
	case there && isDir && r.tree.isHelmChart(target):
		why = "is a Helm chart; " + helmAdvice + " instead"
	case there && isDir:
		why = "is a directory without a kustomization.yaml: create that file"
	case there:
		why = outsideFile
	case r.tree.leadsOut(target):
		why = "is outside the allowed directory (the git work tree that contains the topology). Copy it into the work tree, or re-run " +
			"with --also-read DIR"
	default:
		why = "does not exist locally. Check the path. If it is a remote resource, copy it into spec.base"
	}
	r.report(file, entry.Line, "%s: %q %s", field, entry.Value, why)
}

// hasKustomization reports whether dir is a kustomize directory, inside or outside the base.
func (r *baseReader) hasKustomization(dir string) bool {
	return kustomizationIn(r.tree.files, dir) != "" || slices.ContainsFunc(kustomizationNames(), func(name string) bool {
		isDir, there := r.tree.stat(path.Join(dir, name))
		return there && !isDir
	})
}

// isInline reports whether a kustomization entry is an embedded document rather than a file name.
func isInline(value string) bool { return strings.ContainsAny(value, "\n{") }

// child returns the value of a mapping key, following aliases and merge keys, or nil.
func child(mapping *yaml.Node, key string) *yaml.Node {
	mapping = resolved(mapping)
	if mapping == nil || mapping.Kind != yaml.MappingNode {
		return nil
	}
	var merged *yaml.Node
	for i := 0; i+1 < len(mapping.Content); i += 2 {
		switch mapping.Content[i].Value {
		case key:
			return resolved(mapping.Content[i+1])
		case "<<":
			merged = resolved(mapping.Content[i+1])
		}
	}
	if merged == nil {
		return nil
	}
	if merged.Kind != yaml.SequenceNode {
		return child(merged, key)
	}
	for _, from := range merged.Content {
		if found := child(from, key); found != nil {
			return found
		}
	}
	return nil
}

// scalars returns the scalars at a path, descending into every list element.
func scalars(node *yaml.Node, keys ...string) []*yaml.Node {
	node = resolved(node)
	switch {
	case node == nil || node.ShortTag() == "!!null": // a list whose elements are all commented out
		return nil
	case node.Kind == yaml.SequenceNode:
		var out []*yaml.Node
		for _, element := range node.Content {
			out = append(out, scalars(element, keys...)...)
		}
		return out
	case len(keys) > 0:
		return scalars(child(node, keys[0]), keys[1:]...)
	case node.Kind == yaml.ScalarNode:
		return []*yaml.Node{node}
	}
	return nil
}

func resolved(n *yaml.Node) *yaml.Node {
	if n != nil && n.Kind == yaml.AliasNode {
		return n.Alias
	}
	return n
}

func text(mapping *yaml.Node, key string) string {
	if n := child(mapping, key); n != nil {
		return n.Value
	}
	return ""
}
