package regions

import (
	"fmt"
	"maps"
	"slices"

	"k8s.io/apimachinery/pkg/api/resource"

	"quorate.dev/quorate/internal/texts"
)

// parseQuantity reads a quantity from a string or a plain number. Like the API server, it rounds up to thousandths.
func parseQuantity(value any) (resource.Quantity, bool) {
	q, err := resource.ParseQuantity(fmt.Sprint(value))
	if err != nil {
		return q, false
	}
	q.RoundUp(resource.Milli)
	return q, true
}

// SameQuantity reports whether two values are equal Kubernetes quantities, such as 1.5Ti and 1536Gi, or 0.5 and 500m.
func SameQuantity(a, b any) bool {
	x, validA := parseQuantity(a)
	y, validB := parseQuantity(b)
	return validA && validB && x.Cmp(y) == 0
}

// isQuantityField reports whether the field at a path of keys, in a manifest or a topology, holds a quantity. The key alone is not
// enough: "memory" may also be a label or an entry of a ConfigMap.
func isQuantityField(path []string) bool {
	var last [3]string
	for i := range min(len(path), len(last)) {
		last[len(last)-1-i] = path[len(path)-1-i]
	}
	switch grandparent, parent, key := last[0], last[1], last[2]; parent {
	case "requests", "limits":
		return grandparent == "resources"
	case "overhead", "hard":
		return grandparent == "spec"
	case "emptyDir":
		return key == "sizeLimit"
	case "resourceFieldRef":
		return key == "divisor"
	case "storage":
		return key == "size"
	default:
		return parent == "spec" && key == "dataQuota"
	}
}

// WithQuantitiesOf returns an object whose quantities are written as in another, wherever both have the same value. Applying the
// live spelling matters: 1Gi and 1073741824 give a StatefulSet different revisions, and so would restart its pods. The arguments
// are not modified.
func WithQuantitiesOf(object, other map[string]any) map[string]any {
	return mapQuantities(object, other, func(value, counterpart any) any {
		if SameQuantity(value, counterpart) {
			return counterpart
		}
		return value
	})
}

// CanonicalQuantities returns an object with its quantities as an API server stores them: 1.5Gi becomes 1536Mi, but a decimal
// number stays decimal. Pod templates have the same ControllerRevision only if they are equal in this form.
func CanonicalQuantities(object map[string]any) map[string]any {
	return mapQuantities(object, nil, func(value, _ any) any {
		if q, valid := parseQuantity(value); valid {
			return resource.NewDecimalQuantity(*q.AsDec(), q.Format).String()
		}
		return value
	})
}

// QuantitiesForDigest returns an object in which equal quantities have the same text, for use in a digest.
func QuantitiesForDigest(object map[string]any) map[string]any {
	return mapQuantities(object, nil, func(value, _ any) any {
		switch q, valid := parseQuantity(value); {
		case !valid:
			return value
		case q.CmpInt64(q.Value()) == 0:
			return FormatQuantity(q.Value())
		default:
			return resource.NewDecimalQuantity(*q.AsDec(), resource.DecimalSI).String()
		}
	})
}

// quantityMapper returns the replacement for a quantity, given the value at the same place in another object (nil: none).
type quantityMapper func(value, counterpart any) any

// mapQuantities replaces the quantities of an object. It copies only the maps and lists that change.
func mapQuantities(object, other map[string]any, replace quantityMapper) map[string]any {
	out, _ := replace.applyToMap(make([]string, 0, 16), object, other)
	return out
}

func (replace quantityMapper) applyToMap(path []string, object, other map[string]any) (out map[string]any, changed bool) {
	out = object
	for key, value := range object {
		if replaced, differs := replace.applyToValue(append(path, key), value, other[key]); differs {
			if !changed {
				out, changed = maps.Clone(object), true
			}
			out[key] = replaced
		}
	}
	return out, changed
}

func (replace quantityMapper) applyToValue(path []string, value, other any) (any, bool) {
	switch v := value.(type) {
	case map[string]any:
		counterpart, _ := other.(map[string]any)
		return replace.applyToMap(path, v, counterpart)
	case []any:
		others, _ := other.([]any)
		out, changed := v, false
		for i, item := range v {
			if replaced, differs := replace.applyToValue(path, item, matchingItem(others, item, i)); differs {
				if !changed {
					out, changed = slices.Clone(v), true
				}
				out[i] = replaced
			}
		}
		return out, changed
	}
	if !isQuantityField(path) {
		return value, false
	}
	replaced := replace(value, other)
	return replaced, replaced != value
}

// matchingItem returns the item of a list that has the same name or, for an item without a name, the same index.
func matchingItem(list []any, item any, index int) any {
	nameOf := func(v any) string {
		fields, _ := v.(map[string]any)
		name, _ := fields["name"].(string)
		return name
	}
	if name := nameOf(item); name != "" && (index >= len(list) || nameOf(list[index]) != name) {
		index = slices.IndexFunc(list, func(other any) bool { return nameOf(other) == name })
	}
	if index < 0 || index >= len(list) {
		return nil
	}
	return list[index]
}

// ExplainFractionalSize describes a size that is not a whole number of bytes, such as 1.6Ti, and suggests the next valid size in whole Mi
// or Gi. It rounds up because a volume cannot shrink. Both results are empty for any other value.
func ExplainFractionalSize(size string) (problem, hint string) {
	q, valid := parseQuantity(size)
	if !valid || q.CmpInt64(MinPlausibleBytes) < 0 || q.CmpInt64(q.Value()) >= 0 {
		return "", "" // for a size below 1Mi, see ExplainWrongUnit
	}
	unit, suffix := int64(1<<20), "Mi"
	if q.Value() >= 100<<30 {
		unit, suffix = 1<<30, "Gi"
	}
	return fmt.Sprintf("%s is not a whole number of bytes", texts.SafeValue(size)), fmt.Sprintf("use %d%s", (q.Value()-1)/unit+1, suffix)
}

// MinPlausibleBytes is less than any container or volume needs.
const MinPlausibleBytes = 1 << 20
