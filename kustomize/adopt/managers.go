package adopt

import (
	"regexp"
	"slices"
	"strings"
)

// passwordName matches the names of environment variables that usually hold credentials.
var passwordName = regexp.MustCompile(`(?i)(passw(or)?d|passphrase|secret|token|credential|(api|access|private)_?key)$`)

// passwords returns the sorted, distinct names of variables that appear to hold a plaintext password.
func passwords(set map[string]any) []string {
	var out []string
	spec := fields(set, "spec", "template", "spec")
	for _, c := range slices.Concat(items(spec, "initContainers"), items(spec, "containers")) {
		for _, e := range items(c, "env") {
			if value := text(e, "value"); value != "" && !strings.HasPrefix(value, "/") && passwordName.MatchString(text(e, "name")) {
				out = append(out, text(e, "name"))
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
