package jobfiles

import (
	"path"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
)

// The directories to which a rendering copies the user's files.
const (
	renderedBase   = "base/"
	renderedCopies = "topology/"
)

// referencedFiles returns the user's files that the overlays reach, by their path relative to the topology file. A rendering has whole
// directories, whose other files may be large or secret.
func referencedFiles(d *session.Deployment) map[string][]byte {
	t, out := d.Topology, map[string][]byte{}
	w := referenceWalker{files: d.Rendering.Files, reached: map[string]bool{}}
	for _, overlay := range d.Rendering.Overlays {
		w.visitDir(overlay.Dir)
		for _, c := range t.CustomizationsOf(overlay.Cluster) {
			if c.Patch.Path != "" {
				out[path.Clean(c.Patch.Path)] = w.files[path.Join(overlay.Dir, renderedCopies, c.Patch.Path)]
			}
		}
	}
	for name := range w.reached {
		if file, isCopy := strings.CutPrefix(name, renderedCopies); isCopy {
			out[file] = w.files[name]
		} else if t.Spec.Base != "" && strings.HasPrefix(name, renderedBase) {
			inBase, _ := filepath.Rel(w.base, name) // both are relative to the rendering
			out[path.Join(t.Spec.Base, filepath.ToSlash(inBase))] = w.files[name]
		}
	}
	if t.ProfileSource != nil {
		out[path.Join(t.Spec.Profile, profiles.FileName)] = t.ProfileSource.Definition
	}
	return out
}

// referenceWalker follows every value of a kustomization that names a file or a directory, so it needs no list of kustomize's fields.
type referenceWalker struct {
	files   map[string][]byte
	reached map[string]bool
	base    string // the first directory below renderedBase that an overlay includes, which is spec.base
}

func (w *referenceWalker) visitDir(dir string) {
	for _, name := range []string{"kustomization.yaml", "kustomization.yml", "Kustomization"} {
		file := path.Join(dir, name)
		if w.files[file] == nil || w.reached[file] {
			continue
		}
		if w.reached[file] = true; w.base == "" && strings.HasPrefix(file, renderedBase) {
			w.base = dir
		}
		walkYAML(w.files[file], func(n *yaml.Node) { w.follow(dir, n) })
	}
}

// follow visits what a value names. dir is the directory of the kustomization.
func (w *referenceWalker) follow(dir string, n *yaml.Node) {
	if n.Kind != yaml.ScalarNode || n.Value == "" {
		return
	}
	_, afterKey, _ := strings.Cut(n.Value, "=") // a generator's KEY=FILE
	for _, name := range []string{n.Value, afterKey} {
		target := path.Join(dir, name)
		w.visitDir(target)
		if data, isFile := w.files[target]; isFile && !w.reached[target] {
			w.reached[target] = true
			walkYAML(data, func(config *yaml.Node) {
				if valueOf(config, "apiVersion").Value == "builtin" { // a generator or transformer, which can name more files
					walkNode(config, func(n *yaml.Node) { w.follow(dir, n) })
				}
			})
		}
	}
}

// walkYAML visits the values of all documents up to the first syntax error, including those of YAML that is embedded in a string.
func walkYAML(data []byte, visit func(*yaml.Node)) {
	documents, _ := yamlnode.Documents(texts.Decode(data))
	for _, document := range documents {
		if root := yamlnode.Root(document); root.Kind != yaml.ScalarNode {
			walkNode(root, visit)
		}
	}
}

// walkNode follows no aliases, because it visits their anchors.
func walkNode(n *yaml.Node, visit func(*yaml.Node)) {
	visit(n)
	if n.Kind == yaml.ScalarNode && strings.ContainsAny(n.Value, "\n{") {
		walkYAML([]byte(n.Value), visit)
	}
	for i, child := range n.Content {
		if n.Kind != yaml.MappingNode || i%2 == 1 {
			walkNode(child, visit)
		}
	}
}

// valueOf returns the value of a key in a mapping, or an empty node.
func valueOf(n *yaml.Node, key string) *yaml.Node {
	return yamlnode.Resolve(yamlnode.At(n, key))
}
