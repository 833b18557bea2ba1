package kustomize

import (
	"embed"
	"fmt"
	"path"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/regions"
)

// ownTemplates are the templates of the component in clusterComponentDir.
//
//go:embed own
var ownTemplates embed.FS

const (
	// besideDir holds copies of the components and patch files that a topology references, under their original paths.
	besideDir = "topology"
	// ownDir is the overlay component that holds quorate's patches if the topology has components. kustomize applies components before
	// patches, but the user's components must see this cluster's flags to append their own.
	ownDir = "cluster"
)

// layers are the components and patches that an overlay adds to its base.
type layers struct {
	// Components are paths relative to the overlay.
	Components []string
	// Patches is the YAML of the overlay's patches list, if any.
	Patches string
	// ownPatches is the YAML of the patches list in clusterComponentDir, if any.
	ownPatches string
}

// patchEntry is an entry of a kustomization's patches list.
type patchEntry struct {
	Target *regions.PatchTarget `yaml:"target,omitempty"`
	Patch  string               `yaml:"patch,omitempty"`
	Path   string               `yaml:"path,omitempty"`
}

// layersOf returns the layers of a cluster. With a user base, quorate's patches come from the overlay template instead.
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

// patchList encodes patch entries, indented like the lists in the templates.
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

func indented(value any) (string, error) {
	var out strings.Builder
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(value); err != nil {
		return "", err
	}
	return out.String(), encoder.Close()
}

// operation is one operation of a JSON patch (RFC 6902).
type operation struct {
	Op    string `yaml:"op"`
	Path  string `yaml:"path"`
	Value any    `yaml:"value"`
}

// clusterPatch returns the patch with a cluster's image, resource and storage overrides, or "" if it has none. It assumes built-in
// manifests, whose StatefulSet has one container and one PVC template.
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

// separateOwn moves quorate's patches into clusterComponentDir, if the overlay needs that component.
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
