package kustomize

import (
	"embed"
	"fmt"
	"path"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/regions"
)

// ownTemplates are the manifests of quorate's own component in an overlay.
//
//go:embed own
var ownTemplates embed.FS

const (
	// besideDir has copies of the files that a topology names beside itself, under the same paths.
	besideDir = "topology"
	// ownDir is a component of an overlay with quorate's own patches. It exists if the topology has components: kustomize
	// applies components before any patches, but these components must find the flags of this cluster to add theirs.
	ownDir = "cluster"
)

// layers are what an overlay adds to its base, in the order of kustomize: components, then patches.
type layers struct {
	// Components are kustomize components, relative to the overlay.
	Components []string
	// Patches has the entries of patches, as YAML; empty: none.
	Patches string
	// ownPatches has the patches of quorate's own component, if there is one.
	ownPatches string
}

// patchEntry is an entry of patches in a kustomization.
type patchEntry struct {
	Target *regions.PatchTarget `yaml:"target,omitempty"`
	Patch  string               `yaml:"patch,omitempty"`
	Path   string               `yaml:"path,omitempty"`
}

// layersOf returns what is added to the base in a cluster. A base of the user's own gets quorate's patches from its template.
func layersOf(t *regions.Topology, c regions.Cluster, overBase bool) (layers, error) {
	var own, added []patchEntry
	if !overBase && !t.SetPerZone() {
		own = append(own, patchEntry{Path: "statefulset.yaml"})
	}
	if settings, err := clusterPatch(t, c); err != nil {
		return layers{}, err
	} else if !overBase && settings != "" {
		own = append(own, patchEntry{Target: &regions.PatchTarget{Group: "apps", Kind: "StatefulSet"}, Patch: settings})
	}
	var l layers
	for _, a := range t.AdditionsOf(c.Name) {
		switch {
		case a.Component != "":
			l.Components = append(l.Components, path.Join("..", "..", besideDir, a.Component))
		case a.Patch.Path != "":
			added = append(added, patchEntry{Target: a.Patch.Target, Path: path.Join(besideDir, a.Patch.Path)})
		default:
			added = append(added, patchEntry{Target: a.Patch.Target, Patch: a.Patch.Patch})
		}
	}
	var err error
	if len(l.Components) > 0 && len(own) > 0 {
		l.Components = append([]string{ownDir}, l.Components...)
		if l.ownPatches, err = patchList(own); err != nil {
			return layers{}, err
		}
		own = nil
	}
	l.Patches, err = patchList(append(own, added...))
	return l, err
}

// patchList writes the entries of patches, indented like the lists in the templates.
func patchList(entries []patchEntry) (string, error) {
	if len(entries) == 0 {
		return "", nil
	}
	text, err := indented(entries)
	if err != nil {
		return "", fmt.Errorf("cannot write the patches: %w", err)
	}
	lines := strings.Split(strings.TrimSuffix(text, "\n"), "\n")
	for i, line := range lines {
		if line != "" {
			lines[i] = "  " + line
		}
	}
	return strings.Join(lines, "\n"), nil
}

// indented returns a value as YAML, with two spaces per level.
func indented(value any) (string, error) {
	var out strings.Builder
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(value); err != nil {
		return "", err
	}
	return out.String(), encoder.Close()
}

// operation is an operation of a JSON patch (RFC 6902).
type operation struct {
	Op    string `yaml:"op"`
	Path  string `yaml:"path"`
	Value any    `yaml:"value"`
}

// clusterPatch returns the patch with the settings in which a cluster differs from all others, for the manifests of a profile.
// It is empty if there are none. The profile's StatefulSet has one container and one volume.
func clusterPatch(t *regions.Topology, c regions.Cluster) (string, error) {
	const container, claim = "/spec/template/spec/containers/0", "/spec/volumeClaimTemplates/0/spec"
	var out []operation
	if c.Image != "" {
		out = append(out, operation{"replace", container + "/image", c.Image})
	}
	if len(c.Resources.Requests)+len(c.Resources.Limits) > 0 {
		requests, limits := requestsAndLimits(t.ResourcesOf(c))
		out = append(out, operation{"add", container + "/resources", map[string]any{"requests": requests, "limits": limits}})
	}
	if c.Storage.ClassName != "" {
		out = append(out, operation{"replace", claim + "/storageClassName", c.Storage.ClassName})
	}
	if c.Storage.Size != "" {
		out = append(out, operation{"replace", claim + "/resources/requests/storage", c.Storage.Size})
	}
	if len(out) == 0 {
		return "", nil
	}
	text, err := indented(out)
	if err != nil {
		return "", fmt.Errorf("cannot write the overrides for cluster %s: %w", c.Name, err)
	}
	return text, nil
}

// separateOwn moves quorate's patches of an overlay into a component of their own, if there is one.
func (l layers) separateOwn(files map[string][]byte, dir string, v values) error {
	if l.ownPatches == "" {
		return nil
	}
	if data, ok := files[path.Join(dir, "statefulset.yaml")]; ok && !v.PerZone {
		files[path.Join(dir, ownDir, "statefulset.yaml")] = data
		delete(files, path.Join(dir, "statefulset.yaml"))
	}
	v.Patches = l.ownPatches
	return expandTemplate(files, ownTemplates, "own/kustomization.yaml", path.Join(dir, ownDir, "kustomization.yaml"), v)
}
