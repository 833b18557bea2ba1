package adopt

import (
	"bytes"
	"fmt"
	"maps"
	"path"
	"reflect"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/lists"
)

// generateBase writes what all clusters share to base/, and the rest to a component per cluster, base/clusters/<cluster>. If a value
// differs, the base has the first cluster's, and every cluster's component sets its own.
func generateBase(clusters []clusterInventory) (map[string][]byte, error) {
	w := baseWriter{files: map[string][]byte{}, components: map[string]*clusterComponent{}}
	w.writeManifest("base", "namespace.yaml", map[string]any{
		"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": clusters[0].Namespace},
	})
	common := []string{"namespace.yaml"}
	for _, key := range distinctObjectKeys(clusters) {
		if name := w.writeObject(clusters, key); name != "" {
			common = append(common, name)
		}
	}
	w.writeKustomization("base", "Kustomization", common, nil)
	for _, c := range clusters {
		if comp := w.components[c.Name]; comp != nil {
			w.writeKustomization(path.Join("base/clusters", c.Name), "Component", comp.resources, comp.patches)
		}
	}
	return w.files, w.err
}

// baseWriter collects the files and keeps the first error.
type baseWriter struct {
	files      map[string][]byte
	components map[string]*clusterComponent
	err        error
}

// clusterComponent holds the resources and patches that are specific to one cluster.
type clusterComponent struct {
	resources []string
	patches   []map[string]any
}

func (w *baseWriter) componentFor(cluster string) *clusterComponent {
	if w.components[cluster] == nil {
		w.components[cluster] = &clusterComponent{}
	}
	return w.components[cluster]
}

