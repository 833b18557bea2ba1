package planner

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// maskedValue replaces a secret value in a field change.
const maskedValue = "(secret)"

// diffObjects lists the fields in which after differs from before, sorted by path. The values of Secrets are masked.
func diffObjects(before, after map[string]any) []FieldChange {
	var out []FieldChange
	diffMaps("", before, regions.WithQuantitiesOf(after, before), &out)
	if kindOf(before) == "Secret" || kindOf(after) == "Secret" {
		maskSecrets(out)
	}
	slices.SortStableFunc(out, func(a, b FieldChange) int { return strings.Compare(a.Path, b.Path) })
	return out
}

func kindOf(object map[string]any) string {
	kind, _ := object["kind"].(string)
	return kind
}

// maskSecrets masks every field of a Secret that could hold a secret. That includes annotations, because last-applied-configuration
// contains the whole object.
func maskSecrets(changes []FieldChange) {
	for i, c := range changes {
		if strings.HasPrefix(c.Path, "metadata.labels") || c.Path == "type" || c.Path == "immutable" {
			continue
		}
		if c.Before != nil {
			changes[i].Before = maskedValue + " before"
		}
		if c.After != nil {
			changes[i].After = maskedValue + " after"
		}
	}
}

func diffMaps(path string, before, after map[string]any, out *[]FieldChange) {
	keys := slices.Collect(maps.Keys(before))
	for k := range after {
		if _, both := before[k]; !both {
			keys = append(keys, k)
		}
	}
	slices.Sort(keys)
	for _, k := range keys {
		diffValues(joinPath(path, k), before[k], after[k], out)
	}
}

// joinPath quotes a key that contains a dot, as in metadata.labels['app.kubernetes.io/name'].
func joinPath(path, key string) string {
	switch {
	case strings.ContainsAny(key, "./"):
		return path + "['" + key + "']"
	case path == "":
		return key
	}
	return path + "." + key
}

func diffValues(path string, before, after any, out *[]FieldChange) {
	if equalJSON(before, after) {
		return
	}
	bm, bIsMap := before.(map[string]any)
	am, aIsMap := after.(map[string]any)
	bl, bIsList := before.([]any)
	al, aIsList := after.([]any)
	switch {
	case bIsMap && aIsMap:
		diffMaps(path, bm, am, out)
	case bIsList && aIsList:
		diffLists(path, bl, al, out)
	default:
		*out = append(*out, FieldChange{Path: path, Before: before, After: after})
	}
}

// diffLists compares lists of named items by name. It compares other lists by position if their lengths match, and otherwise as a whole.
// Reordering counts as a change, because order matters for environment variables and init containers.
func diffLists(path string, before, after []any, out *[]FieldChange) {
	b, bNamed := itemsByName(before)
	a, aNamed := itemsByName(after)
	known := len(*out)
	switch {
	case bNamed && aNamed:
		all := slices.Collect(maps.Keys(b))
		for n := range a {
			if _, both := b[n]; !both {
				all = append(all, n)
			}
		}
		slices.Sort(all)
		for _, n := range all {
			diffValues(path+"["+n+"]", b[n], a[n], out)
		}
		if len(*out) == known {
			*out = append(*out, FieldChange{Path: path + "[order]", Before: itemNames(before), After: itemNames(after)})
		}
	case len(before) == len(after):
		for i := range before {
			diffValues(path+"["+strconv.Itoa(i)+"]", before[i], after[i], out)
		}
	default:
		*out = append(*out, FieldChange{Path: path, Before: before, After: after})
	}
}

func itemsByName(list []any) (map[string]any, bool) {
	out := make(map[string]any, len(list))
	for _, item := range list {
		m, _ := item.(map[string]any)
		name, ok := m["name"].(string)
		if !ok || out[name] != nil {
			return nil, false
		}
		out[name] = item
	}
	return out, true
}

func itemNames(list []any) []any {
	out := make([]any, len(list))
	for i, item := range list {
		m, _ := item.(map[string]any)
		out[i] = m["name"]
	}
	return out
}

// restrictToFieldsOf returns the part of live that after also has: maps are reduced to the keys of after, recursively. Items of unnamed
// lists are reduced only if both lists have the same length.
func restrictToFieldsOf(live, after any) any {
	switch wanted := after.(type) {
	case map[string]any:
		have, ok := live.(map[string]any)
		if !ok {
			return live
		}
		out := map[string]any{}
		for k, v := range wanted {
			if value, exists := have[k]; exists {
				out[k] = restrictToFieldsOf(value, v)
			}
		}
		return out
	case []any:
		return restrictListItems(live, wanted)
	}
	return live
}

// restrictListItems reduces the items that have a counterpart in wanted. It keeps the others, because the apply would remove them.
func restrictListItems(live any, wanted []any) any {
	have, ok := live.([]any)
	if !ok {
		return live
	}
	byItsName, named := itemsByName(wanted)
	out := make([]any, len(have))
	for i, item := range have {
		m, _ := item.(map[string]any)
		name, _ := m["name"].(string)
		switch {
		case named && byItsName[name] != nil:
			out[i] = restrictToFieldsOf(item, byItsName[name])
		case !named && len(have) == len(wanted):
			out[i] = restrictToFieldsOf(item, wanted[i])
		default:
			out[i] = item
		}
	}
	return out
}

// String returns one line of a plan: the path, the old and new values, and the manager that set the old value.
func (c FieldChange) String() string {
	by := ""
	if c.By != "" {
		by = "  (" + texts.SafeLine(c.By) + ")"
	}
	path := texts.SafeValue(c.Path)
	switch {
	case c.Before == nil:
		return fmt.Sprintf("%s: + %s%s", path, formatValue(c.After), by)
	case c.After == nil:
		return fmt.Sprintf("%s: - %s%s", path, formatValue(c.Before), by)
	}
	before, after := formatValuePair(c.Before, c.After)
	return fmt.Sprintf("%s: %s → %s%s", path, before, after, by)
}

// formatValue formats a value for use within a line; nil becomes "absent".
func formatValue(v any) string {
	if v == nil {
		return "absent"
	}
	return texts.SafeValue(formatRawValue(v))
}

// formatValuePair formats two different values so that the difference stays visible.
func formatValuePair(a, b any) (string, string) {
	if a == nil || b == nil {
		return formatValue(a), formatValue(b)
	}
	return texts.SafeValueDiff(formatRawValue(a), formatRawValue(b))
}

func formatRawValue(v any) string {
	if s, ok := v.(string); ok {
		return s
	}
	return texts.SafeLine(compactJSON(v))
}
