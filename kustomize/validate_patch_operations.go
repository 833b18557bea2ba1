package kustomize

import (
	"encoding/json"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
	jsonpatch "gopkg.in/evanphx/json-patch.v4"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// ExplainPatchFailure finds the operation of a JSON patch that does not apply, because kustomize's error names no object. The patch is an
// addition of the overlay, or is listed by that component. objects are the overlay's, without the addition. The message has no value from
// a patch or an object, and is empty if no such operation was found.
func (r Rendering) ExplainPatchFailure(o Overlay, a regions.Customization, objects []map[string]any) (message, hint string) {
	entries := []patchEntry{{Target: a.Patch.Target, Patch: a.Patch.Patch, Path: a.Patch.Path}}
	copyOf := func(name string) string { return path.Join(o.Dir, PatchCopy(name)) }
	if dir := r.ComponentCopy(a.Component); a.Component != "" {
		entries, copyOf = r.listedPatches(dir), func(name string) string { return path.Join(dir, name) }
	}
	objects = slices.Clone(objects)
	for i, entry := range entries {
		text, name := []byte(entry.Patch), "the patch"
		switch {
		case entry.Path != "":
			text, name = r.Files[copyOf(entry.Path)], texts.SafeValue(entry.Path)
		case a.Component != "":
			name = fmt.Sprintf("the component's patches[%d]", i)
		}
		var operations []map[string]any
		if entry.Target == nil || yaml.Unmarshal(text, &operations) != nil {
			continue // a strategic merge patch
		}
		if message, hint = applyToTargets(*entry.Target, operations, objects); message != "" {
			return name + " does not apply to " + message, hint
		}
	}
	return "", ""
}

func (r Rendering) listedPatches(dir string) []patchEntry {
	var listed struct {
		Patches []patchEntry `yaml:"patches"`
		Legacy  []patchEntry `yaml:"patchesJson6902"`
	}
	for _, name := range []string{"kustomization.yaml", "kustomization.yml", "Kustomization"} {
		_ = yaml.Unmarshal(r.Files[path.Join(dir, name)], &listed) // kustomize reports a syntax error
	}
	return append(listed.Patches, listed.Legacy...)
}

// applyToTargets replaces the matching objects with their patched versions, and describes the first failure.
func applyToTargets(target regions.PatchTarget, operations, objects []map[string]any) (message, hint string) {
	var patched []map[string]any
	var failed map[string]any
	for i, object := range objects {
		if !targetMatchesObject(target, object) {
			continue
		}
		result, reason := applyOperations(object, operations)
		if reason == "" {
			objects[i], patched = result, append(patched, object)
		} else if failed == nil {
			failed, message = object, fmt.Sprintf("%v %s: %s", object["kind"], texts.SafeValue(objectName(object)), reason)
		}
	}
	if failed == nil || len(patched) == 0 {
		return message, "correct the operation; `quorate render -o DIR` without the patch shows the objects. To create missing fields, " +
			"use a strategic merge patch"
	}
	names := strings.Join(lists.Map(patched, objectName), "|")
	if selector := distinguishingLabel(patched, failed); selector != "" {
		return message, fmt.Sprintf("it applies to %s. To patch only that, add `labelSelector: %s` to the target", names, selector)
	}
	return message, fmt.Sprintf("it applies to %s. To patch only that, set `name: %s` in the target", names, names)
}

// distinguishingLabel returns a label that all wanted objects have and the other lacks, or "".
func distinguishingLabel(wanted []map[string]any, other map[string]any) string {
	labels := asMap(nestedField(wanted[0], "metadata", "labels"))
	for _, key := range slices.Sorted(maps.Keys(labels)) {
		selector := fmt.Sprintf("%s=%v", key, labels[key])
		matches := func(o map[string]any) bool { return selectorMatchesMetadata(selector, o, "labels") }
		if !matches(other) && len(lists.Filter(wanted, matches)) == len(wanted) {
			return selector
		}
	}
	return ""
}

func applyOperations(object map[string]any, operations []map[string]any) (result map[string]any, reason string) {
	for i, operation := range operations {
		document, _ := json.Marshal(object) // it was decoded from JSON
		text, err := json.Marshal([]any{operation})
		var patch jsonpatch.Patch
		if err == nil {
			patch, err = jsonpatch.DecodePatch(text)
		}
		if err != nil {
			return object, "" // kustomize reports a malformed patch
		}
		var next map[string]any
		if document, err = applyWithoutPanic(patch, document); err != nil || json.Unmarshal(document, &next) != nil {
			return nil, texts.SafeLine(fmt.Sprintf("operation %d (%v %v) fails, because %s", i+1, operation["op"], operation["path"],
				explainOperation(object, operation)))
		}
		object = next
	}
	return object, ""
}

// applyWithoutPanic guards against the library's panics on null values.
func applyWithoutPanic(patch jsonpatch.Patch, document []byte) (out []byte, err error) {
	defer func() {
		if recover() != nil {
			err = jsonpatch.ErrInvalid
		}
	}()
	return patch.Apply(document)
}

func explainOperation(object, operation map[string]any) string {
	from, _ := operation["from"].(string)
	to, _ := operation["path"].(string)
	switch missing := firstMissingPath(object, to); {
	case !slices.Contains([]string{"add", "remove", "replace", "move", "copy", "test"}, fmt.Sprint(operation["op"])):
		return "op must be add, remove, replace, move, copy or test"
	case !strings.HasPrefix(to, "/"):
		return "the path must start with a slash"
	case firstMissingPath(object, from) != "":
		return firstMissingPath(object, from) + " does not exist"
	case missing != "":
		return missing + " does not exist"
	case operation["op"] == "test":
		return "the object has another value there"
	}
	return "it is not valid for the value at that path"
}

// firstMissingPath returns the shortest prefix of a JSON pointer (RFC 6901) that does not exist, or "".
func firstMissingPath(value any, pointer string) string {
	keys := strings.Split(pointer, "/")
	for i, key := range keys[1:] {
		list, _ := value.([]any)
		index, err := strconv.Atoi(key)
		exists := err == nil && index >= 0 && index < len(list)
		if exists {
			value = list[index]
		} else {
			value, exists = asMap(value)[strings.NewReplacer("~1", "/", "~0", "~").Replace(key)]
		}
		if !exists {
			return strings.Join(keys[:i+2], "/")
		}
	}
	return ""
}
