package load

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/regions"
)

// ValidatePatch returns why kustomize would reject text as this patch, and a hint. Both are empty if it is valid.
func ValidatePatch(p regions.Patch, text string) (problem, hint string) {
	problem, hint = validateDocuments(p, text)
	if problem == "" {
		return "", ""
	}
	if found, ok := DiagnoseText([]byte(text), 0); ok {
		hint = "in the patch, " + found.Hint + "; " + hint
	}
	return problem, hint
}

func validateDocuments(p regions.Patch, text string) (problem, hint string) {
	decoder := yaml.NewDecoder(strings.NewReader(text))
	for n := 0; ; n++ {
		var doc yaml.Node
		err := decoder.Decode(&doc)
		switch {
		case errors.Is(err, io.EOF) && n == 0:
			return "the patch is empty", "add the changes that the patch should make"
		case errors.Is(err, io.EOF):
			return "", ""
		case err != nil:
			return "the patch is not valid YAML: " + redactAliasName(strings.TrimPrefix(err.Error(), "yaml: ")),
				"check the indentation; line numbers are relative to the start of the patch"
		case n > 0 && p.Target != nil:
			return "a patch with a target must contain only one YAML document", "use a separate patch for each document, or remove the " +
				"target"
		}
		switch top := yamlnode.Root(&doc); top.Kind {
		case yaml.SequenceNode:
			if problem, hint = validateJSONPatch(p, top); problem == "" && strings.HasPrefix(strings.TrimSpace(text), "[") &&
				!json.Valid([]byte(text)) {
				problem, hint = "the patch starts with [, so kustomize parses it as JSON, but it is not valid JSON",
					"start each operation with a hyphen instead: - {op: add, …}"
			}
		case yaml.MappingNode:
			problem, hint = validateStrategicMerge(p, top)
		default:
			problem, hint = "the patch is neither a strategic merge patch nor a list of JSON patch operations",
				"start a strategic merge patch with `apiVersion:` and `kind:`. Start a JSON patch with `- op:`"
		}
		if problem != "" {
			return problem, hint
		}
	}
}

// validateJSONPatch checks a list of RFC 6902 operations.
func validateJSONPatch(p regions.Patch, list *yaml.Node) (problem, hint string) {
	if p.Target == nil {
		return "a JSON patch (a list of operations) requires a target", "add a target next to the patch, such as target: {kind: " +
			"StatefulSet}"
	}
	for i, operation := range list.Content {
		at := yamlnode.At(operation, "path").Value
		if yamlnode.At(operation, "op").Value == "" || !strings.HasPrefix(at, "/") {
			return fmt.Sprintf("operation %d of the patch needs both an \"op\" field and a \"path\" field that starts with /", i+1),
				"use the form - {op: add, path: /spec/template/spec/priorityClassName, value: databases}"
		}
	}
	return "", ""
}

// validateStrategicMerge checks a partial manifest, which is merged into the objects that match its kind and name, or the target.
func validateStrategicMerge(p regions.Patch, top *yaml.Node) (problem, hint string) {
	for _, f := range []struct {
		name, value string
		needed      bool
	}{
		{"apiVersion", yamlnode.At(top, "apiVersion").Value, p.Target == nil},
		{"kind", yamlnode.At(top, "kind").Value, true},
		{"metadata.name", yamlnode.At(yamlnode.At(top, "metadata"), "name").Value, true},
	} {
		if f.needed && f.value == "" {
			return "the patch has no " + f.name, "include the apiVersion, kind and metadata.name of the object to patch. If the patch " +
				"has a target, any name works"
		}
	}
	return "", ""
}
