package manifest

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func runGoList(t *testing.T, args ...string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...).Output()
	assert.NilError(t, err)
	return strings.TrimSpace(string(out))
}

// A missing value would make quorate refuse a valid manifest, so the table has to follow an upgrade of k8s.io/api.
func TestEnumValuesMatchTheAPIModule(t *testing.T) {
	sources := map[string]string{}
	for typ, values := range enumValues() {
		if sources[typ.PkgPath()] == "" {
			text, err := os.ReadFile(filepath.Join(runGoList(t, "-f", "{{.Dir}}", typ.PkgPath()), "types.go"))
			assert.NilError(t, err)
			sources[typ.PkgPath()] = string(text)
		}
		var constants []string
		for _, match := range regexp.MustCompile(`(?m)^\s+\w+ +`+typ.Name()+` += "(\w+)"`).FindAllStringSubmatch(sources[typ.PkgPath()],
			-1) {
			constants = append(constants, match[1])
		}
		slices.Sort(constants)
		assert.Check(t, slices.Equal(values, slices.Compact(constants)), "%s: the module has %v", typ, constants)
	}
}

func TestSchemaVersionMatchesTheAPIModule(t *testing.T) {
	version := runGoList(t, "-m", "-f", "{{.Version}}", "k8s.io/api") // v0.N.x belongs to Kubernetes v1.N
	assert.Assert(t, strings.HasPrefix(version, strings.Replace(SchemaVersion, "v1.", "v0.", 1)+"."), version)
}
