package architecture

import (
	"io/fs"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// Each row of the table in SECURITY.md names the tests that cover it.
func TestSecurityDocNamesExistingTests(t *testing.T) {
	t.Parallel()
	root := repoFS{}
	page, err := fs.ReadFile(root, "SECURITY.md")
	assert.NilError(t, err)
	missing := map[string]bool{}
	for _, name := range regexp.MustCompile("`(Test[A-Za-z]+)`").FindAllStringSubmatch(string(page), -1) {
		missing[name[1]] = true
	}
	assert.Assert(t, len(missing) > 0)
	err = fs.WalkDir(root, ".", func(file string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && isIgnoredDir(file):
			return fs.SkipDir
		case entry.IsDir() || !strings.HasSuffix(filepath.Base(file), "_test.go"):
			return nil
		}
		text, err := fs.ReadFile(root, file)
		for name := range missing {
			if strings.Contains(string(text), "func "+name+"(t *testing.T)") {
				delete(missing, name)
			}
		}
		return err
	})
	assert.NilError(t, err)
	assert.Equal(t, len(missing), 0, "no such tests: %v", missing)
}
