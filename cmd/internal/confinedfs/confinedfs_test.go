package confinedfs

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"gotest.tools/v3/assert"
)

// The tests in cmd/internal/session cover the confinement of whole commands.

// newWorkTreeWithSymlinks creates a work tree w, a file outside it, and symlinks to both.
func newWorkTreeWithSymlinks(t *testing.T) string {
	t.Helper()
	dir, err := filepath.EvalSymlinks(t.TempDir())
	assert.NilError(t, err)
	assert.NilError(t, os.MkdirAll(filepath.Join(dir, "w/.git"), 0o700))
	for _, file := range []string{"w/in", "w/.git/config", "out"} {
		assert.NilError(t, os.WriteFile(filepath.Join(dir, file), nil, 0o600))
	}
	for link, to := range map[string]string{
		"w/stays": "in", "w/stays too": filepath.Join(dir, "w/in"), "w/leaves": "../out", "w/round": "round", "w/gone": "../none",
		"w/git": ".git/config", "to it": "w/leaves", "free": "out",
	} {
		assert.NilError(t, os.Symlink(to, filepath.Join(dir, link)))
	}
	return dir
}

func TestCheckSymlinksRejectsEscapes(t *testing.T) {
	dir := newWorkTreeWithSymlinks(t)
	for file, refused := range map[string]bool{
		"w/in": false, "w/stays": false, "w/stays too": false, "w/leaves": true, "to it": true, "free": false, "w/gone": true,
		"w/none": false, // reading the file reports the error
	} {
		assert.Equal(t, CheckSymlinks(filepath.Join(dir, file), nil) != nil, refused, file)
	}
	assert.NilError(t, CheckSymlinks(filepath.Join(dir, "w/leaves"), []string{dir}))
}

func TestTopologyDirFSConfinesReads(t *testing.T) {
	dir := newWorkTreeWithSymlinks(t)
	fileDir, _, err := TopologyDirFS(filepath.Join(dir, "w/in"), nil)
	assert.NilError(t, err)
	for file, readable := range map[string]bool{
		"in": true, "stays": true, "stays too": false, "leaves": false, "round": false, "git": false, ".git/config": false, "../out": false,
	} {
		_, err := fs.ReadFile(fileDir, file)
		assert.Equal(t, err == nil, readable, "%s: %v", file, err)
	}
}
