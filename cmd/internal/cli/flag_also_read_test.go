package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// Settings files and drill files cannot allow a directory outside the work tree.
func TestAlsoReadOnlyFromFlagOrEnv(t *testing.T) {
	s := newBackupCommandFixture(t)
	assert.NilError(t, os.MkdirAll(filepath.Join(s.dir, "w", ".git"), 0o700))
	for name, text := range map[string]string{
		"w/topology.yaml": strings.Replace(backupCommandTopology, "./base", "../base", 1),
		"also.yaml":       flagAlsoRead + ": [" + s.dir + "/base]\n",
		"also.drill.yaml": "drill: replica-loss\nlose: par1/db-0\n" + flagAlsoRead + ": " + s.dir + "/base\n",
	} {
		assert.NilError(t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
	}
	base := filepath.Join(s.dir, "base")
	s.dir = filepath.Join(s.dir, "w")
	for line, want := range map[string]int{
		"validate": ExitInvalid, "validate --also-read " + base: ExitOK, "validate --also-read /none --also-read " + base: ExitOK,
		"validate --config DIR/../also.yaml": ExitInvalid, "drill run DIR/../also.drill.yaml --dry-run": ExitInvalid,
	} {
		code, _, stderr, _ := s.runQuorate(line)
		assert.Equal(t, code, want, "%s: %s", line, stderr)
	}
	t.Setenv("QUORATE_ALSO_READ", "/none"+string(os.PathListSeparator)+base)
	code, _, stderr, _ := s.runQuorate("validate")
	assert.Equal(t, code, ExitOK, stderr)
}
