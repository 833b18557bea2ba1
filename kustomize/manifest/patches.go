package manifest

import (
	"bytes"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// jsonPatchOperation is one operation of a JSON patch (RFC 6902).
type jsonPatchOperation struct {
	Op    string `yaml:"op"`
	Path  string `yaml:"path"`
	Value any    `yaml:"value"`
}

const containersPath = "/spec/template/spec/containers/"

var containerFieldPattern = regexp.MustCompile(`^` + containersPath + `(\d+)/(.+)$`)

// parseJSONPatches returns the JSON patches in a file: the file itself, or the inline patches of a kustomization.
func parseJSONPatches(file []byte) [][]jsonPatchOperation {
	if !bytes.Contains(file, []byte(containersPath)) || yamlnode.Check(file) != nil {
		return nil
	}
	var operations []jsonPatchOperation
	if yaml.Unmarshal(file, &operations) == nil {
		return [][]jsonPatchOperation{operations}
	}
	type entry struct {
		Patch string `yaml:"patch"`
	}
	var kustomization struct {
		Patches []entry `yaml:"patches"`
		Legacy  []entry `yaml:"patchesJson6902"`
	}
	_ = yaml.Unmarshal(file, &kustomization) // any other file has no patches
	var out [][]jsonPatchOperation
	for _, e := range slices.Concat(kustomization.Patches, kustomization.Legacy) {
		out = append(out, parseJSONPatches([]byte(e.Patch))...)
	}
	return out
}

// CheckPatchTargets reports JSON patches in a file that address a container by index, without testing its name, and changed a sidecar
// instead of the database. kustomize inserts new containers first, so adding a sidecar shifts the indexes. The built objects show
// which container was changed.
func CheckPatchTargets(t *regions.Topology, c regions.Cluster, file []byte, objects []map[string]any) []Finding {
	var out []Finding
	for _, patch := range parseJSONPatches(file) {
		for _, sts := range objects {
			if regions.IsKind(sts, "StatefulSet") {
				w := NewWorkload(t, c, sts, objects)
				out = slices.Concat(out, w.checkPatchTarget(patch), w.checkShiftedIndexes(t, patch))
			}
		}
	}
	return out
}

func (w *Workload) checkPatchTarget(patch []jsonPatchOperation) []Finding {
	containers, _ := nestedMap(w.statefulSet, "spec", "template", "spec")["containers"].([]any)
	database := slices.IndexFunc(containers, func(c any) bool { return valueAtPointer(c, "name") == w.database.Name })
	if database < 0 {
		return nil
	}
	skip := map[string]bool{} // indexes whose name is tested, or that are already reported
	var out []Finding
	for _, op := range patch {
		match := containerFieldPattern.FindStringSubmatch(op.Path)
		if match == nil || skip[match[1]] {
			continue
		}
		index, field := match[1], match[2]
		if op.Op == "test" {
			skip[index] = field == "name"
			continue
		}
		at := slices.IndexFunc(containers, func(c any) bool { return op.isAppliedTo(c, field) })
		if at < 0 || op.isAppliedTo(containers[database], field) {
			continue
		}
		skip[index] = true
		hint := fmt.Sprintf("use a strategic merge patch, which selects the container by name. If you need a JSON patch, use index %d "+
			"and start the patch with {op: test, path: %s%d/name, value: %s}. If you meant to patch the sidecar, start the patch with a "+
			"\"test\" operation for the sidecar's name", database, containersPath, database, w.database.Name)
		out = append(out, w.newFinding(load.CodePatchTargetsSidecar, op.Path, hint,
			"the patch of containers/%s/%s changes container %v, not the database container %s", index, field,
			valueAtPointer(containers[at], "name"), w.database.Name))
	}
	return out
}

var listEntryPattern = regexp.MustCompile(`^` + containersPath + `\d+/(command|env)/[1-9]\d*`)

// checkShiftedIndexes reports operations that may have been written for the static member list, whose flags are variables by default.
// Inserting an entry is harmless, and a test operation would fail.
func (w *Workload) checkShiftedIndexes(t *regions.Topology, patch []jsonPatchOperation) (out []Finding) {
	if !t.UsesPodDefault(regions.SettingMembership) {
		return nil
	}
	tested := map[string]bool{}
	for _, op := range patch {
		entry := listEntryPattern.FindString(op.Path)
		switch {
		case op.Op == "test":
			tested[entry] = true
		case entry != "" && !tested[entry] && (op.Op != "add" || op.Path != entry):
			out = append(out, w.newFinding(load.CodePatchIndexShifted, op.Path,
				"check the result with `quorate render`, and then set `membership: dynamic`. If the index is for the static member list, "+
					"correct it first, or set `membership: static`",
				"the entry at %s depends on spec.membership, whose default has changed to dynamic", op.Path))
		}
	}
	return out
}

// isAppliedTo reports whether a field of the container holds the result of the operation.
func (op jsonPatchOperation) isAppliedTo(container any, field string) bool {
	same := func(value any) bool { return fmt.Sprint(value) == fmt.Sprint(op.Value) }
	switch parent, last := splitJSONPointer(field); {
	case op.Op == "remove":
		return valueAtPointer(container, field) == nil
	case last == "-" || strings.Trim(last, "0123456789") == "":
		items, _ := valueAtPointer(container, parent).([]any)
		return slices.ContainsFunc(items, same)
	}
	built := valueAtPointer(container, field)
	if added, isList := op.Value.([]any); isList { // later operations may have appended to it
		items, _ := built.([]any)
		return items != nil && len(items) >= len(added) && same(items[:len(added)])
	}
	return same(built)
}

func splitJSONPointer(pointer string) (parent, last string) {
	at := strings.LastIndex(pointer, "/")
	return pointer[:max(at, 0)], pointer[at+1:]
}

// valueAtPointer follows a JSON pointer without its leading slash. It returns nil if there is no such value.
func valueAtPointer(value any, pointer string) any {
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
