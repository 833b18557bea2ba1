package manifest

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/regions"
)

// operation is one operation of a JSON patch (RFC 6902).
type operation struct {
	Op    string `yaml:"op"`
	Path  string `yaml:"path"`
	Value any    `yaml:"value"`
}

const containersPath = "/spec/template/spec/containers/"

var containerField = regexp.MustCompile(`^` + containersPath + `(\d+)/(.+)$`)

// patchesIn returns the JSON patches in a file: the file itself, or the inline patches of a kustomization.
func patchesIn(file []byte) [][]operation {
	if !bytes.Contains(file, []byte(containersPath)) {
		return nil
	}
	var operations []operation
	if yaml.Unmarshal(file, &operations) == nil {
		return [][]operation{operations}
	}
	type entry struct {
		Patch string `yaml:"patch"`
	}
	var kustomization struct {
		Patches []entry `yaml:"patches"`
		Legacy  []entry `yaml:"patchesJson6902"`
	}
	_ = yaml.Unmarshal(file, &kustomization) // any other file has no patches
	var out [][]operation
	for _, e := range slices.Concat(kustomization.Patches, kustomization.Legacy) {
		out = append(out, patchesIn([]byte(e.Patch))...)
	}
	return out
}

// MisdirectedPatches reports JSON patches in a file that address a container by index, without testing its name, and changed a sidecar
// instead of the database. kustomize inserts new containers first, so adding a sidecar shifts the indexes. The built objects show
// which container was changed.
func MisdirectedPatches(t *regions.Topology, c regions.Cluster, file []byte, objects []map[string]any) []Finding {
	var out []Finding
	for _, patch := range patchesIn(file) {
		for _, set := range objects {
			if regions.IsKind(set, "StatefulSet") {
				out = append(out, NewWorkload(t, c, set, objects).misdirected(patch)...)
			}
		}
	}
	return out
}

func (w *Workload) misdirected(patch []operation) []Finding {
	containers, _ := mapAt(w.set, "spec", "template", "spec")["containers"].([]any)
	database := slices.IndexFunc(containers, func(c any) bool { return valueAt(c, "name") == w.database.Name })
	if database < 0 {
		return nil
	}
	skip := map[string]bool{} // indexes whose name is tested, or that are already reported
	var out []Finding
	for _, op := range patch {
		match := containerField.FindStringSubmatch(op.Path)
		if match == nil || skip[match[1]] {
			continue
		}
		index, field := match[1], match[2]
		if op.Op == "test" {
			skip[index] = field == "name"
			continue
		}
		at := slices.IndexFunc(containers, func(c any) bool { return op.showsIn(c, field) })
		if at < 0 || op.showsIn(containers[database], field) {
			continue
		}
		skip[index] = true
		hint := fmt.Sprintf("use a strategic merge patch, which selects the container by name. If you need a JSON patch, use index %d "+
			"and start the patch with {op: test, path: %s%d/name, value: %s}. If you meant to patch the sidecar, start the patch with a "+
			"\"test\" operation for the sidecar's name", database, containersPath, database, w.database.Name)
		out = append(out, w.finding(regions.CodePatchTargetsSidecar, op.Path, hint,
			"the patch of containers/%s/%s changes container %v, not the database container %s", index, field,
			valueAt(containers[at], "name"), w.database.Name))
	}
	return out
}

// showsIn reports whether a field of the container holds the result of the operation.
func (op operation) showsIn(container any, field string) bool {
	same := func(value any) bool { return fmt.Sprint(value) == fmt.Sprint(op.Value) }
	switch parent, last := cutLast(field); {
	case op.Op == "remove":
		return valueAt(container, field) == nil
	case last == "-" || strings.Trim(last, "0123456789") == "":
		items, _ := valueAt(container, parent).([]any)
		return slices.ContainsFunc(items, same)
	}
	built := valueAt(container, field)
	if added, isList := op.Value.([]any); isList { // later operations may have appended to it
		items, _ := built.([]any)
		return items != nil && len(items) >= len(added) && same(items[:len(added)])
	}
	return same(built)
}

func cutLast(pointer string) (parent, last string) {
	at := strings.LastIndex(pointer, "/")
	return pointer[:max(at, 0)], pointer[at+1:]
}

// valueAt follows a JSON pointer without its leading slash. It returns nil if there is no such value.
func valueAt(value any, pointer string) any {
	for segment := range strings.SplitSeq(pointer, "/") {
		switch v := value.(type) {
		case map[string]any:
			value = v[strings.NewReplacer("~1", "/", "~0", "~").Replace(segment)]
		case []any:
			index, err := strconv.Atoi(segment)
			if err != nil || index < 0 || index >= len(v) {
				return nil
			}
			value = v[index]
		default:
			return nil
		}
	}
	return value
}
