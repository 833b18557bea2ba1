package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// Settings files and drill files cannot allow a directory outside the work tree.
func TestWhoAllowsDirectories(t *testing.T) {
	s := newStore(t)
	assert.NilError(t, os.MkdirAll(filepath.Join(s.dir, "w", ".git"), 0o700))
	for name, text := range map[string]string{
		"w/topology.yaml": strings.Replace(storeTopology, "./base", "../base", 1),
		"also.yaml":       alsoRead + ": [" + s.dir + "/base]\n",
		"also.drill.yaml": "drill: replica-loss\nlose: par1/db-0\n" + alsoRead + ": " + s.dir + "/base\n",
	} {
		assert.NilError(t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o600))
	}
	base := filepath.Join(s.dir, "base")
	s.dir = filepath.Join(s.dir, "w")
	for line, want := range map[string]int{
		"validate": ExitInvalid, "validate --also-read " + base: ExitOK, "validate --also-read /none --also-read " + base: ExitOK,
		"validate --config DIR/../also.yaml": ExitInvalid, "drill run DIR/../also.drill.yaml --dry-run": ExitInvalid,
	} {
		code, _, said, _ := s.calls(line)
		assert.Equal(t, code, want, "%s: %s", line, said)
	}
	t.Setenv("QUORATE_ALSO_READ", "/none"+string(os.PathListSeparator)+base)
	code, _, said, _ := s.calls("validate")
	assert.Equal(t, code, ExitOK, said)
}