func distinctObjectKeys(clusters []clusterInventory) []string {
	all := map[string]bool{}
	for _, c := range clusters {
		for _, o := range c.objects {
			all[objectKey(o)] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// writeObject returns the object's file name in the base, or "" if only some clusters have the object.
func (w *baseWriter) writeObject(clusters []clusterInventory, key string) string {
	var versions []any
	var presentIn []string
	for _, c := range clusters {
		for _, o := range c.objects {
			if objectKey(o) == key {
				versions, presentIn = append(versions, o), append(presentIn, c.Name)
			}
		}
	}
	first, _ := versions[0].(map[string]any)
	name := strings.ToLower(nestedString(first, "kind")) + "-" + strings.ReplaceAll(objectName(first), ":", "-") + ".yaml"
	if len(presentIn) < len(clusters) {
		for i, cluster := range presentIn {
			object, _ := versions[i].(map[string]any)
			w.writeManifest(path.Join("base/clusters", cluster), name, object)
			w.componentFor(cluster).resources = append(w.componentFor(cluster).resources, name)
		}
		return ""
	}
	shared, operations := factorCommonValue(versions, "")
	object, _ := shared.(map[string]any)
	w.writeManifest("base", name, object)
	for i, cluster := range presentIn {
		if len(operations[i]) > 0 {
			w.writeClusterPatch(cluster, object, operations[i])
		}
	}
	return name
}

// writeClusterPatch adds the JSON patch (RFC 6902) that turns the shared object into the cluster's version.
func (w *baseWriter) writeClusterPatch(cluster string, object map[string]any, operations []jsonPatchOperation) {
	target := map[string]any{
		"version": nestedString(object, "apiVersion"), "kind": nestedString(object, "kind"),
		"name": "^" + strings.ReplaceAll(objectName(object), ".", `\.`) + "$",
	}
	if group, version, found := strings.Cut(nestedString(object, "apiVersion"), "/"); found {
		target["group"], target["version"] = group, version
	}
	file := "patch-" + strings.ToLower(nestedString(object, "kind")) + "-" + objectName(object) + ".yaml"
	w.writeYAML(path.Join("base/clusters", cluster, file), "# Overrides for this "+nestedString(object, "kind")+" in cluster "+cluster+
		".\n", operations)
	comp := w.componentFor(cluster)
	comp.patches = append(comp.patches, map[string]any{"path": file, "target": target})
}

func (w *baseWriter) writeManifest(dir, name string, object map[string]any) {
	w.writeYAML(path.Join(dir, name), "", object)
}

func (w *baseWriter) writeKustomization(dir, kind string, resources []string, patches []map[string]any) {
	version := "kustomize.config.k8s.io/v1beta1"
	header := "# Manifests exported from the running database, without server-populated fields. The overlays from `quorate render`\n" +
		"# set the namespace, replicas and image.\n"
	if kind == "Component" {
		version = "kustomize.config.k8s.io/v1alpha1"
		header = "# Resources and patches specific to cluster " + path.Base(dir) + ". Its overlay applies them on top of the base.\n"
	}
	k := map[string]any{"apiVersion": version, "kind": kind}
	if len(resources) > 0 {
		k["resources"] = resources
	}
	if len(patches) > 0 {
		k["patches"] = patches
	}
	w.writeYAML(path.Join(dir, "kustomization.yaml"), header, k)
}

func (w *baseWriter) writeYAML(name, header string, value any) {
	var out bytes.Buffer
	out.WriteString(header)
	enc := yaml.NewEncoder(&out)
	enc.SetIndent(2)
	if err := enc.Encode(value); err != nil && w.err == nil {
		w.err = fmt.Errorf("cannot write %s: %w", name, err)
	}
	w.files[name] = out.Bytes()
}

type jsonPatchOperation struct {
	Op    string `yaml:"op"`
	Path  string `yaml:"path"`
	Value any    `yaml:"value"`
}

// factorCommonValue returns what several values share and, for each, the operations that restore it. For differing scalars it uses the
// first; keys that some values lack are omitted.
func factorCommonValue(versions []any, pointer string) (any, [][]jsonPatchOperation) {
	operations := make([][]jsonPatchOperation, len(versions))
	if !slices.ContainsFunc(versions, func(v any) bool { return !reflect.DeepEqual(v, versions[0]) }) {
		return versions[0], operations
	}
	if maps, ok := castAll[map[string]any](versions); ok {
		return factorCommonMap(maps, pointer)
	}
	if lists, ok := castAll[[]any](versions); ok && haveSameLength(lists) {
		return factorCommonList(lists, pointer)
	}
	for i, v := range versions {
		operations[i] = []jsonPatchOperation{{Op: "replace", Path: pointer, Value: v}}
	}
	return versions[0], operations
}

func factorCommonMap(versions []map[string]any, pointer string) (any, [][]jsonPatchOperation) {
	out, operations := map[string]any{}, make([][]jsonPatchOperation, len(versions))
	all := map[string]bool{}
	for _, v := range versions {
		for key := range v {
			all[key] = true
		}
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		path := pointer + "/" + strings.NewReplacer("~", "~0", "/", "~1").Replace(key)
		var values []any
		for _, v := range versions {
			if value, ok := v[key]; ok {
				values = append(values, value)
			}
		}
		if len(values) < len(versions) {
			for i, v := range versions {
				if value, ok := v[key]; ok {
					operations[i] = append(operations[i], jsonPatchOperation{Op: "add", Path: path, Value: value})
				}
			}
			continue
		}
		value, more := factorCommonValue(values, path)
		out[key] = value
		for i := range more {
			operations[i] = append(operations[i], more[i]...)
		}
	}
	return out, operations
}

func factorCommonList(versions [][]any, pointer string) (any, [][]jsonPatchOperation) {
	out, operations := make([]any, len(versions[0])), make([][]jsonPatchOperation, len(versions))
	for i := range out {
		values := lists.Map(versions, func(v []any) any { return v[i] })
		value, more := factorCommonValue(values, fmt.Sprintf("%s/%d", pointer, i))
		out[i] = value
		for j := range more {
			if len(more[j]) > 0 && (strings.HasSuffix(pointer, "/containers") || strings.HasSuffix(pointer, "/initContainers")) {
				// The patch must fail, not change another container, if one is later inserted into the base.
				operations[j] = append(operations[j], jsonPatchOperation{
					"test", fmt.Sprintf("%s/%d/name", pointer, i),
					nestedString(value, "name"),
				})
			}
			operations[j] = append(operations[j], more[j]...)
		}
	}
	return out, operations
}

func castAll[T any](versions []any) ([]T, bool) {
	var out []T
	for _, v := range versions {
		typed, ok := v.(T)
		if !ok {
			return nil, false
		}
		out = append(out, typed)
	}
	return out, true
}

func haveSameLength(lists [][]any) bool {
	return !slices.ContainsFunc(lists, func(l []any) bool { return len(l) != len(lists[0]) })
}
