package kustomize

import (
	"path"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/regions"
)

// fileFields returns the kustomization fields that reference files with objects, patches or settings (sigs.k8s.io/kustomize/api/types,
// Kustomization).
func fileFields() [][]string {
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

// dataFields returns the fields that reference ConfigMap or Secret data files, as path or key=path.
func dataFields() [][]string {
	var out [][]string
	for _, generator := range []string{"configMapGenerator", "secretGenerator"} {
		for _, field := range []string{"files", "envs", "env"} {
			out = append(out, []string{generator, field})
		}
	}
	return out
}

// outsideFile describes a file that kustomize's load restrictions reject.
const outsideFile = "is outside the kustomization's directory, so kustomize will not load it. Copy the file into that directory"

// checkFiles checks every file that a kustomization references. It converts manifests and patches to UTF-8, but not data files.
func (r *baseReader) checkFiles(file string, root *yaml.Node) {
	for _, at := range fileFields() {
		for _, n := range scalars(root, at...) {
			if !isInline(n.Value) && r.checkFile(file, at[0], n, n.Value) {
				r.toUTF8(path.Join(path.Dir(file), n.Value))
			}
		}
	}
	for _, at := range dataFields() {
		for _, n := range scalars(root, at...) {
			_, name, keyed := strings.Cut(n.Value, "=")
			if !keyed {
				name = n.Value
			}
			r.checkFile(file, at[0], n, name)
		}
	}
}

// checkFile reports whether kustomize can load a file, and records a problem if not.
func (r *baseReader) checkFile(file, field string, n *yaml.Node, name string) bool {
	dir := path.Dir(file)
	target := path.Join(dir, name)
	_, there := r.tree.files[target]
	why, odd := r.tree.odd[target]
	said := name
	if key, _, keyed := strings.Cut(n.Value, "="); keyed && field == "secretGenerator" {
		said = key + "=…" // it may be a password that belongs under literals
	}
	switch {
	case strings.Contains(name, "://"):
		r.report(file, n.Line, "%s: %q is a remote resource, which is not supported because its content can change. Copy it into "+
			"spec.base", field, said)
	case path.IsAbs(name) || !includes(dir, target):
		r.report(file, n.Line, "%s: %q %s", field, said, outsideFile)
	case odd:
		r.report(file, n.Line, "%s: %q %s", field, said, why)
	case !there:
		r.report(file, n.Line, "%s: file %q not found", field, said)
	default:
		return true
	}
	return false
}

// toUTF8 converts a manifest in place, and reports whether it succeeded.
func (r *baseReader) toUTF8(file string) bool {
	text := regions.InUTF8(r.tree.files[file])
	r.tree.files[file] = text
	if found, invalid := diagnoseYAML(text); invalid {
		r.notYAML(file, found)
		return false
	}
	return true
}
