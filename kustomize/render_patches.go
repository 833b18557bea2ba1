package kustomize

import (
	"bytes"
	"embed"
	"fmt"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/regions"
)

// clusterComponentTemplates are the templates of the component in generatedComponentDir.
//
//go:embed own
var clusterComponentTemplates embed.FS

const (
	// referencedFilesDir holds copies of the components and patch files that a topology references, under their original paths.
	referencedFilesDir = "topology"
	// generatedComponentDir is the overlay component that holds quorate's patches if the topology has components. kustomize applies
	// components before patches, but the user's components must see this cluster's flags to append their own.
	generatedComponentDir = "cluster"
)

// overlayLayers are the components and patches that an overlay adds to its base.
type overlayLayers struct {
	// Components are paths relative to the overlay.
	Components []string
	// Patches is the YAML of the overlay's patches list, if any.
	Patches string
	// componentPatches is the YAML of the patches list in generatedComponentDir, if any.
	componentPatches string
}

// patchEntry is an entry of a kustomization's patches list.
type patchEntry struct {
	Target *regions.PatchTarget `yaml:"target,omitempty"`
	Patch  string               `yaml:"patch,omitempty"`
	Path   string               `yaml:"path,omitempty"`
}

// buildOverlayLayers returns the layers of a cluster. With a user base, most of quorate's patches come from the overlay template.
func buildOverlayLayers(t *regions.Topology, c regions.Cluster, v templateValues, hasUserBase bool) (overlayLayers, error) {
	var builtin, added []patchEntry
	if !hasUserBase && !t.HasStatefulSetPerZone() {
		builtin = append(builtin, patchEntry{Path: "statefulset.yaml"})
	}
	if settings, err := clusterOverridesPatch(t, c); err != nil {
		return overlayLayers{}, err
	} else if !hasUserBase && settings != "" {
		builtin = append(builtin, patchEntry{Target: memberStatefulSets(c), Patch: settings})
	}
	hostNetwork, err := hostNetworkPatches(t, v, hasUserBase)
	if err != nil {
		return overlayLayers{}, err
	}
	builtin = append(builtin, hostNetwork...)
	var l overlayLayers
	for _, a := range t.CustomizationsOf(c.Name) {
		switch {
		case a.Component != "":
			l.Components = append(l.Components, componentEntry(a.Component))
		case a.Patch.Path != "":
			added = append(added, patchEntry{Target: a.Patch.Target, Path: PatchCopy(a.Patch.Path)})
		default:
			added = append(added, patchEntry{Target: a.Patch.Target, Patch: a.Patch.Patch})
		}
	}
	if len(l.Components) > 0 && len(builtin) > 0 {
		l.Components = append([]string{generatedComponentDir}, l.Components...)
		if l.componentPatches, err = formatPatchList(builtin); err != nil {
			return overlayLayers{}, err
		}
		builtin = nil
	}
	if v.Schedules {
		l.Components = append([]string{namespaceDir, schedulesDir}, l.Components...)
	}
	l.Patches, err = formatPatchList(append(builtin, added...))
	return l, err
}

// memberStatefulSets omits the read replicas, which are rendered with the cluster's overrides.
func memberStatefulSets(c regions.Cluster) *regions.PatchTarget {
	target := &regions.PatchTarget{Group: "apps", Kind: "StatefulSet"}
	if c.ReadReplicas > 0 {
		target.LabelSelector = "app.kubernetes.io/component=database"
	}
	return target
}

// formatPatchList encodes patch entries, indented like the lists in the templates.
func formatPatchList(entries []patchEntry) (string, error) {
	if len(entries) == 0 {
		return "", nil
	}
	text, err := marshalIndentedYAML(entries)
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

// appendPatches relies on patches being the last field of the overlay's kustomization.
func (r Rendering) appendPatches(o Overlay, entries ...patchEntry) error {
	text, err := formatPatchList(entries)
	file := path.Join(o.Dir, "kustomization.yaml")
	if !bytes.Contains(r.Files[file], []byte("\npatches:\n")) {
		text = "patches:\n" + text
	}
	r.Files[file] = slices.Concat(r.Files[file], []byte(text+"\n"))
	return err
}

func marshalIndentedYAML(value any) (string, error) {
	var out strings.Builder
	encoder := yaml.NewEncoder(&out)
	encoder.SetIndent(2)
	if err := encoder.Encode(value); err != nil {
		return "", err
	}
	return out.String(), encoder.Close()
}

// jsonPatchOperation is one operation of a JSON patch (RFC 6902).
type jsonPatchOperation struct {
	Op    string `yaml:"op"`
	Path  string `yaml:"path"`
	Value any    `yaml:"value"`
}

// clusterOverridesPatch returns the patch with a cluster's image, resource and storage overrides, or "" if it has none. It assumes built-in
// manifests, whose StatefulSet has one container, and the PVC templates of that container and of each sidecar, in that order.
func clusterOverridesPatch(t *regions.Topology, c regions.Cluster) (string, error) {
	const container, pvc = "/spec/template/spec/containers/0", "/spec/volumeClaimTemplates/0/spec"
	var out []jsonPatchOperation
	if c.Image != "" {
		out = append(out, jsonPatchOperation{"replace", container + "/image", c.Image})
	}
	if len(c.Resources.Requests)+len(c.Resources.Limits) > 0 {
		requests, limits := t.ResourcesOf(c).WithDefaults()
		out = append(out, jsonPatchOperation{"add", container + "/resources", map[string]any{"requests": requests, "limits": limits}})
	}
	if c.Storage.ClassName != "" {
		out = append(out, jsonPatchOperation{"replace", pvc + "/storageClassName", c.Storage.ClassName})
		for i, sidecar := range t.ProfileFacts().Sidecars {
			at := fmt.Sprintf("/spec/volumeClaimTemplates/%d/spec/storageClassName", i+1)
			out = append(out, jsonPatchOperation{"replace", at, t.SidecarOf(sidecar.Name, c).Storage.ClassName})
		}
	}
	if c.Storage.Size != "" {
		out = append(out, jsonPatchOperation{"replace", pvc + "/resources/requests/storage", c.Storage.Size})
	}
	if len(out) == 0 {
		return "", nil
	}
	text, err := marshalIndentedYAML(out)
	if err != nil {
		return "", fmt.Errorf("cannot write the overrides for cluster %s: %w", c.Name, err)
	}
	return text, nil
}

// renderClusterComponent moves quorate's patches into generatedComponentDir, if the overlay needs that component.
func (l overlayLayers) renderClusterComponent(files map[string][]byte, dir string, v templateValues) error {
	if l.componentPatches == "" {
		return nil
	}
	if data, ok := files[path.Join(dir, "statefulset.yaml")]; ok && !v.PerZone {
		files[path.Join(dir, generatedComponentDir, "statefulset.yaml")] = data
		delete(files, path.Join(dir, "statefulset.yaml"))
	}
	v.Patches = l.componentPatches
	return renderTemplateFile(files, clusterComponentTemplates, "own/kustomization.yaml", path.Join(dir, generatedComponentDir,
		"kustomization.yaml"), v)
}
