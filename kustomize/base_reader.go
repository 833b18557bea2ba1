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

	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions/load"
)

// baseReader follows the kustomizations of a user base to its manifests.
type baseReader struct {
	tree         *baseFileTree
	visited      map[directoryVisit]bool
	inProgress   map[string]bool // directories being read, to detect cycles
	statefulSets []baseStatefulSet
	hasNamespace bool
	problems     *multierror.Error
}

func newBaseReader(tree *baseFileTree) *baseReader {
	return &baseReader{tree: tree, visited: map[directoryVisit]bool{}, inProgress: map[string]bool{}}
}

// inheritedSettings is the effect of the enclosing kustomizations on a directory.
type inheritedSettings struct {
	prefix, suffix string // accumulated namePrefix and nameSuffix
	// firstPatchable is the index of the first StatefulSet that the directory's patches can change. A component patches those of the
	// including kustomization; any other directory patches only its own.
	firstPatchable int
}

// directoryVisit identifies one inclusion of a directory. Several kustomizations may include it with different name prefixes.
type directoryVisit struct {
	dir string
	inheritedSettings
}

// unmarshalStructErrorPattern matches the YAML decoder's error for a non-mapping value, which exposes a Go type.
var unmarshalStructErrorPattern = regexp.MustCompile("cannot unmarshal !!(\\w+)( `.*`)? into struct .*")

// reportProblem records a problem once, even if its file is read repeatedly.
func (r *baseReader) reportProblem(file string, line int, format string, args ...any) {
	err := fmt.Errorf("spec.base: %s:%d: %w", r.tree.displayPath(file), line, fmt.Errorf(format, args...))
	if unmarshalStructErrorPattern.MatchString(err.Error()) {
		err = errors.New(unmarshalStructErrorPattern.ReplaceAllString(err.Error(), "expected a mapping, but found a value of type $1$2"))
	}
	if text := strings.Replace(err.Error(), "yaml: unmarshal errors:\n  ", "", 1); text != err.Error() {
		err = errors.New(text)
	}
	if found, ok := load.DiagnoseText(r.tree.files[file], line); ok && !strings.Contains(err.Error(), found.Hint) {
		err = fmt.Errorf("%w; %s", err, found.Hint)
	}
	if r.problems == nil || !slices.ContainsFunc(r.problems.Errors, func(e error) bool { return e.Error() == err.Error() }) {
		r.problems = multierror.Append(r.problems, err)
	}
}

func (r *baseReader) reportParseError(file string, err error) {
	r.reportInvalidYAML(file, load.ExplainYAMLError(err, r.tree.files[file]))
}

func (r *baseReader) reportInvalidYAML(file string, found load.SyntaxError) {
	r.reportProblem(file, found.Line, "invalid YAML: %s; %s", found.Message, found.Hint)
}

func kustomizationFileNames() []string {
	return []string{"kustomization.yaml", "kustomization.yml", "Kustomization"}
}

// findKustomizationFile returns the path of a directory's kustomization file, or "".
func findKustomizationFile(files map[string][]byte, dir string) string {
	for _, name := range kustomizationFileNames() {
		file := path.Join(dir, name)
		if _, ok := files[file]; ok {
			return file
		}
	}
	return ""
}

// readDir reads a directory's kustomization and everything that it references.
func (r *baseReader) readDir(dir string, outer inheritedSettings) {
	this := directoryVisit{dir, outer}
	if r.visited[this] || r.inProgress[dir] {
		return
	}
	r.visited[this], r.inProgress[dir] = true, true
	defer delete(r.inProgress, dir)
	file := findKustomizationFile(r.tree.files, dir)
	for _, name := range kustomizationFileNames() {
		if other := path.Join(dir, name); other != file && r.tree.files[other] != nil {
			r.reportProblem(other, 1, "this directory also contains %s, but kustomize allows only one kustomization file. Remove one of "+
				"the "+
				"two files", path.Base(file))
		}
	}
	root := r.parseKustomization(file)
	if root == nil {
		return
	}
	inner := inheritedSettings{
		prefix: outer.prefix + yamlString(root, "namePrefix"), suffix: yamlString(root, "nameSuffix") + outer.suffix,
		firstPatchable: outer.firstPatchable,
	}
	for _, field := range []string{"resources", "bases", "components", "generators", "transformers", "validators"} {
		for _, entry := range yamlScalarsAt(root, field) {
			r.readEntry(file, field, entry, inner)
		}
	}
	if field, line := findHelmChart(r.tree.files, dir, root); field != "" {
		r.reportProblem(file, line, "%s is not supported; %s instead", field, helmChartHint)
	}
	r.checkFileReferences(file, root)
	r.applyDNSPatches(file, root, r.statefulSets[outer.firstPatchable:])
}

