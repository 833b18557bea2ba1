package manifest

import (
	"cmp"
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
)

// SecretNames returns the Secrets that the containers of an unstructured pod or pod spec can read.
func SecretNames(value any) (names []string) {
	switch v := value.(type) {
	case []any:
		return lists.FlatMap(v, SecretNames)
	case map[string]any:
		for _, key := range slices.Sorted(maps.Keys(v)) {
			reference, _ := v[key].(map[string]any)
			name, _ := cmp.Or(reference["secretName"], reference["name"]).(string)
			if name != "" && slices.Contains([]string{"secret", "secretRef", "secretKeyRef"}, key) {
				names = append(names, name)
			}
			names = append(names, SecretNames(v[key])...)
		}
	}
	return names
}
