package view

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/kustomize/scripts"
	"quorate.dev/quorate/planner"
)

// summariseBuiltinScripts replaces the fields that change with a new version of the packed scripts by one field. Patched scripts, and
// those that another field manager has edited, stay visible.
func summariseBuiltinScripts(c planner.ObjectChange) planner.ObjectChange {
	at := slices.IndexFunc(c.Fields, func(f planner.FieldChange) bool { return dataKey(f) == scripts.PackKey })
	if at < 0 || !c.Object.IsBuiltinKind("ConfigMap") {
		return c
	}
	pack := c.Fields[at]
	summary := planner.FieldChange{Path: "built-in scripts", Before: packVersion(pack.Before), After: packVersion(pack.After), By: pack.By}
	if pack.Before == nil {
		summary.By = majorityManager(c.Fields)
	}
	c.Fields = append([]planner.FieldChange{summary}, lists.Filter(c.Fields, func(f planner.FieldChange) bool {
		after, isSet := f.After.(string)
		isPatchRemoved := pack.Before != nil && f.Before != nil && scripts.IsStub(dataKey(f), after)
		isEdited := f.By != "" && f.By != summary.By
		return f.Path != pack.Path && (!isSet || isPatchRemoved || isEdited || !scripts.IsBuiltin(dataKey(f), after))
	})...)
	return c
}

// majorityManager returns the By of most existing fields, such as that of the GitOps controller that applied them, or "".
func majorityManager(fields []planner.FieldChange) string {
	existing, counts := lists.Filter(fields, func(f planner.FieldChange) bool { return f.Before != nil }), map[string]int{}
	for _, f := range existing {
		if counts[f.By]++; counts[f.By] > len(existing)/2 {
			return f.By
		}
	}
	return ""
}

// dataKey returns the ConfigMap key of a field, or "" if the field is not a file with an extension.
func dataKey(f planner.FieldChange) string {
	if key, isData := strings.CutPrefix(f.Path, "data['"); isData {
		return strings.TrimSuffix(key, "']")
	}
	return ""
}

func packVersion(pack any) string {
	if text, isPacked := pack.(string); isPacked {
		return "version " + scripts.Checksum(text)[:8]
	}
	return "uncompressed version"
}