// parseKustomization returns the root node of a kustomization file, or nil after reporting a problem.
func (r *baseReader) parseKustomization(file string) *yaml.Node {
	if !r.convertToUTF8(file) {
		return nil
	}
	docs, err := parseYAMLDocuments(r.tree.files[file])
	if err != nil {
		r.reportParseError(file, err)
		return nil
	}
	if len(docs) == 0 || len(docs[0].Content) == 0 || docs[0].Content[0].Kind != yaml.MappingNode {
		r.reportProblem(file, 1, "the kustomization is not a YAML mapping")
		return nil
	}
	if found, invalid := diagnoseInvisibleKeyChars(r.tree.files[file], docs[0].Content[0]); invalid {
		r.reportProblem(file, found.Line, "unknown field; %s", found.Hint)
		return nil
	}
	return docs[0].Content[0]
}

// readEntry reads a list entry of a kustomization: a manifest or another directory.
func (r *baseReader) readEntry(file, field string, entry *yaml.Node, outer inheritedSettings) {
	dir := path.Dir(file)
	target := path.Join(dir, entry.Value)
	_, isFile := r.tree.files[target]
	switch {
	case isInlineDocument(entry.Value):
	case isFile && isWithinDir(dir, target) && (field == "resources" || field == "bases"):
		r.readManifest(target, outer)
	case isFile && isWithinDir(dir, target):
		r.checkDocuments(target, field)
	case path.IsAbs(entry.Value) || isWithinDir(target, dir) || !r.hasKustomization(target):
		r.reportInvalidEntry(file, field, entry)
	default:
		if err := r.tree.loadDir(target); err != nil {
			r.reportProblem(file, entry.Line, "%s: %w", field, err)
			return
		}
		if field != "components" {
			outer.firstPatchable = len(r.statefulSets)
		}
		r.readDir(target, outer)
	}
}

func (r *baseReader) reportInvalidEntry(file, field string, entry *yaml.Node) {
	dir := path.Dir(file)
	target := path.Join(dir, entry.Value)
	reason, unreadable := r.tree.unreadable[target]
	isDir, exists := r.tree.statPath(target)
	switch {
	case unreadable:
	case strings.Contains(entry.Value, "://"):
		reason = "is a remote resource, which is not supported because its content can change. Copy it into spec.base"
	case path.IsAbs(entry.Value):
		reason = "is an absolute path, which kustomize does not allow. Use a path relative to this file"
	case isWithinDir(target, dir):
		reason = "is a directory that contains this kustomization, which would create a cycle. Reference a sibling directory instead"
	case exists && isDir && r.tree.isHelmChart(target):
		reason = "is a Helm chart; " + helmChartHint + " instead"
	case exists && isDir:
		reason = "is a directory without a kustomization.yaml: create that file"
	case exists:
		reason = msgFileOutsideRoot
	case r.tree.escapesRoot(target):
		reason = "is outside the allowed directory (the git work tree that contains the topology). Copy it into the work tree, or re-run " +
			"with --also-read DIR"
	default:
		reason = "does not exist locally. Check the path. If it is a remote resource, copy it into spec.base"
	}
	r.reportProblem(file, entry.Line, "%s: %q %s", field, entry.Value, reason)
}

// hasKustomization reports whether dir is a kustomize directory, inside or outside the base.
func (r *baseReader) hasKustomization(dir string) bool {
	return findKustomizationFile(r.tree.files, dir) != "" || slices.ContainsFunc(kustomizationFileNames(), func(name string) bool {
		isDir, exists := r.tree.statPath(path.Join(dir, name))
		return exists && !isDir
	})
}

// isInlineDocument reports whether a kustomization entry is an embedded document rather than a file name.
func isInlineDocument(value string) bool { return strings.ContainsAny(value, "\n{") }

// yamlScalarsAt returns the scalars at a path, descending into every list element.
func yamlScalarsAt(node *yaml.Node, keys ...string) []*yaml.Node {
	node = yamlnode.Resolve(node)
	switch {
	case node == nil || node.ShortTag() == "!!null": // a list whose elements are all commented out
		return nil
	case node.Kind == yaml.SequenceNode:
		var out []*yaml.Node
		for _, element := range node.Content {
			out = append(out, yamlScalarsAt(element, keys...)...)
		}
		return out
	case len(keys) > 0:
		return yamlScalarsAt(yamlnode.Follow(node, keys[0]), keys[1:]...)
	case node.Kind == yaml.ScalarNode:
		return []*yaml.Node{node}
	}
	return nil
}

func yamlString(mapping *yaml.Node, key string) string {
	if n := yamlnode.Follow(mapping, key); n != nil {
		return n.Value
	}
	return ""
}
