package adopt

import (
	"regexp"
	"slices"
	"strings"
)

// passwordEnvPattern matches the names of environment variables that usually hold credentials.
var passwordEnvPattern = regexp.MustCompile(`(?i)(passw(or)?d|passphrase|secret|token|credential|(api|access|private)_?key)$`)

// plaintextPasswordEnvVars returns the sorted, distinct names of variables that appear to hold a plaintext password.
func plaintextPasswordEnvVars(sts map[string]any) []string {
	var out []string
	spec := nestedMap(sts, "spec", "template", "spec")
	for _, c := range slices.Concat(nestedObjects(spec, "initContainers"), nestedObjects(spec, "containers")) {
		for _, e := range nestedObjects(c, "env") {
			if value := nestedString(e, "value"); value != "" && !strings.HasPrefix(value,
				"/") && passwordEnvPattern.MatchString(nestedString(e, "name")) {
				out = append(out, nestedString(e, "name"))
			}
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
