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
)

// base writes what all clusters share to base/, and the rest to a component per cluster, base/clusters/<cluster>. If a value differs, the
// base has the first cluster's, and every cluster's component sets its own.
func base(clusters []collected) (map[string][]byte, error) {
	w := writer{files: map[string][]byte{}, components: map[string]*component{}}
	w.add("base", "namespace.yaml", map[string]any{
		"apiVersion": "v1", "kind": "Namespace", "metadata": map[string]any{"name": clusters[0].Namespace},
	})
	common := []string{"namespace.yaml"}
	for _, key := range keys(clusters) {
		if name := w.object(clusters, key); name != "" {
			common = append(common, name)
		}
	}
	w.kustomization("base", "Kustomization", common, nil)
	for _, c := range clusters {
		if own := w.components[c.Name]; own != nil {
			w.kustomization(path.Join("base/clusters", c.Name), "Component", own.resources, own.patches)
		}
	}
	return w.files, w.err
}

// writer collects the files and keeps the first error.
type writer struct {
	files      map[string][]byte
	components map[string]*component
	err        error
}

// component holds the resources and patches that are specific to one cluster.
type component struct {
	resources []string
	patches   []map[string]any
}

func (w *writer) component(cluster string) *component {
	if w.components[cluster] == nil {
		w.components[cluster] = &component{}
	}
	return w.components[cluster]
}

func keys(clusters []collected) []string {
	all := map[string]bool{}
	for _, c := range clusters {
		for _, o := range c.objects {
			all[keyOf(o)] = true
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// object returns the object's file name in the base, or "" if only some clusters have the object.
func (w *writer) object(clusters []collected, key string) string {
	var versions []any
	var having []string
	for _, c := range clusters {
		for _, o := range c.objects {
			if keyOf(o) == key {
				versions, having = append(versions, o), append(having, c.Name)
			}
		}
	}
	first, _ := versions[0].(map[string]any)
	name := strings.ToLower(text(first, "kind")) + "-" + strings.ReplaceAll(nameOf(first), ":", "-") + ".yaml"
	if len(having) < len(clusters) {
		for i, cluster := range having {
			object, _ := versions[i].(map[string]any)
			w.add(path.Join("base/clusters", cluster), name, object)
			w.component(cluster).resources = append(w.component(cluster).resources, name)
		}
		return ""
	}
	shared, operations := common(versions, "")
	object, _ := shared.(map[string]any)
	w.add("base", name, object)
	for i, cluster := range having {
		if len(operations[i]) > 0 {
			w.patch(cluster, object, operations[i])
		}
	}
	return name
}

// patch adds the JSON patch (RFC 6902) that turns the shared object into the cluster's version.
func (w *writer) patch(cluster string, object map[string]any, operations []operation) {
	target := map[string]any{
		"version": text(object, "apiVersion"), "kind": text(object, "kind"),
		"name": "^" + strings.ReplaceAll(nameOf(object), ".", `\.`) + "$",
	}
	if group, version, found := strings.Cut(text(object, "apiVersion"), "/"); found {
		target["group"], target["version"] = group, version
	}
	file := "patch-" + strings.ToLower(text(object, "kind")) + "-" + nameOf(object) + ".yaml"
	w.yaml(path.Join("base/clusters", cluster, file), "# Overrides for this "+text(object, "kind")+" in cluster "+cluster+".\n", operations)
	own := w.component(cluster)
	own.patches = append(own.patches, map[string]any{"path": file, "target": target})
}

func (w *writer) add(dir, name string, object map[string]any) {
	w.yaml(path.Join(dir, name), "", object)
}

func (w *writer) kustomization(dir, kind string, resources []string, patches []map[string]any) {
	version := "kustomize.config.k8s.io/v1beta1"
	head := "# Manifests exported from the running database, without server-populated fields. The overlays from `quorate render`\n" +
		"# set the namespace, replicas and image.\n"
	if kind == "Component" {
		version = "kustomize.config.k8s.io/v1alpha1"
		head = "# Resources and patches specific to cluster " + path.Base(dir) + ". Its overlay applies them on top of the base.\n"
	}
	k := map[string]any{"apiVersion": version, "kind": kind}
	if len(resources) > 0 {
		k["resources"] = resources
	}
	if len(patches) > 0 {
		k["patches"] = patches
	}
	w.yaml(path.Join(dir, "kustomization.yaml"), head, k)
}

func (w *writer) yaml(name, head string, value any) {
	var out bytes.Buffer
	out.WriteString(head)
	enc := yaml.NewEncoder(&out)
	enc.SetIndent(2)
	if err := enc.Encode(value); err != nil && w.err == nil {
		w.err = fmt.Errorf("cannot write %s: %w", name, err)
	}
	w.files[name] = out.Bytes()
}

type operation struct {
	Op    string `yaml:"op"`
	Path  string `yaml:"path"`
	Value any    `yaml:"value"`
}

// common returns what several values share and, for each, the operations that restore it. For differing scalars it uses the first; keys
// that some values lack are omitted.
func common(versions []any, at string) (any, [][]operation) {
	operations := make([][]operation, len(versions))
	if !slices.ContainsFunc(versions, func(v any) bool { return !reflect.DeepEqual(v, versions[0]) }) {
		return versions[0], operations
	}
	if maps, ok := every[map[string]any](versions); ok {
		return commonMap(maps, at)
	}
	if lists, ok := every[[]any](versions); ok && sameLength(lists) {
		return commonList(lists, at)
	}
	for i, v := range versions {
		operations[i] = []operation{{Op: "replace", Path: at, Value: v}}
	}
	return versions[0], operations
}

func commonMap(versions []map[string]any, at string) (any, [][]operation) {
	out, operations := map[string]any{}, make([][]operation, len(versions))
	all := map[string]bool{}
	for _, v := range versions {
		for key := range v {
			all[key] = true
		}
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		path := at + "/" + strings.NewReplacer("~", "~0", "/", "~1").Replace(key)
		var values []any
		for _, v := range versions {
			if value, ok := v[key]; ok {
				values = append(values, value)
			}
		}
		if len(values) < len(versions) {
			for i, v := range versions {
				if value, ok := v[key]; ok {
					operations[i] = append(operations[i], operation{Op: "add", Path: path, Value: value})
				}
			}
			continue
		}
		value, more := common(values, path)
		out[key] = value
		for i := range more {
			operations[i] = append(operations[i], more[i]...)
		}
	}
	return out, operations
}

func commonList(versions [][]any, at string) (any, [][]operation) {
	out, operations := make([]any, len(versions[0])), make([][]operation, len(versions))
	for i := range out {
		var values []any
		for _, v := range versions {
			values = append(values, v[i])
		}
		value, more := common(values, fmt.Sprintf("%s/%d", at, i))
		out[i] = value
		for j := range more {
			if len(more[j]) > 0 && (strings.HasSuffix(at, "/containers") || strings.HasSuffix(at, "/initContainers")) {
				// The patch must fail, not change another container, if one is later inserted into the base.
				operations[j] = append(operations[j], operation{"test", fmt.Sprintf("%s/%d/name", at, i), text(value, "name")})
			}
			operations[j] = append(operations[j], more[j]...)
		}
	}
	return out, operations
}

func every[T any](versions []any) ([]T, bool) {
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

func sameLength(lists [][]any) bool {
	return !slices.ContainsFunc(lists, func(l []any) bool { return len(l) != len(lists[0]) })
}
