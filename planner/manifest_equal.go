package planner

import (
	"maps"
	"reflect"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// equalValues is like equalJSON, but compares quantities in objects and pod templates by value.
func equalValues(a, b any) bool {
	first, _ := a.(map[string]any)
	if second, isObject := b.(map[string]any); isObject {
		b = regions.WithQuantitiesOf(second, first)
	}
	return equalJSON(a, b)
}

// sameFieldValue compares two values of the field at a path as JSON text, since one may come from a file. Quantities in
// them compare by value.
func sameFieldValue(path string, a, b any) bool {
	normalized := func(value any) string {
		var object map[string]any
		for _, key := range slices.Backward(strings.Split(path, ".")) {
			object = map[string]any{key: value}
			value = object
		}
		return compactJSON(regions.QuantitiesForDigest(object))
	}
	return normalized(a) == normalized(b)
}

// equalJSON compares JSON-like values. Numbers compare by value, since one side may come from YAML and the other from JSON.
func equalJSON(a, b any) bool {
	switch av := a.(type) {
	case map[string]any:
		bv, ok := b.(map[string]any)
		return ok && maps.EqualFunc(av, bv, equalJSON)
	case []any:
		bv, ok := b.([]any)
		return ok && slices.EqualFunc(av, bv, equalJSON)
	}
	if isNumber(a) && isNumber(b) {
		return equalNumbers(reflect.ValueOf(a), reflect.ValueOf(b))
	}
	return reflect.DeepEqual(a, b)
}

func isNumber(v any) bool {
	value := reflect.ValueOf(v)
	return v != nil && (value.CanInt() || value.CanUint() || value.CanFloat())
}

// equalNumbers compares integers exactly, because float64 loses precision beyond 2^53.
func equalNumbers(a, b reflect.Value) bool {
	switch {
	case a.CanInt() && b.CanInt():
		return a.Int() == b.Int()
	case a.CanUint() && b.CanUint():
		return a.Uint() == b.Uint()
	case a.CanInt() && b.CanUint():
		return a.Int() >= 0 && uint64(a.Int()) == b.Uint()
	case a.CanUint() && b.CanInt():
		return equalNumbers(b, a)
	}
	return asFloat(a) == asFloat(b)
}

func asFloat(v reflect.Value) float64 {
	switch {
	case v.CanInt():
		return float64(v.Int())
	case v.CanUint():
		return float64(v.Uint())
	}
	return v.Float()
}
