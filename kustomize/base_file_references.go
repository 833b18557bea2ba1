package kustomize

import (
	"path"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/texts"
)

// manifestFileFields returns the kustomization fields that reference files with objects, patches or settings
// (sigs.k8s.io/kustomize/api/types, Kustomization).
func manifestFileFields() [][]string {
	return [][]string{
		{"crds"},
		{"configurations"},
		{"openapi", "path"},
		{"patchesStrategicMerge"},
		{"patches", "path"},
		{"patchesJson6902", "path"},
		{"replacements", "path"},
	}
}

// generatorFileFields returns the fields that reference ConfigMap or Secret data files, as path or key=path.
func generatorFileFields() [][]string {
	var out [][]string
	for _, generator := range []string{"configMapGenerator", "secretGenerator"} {
		for _, field := range []string{"files", "envs", "env"} {
			out = append(out, []string{generator, field})
		}
	}
	return out
}

// msgFileOutsideRoot describes a file that kustomize's load restrictions reject.
const msgFileOutsideRoot = "is outside the kustomization's directory, so kustomize will not load it. Copy the file into that directory"

// checkFileReferences checks every file that a kustomization references. It converts manifests and patches to UTF-8, but not data files.
func (r *baseReader) checkFileReferences(file string, root *yaml.Node) {
	if line, cause := findInlineNonObject(root); cause != "" {
		r.reportProblem(file, line, "%s", cause)
	}
	for _, at := range manifestFileFields() {
		for _, n := range yamlScalarsAt(root, at...) {
			if !isInlineDocument(n.Value) && r.checkFileReference(file, at[0], n, n.Value) {
				r.checkDocuments(path.Join(path.Dir(file), n.Value), at[0])
			}
		}
	}
	for _, at := range generatorFileFields() {
		for _, n := range yamlScalarsAt(root, at...) {
			_, name, keyed := strings.Cut(n.Value, "=")
			if !keyed {
				name = n.Value
			}
			r.checkFileReference(file, at[0], n, name)
		}
	}
}

// checkFileReference reports whether kustomize can load a file, and records a problem if not.
func (r *baseReader) checkFileReference(file, field string, n *yaml.Node, name string) bool {
	dir := path.Dir(file)
	target := path.Join(dir, name)
	_, exists := r.tree.files[target]
	reason, unreadable := r.tree.unreadable[target]
	displayName := name
	if key, _, keyed := strings.Cut(n.Value, "="); keyed && field == "secretGenerator" {
		displayName = key + "=…" // it may be a password that belongs under literals
	}
	switch {
	case strings.Contains(name, "://"):
		r.reportProblem(file, n.Line, "%s: %q is a remote resource, which is not supported because its content can change. Copy it into "+
			"spec.base", field, displayName)
	case path.IsAbs(name) || !isWithinDir(dir, target):
		r.reportProblem(file, n.Line, "%s: %q %s", field, displayName, msgFileOutsideRoot)
	case unreadable:
		r.reportProblem(file, n.Line, "%s: %q %s", field, displayName, reason)
	case !exists:
		r.reportProblem(file, n.Line, "%s: file %q not found", field, displayName)
	default:
		return true
	}
	return false
}

// convertToUTF8 converts a manifest in place, and reports whether it succeeded.
func (r *baseReader) convertToUTF8(file string) bool {
	text := texts.Decode(r.tree.files[file])
	r.tree.files[file] = text
	if found, invalid := diagnoseInvalidYAML(text); invalid {
		r.reportInvalidYAML(file, found)
		return false
	}
	return true
}

// checkDocuments converts a file to UTF-8, and reports whether its documents suit the kustomization's field that lists it.
func (r *baseReader) checkDocuments(file, field string) bool {
	if !r.convertToUTF8(file) {
		return false
	}
	line, cause := findNonObject(r.tree.files[file], field)
	if cause != "" {
		r.reportProblem(file, line, "%s", cause)
	}
	return cause == ""
}
