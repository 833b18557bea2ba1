package adopt_test

import (
	"io/fs"
	"os"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/adopt"
)

// testdata/released has the commented files of testdata/golden as commit 94c3d5b9 wrote them. Re-running adopt must accept them.
func TestFilesFromReleasedVersionAreAccepted(t *testing.T) {
	t.Parallel()
	released, current := os.DirFS("testdata/released"), os.DirFS("testdata/golden")
	assert.NilError(t, fs.WalkDir(released, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		existing, err := fs.ReadFile(released, name)
		assert.NilError(t, err)
		generated, err := fs.ReadFile(current, name)
		assert.NilError(t, err)
		assert.Check(t, adopt.EqualExceptCommentText(existing, adopt.StripJSONPatchTestOps(generated)), name)
		return nil
	}))
}

func TestEqualExceptCommentText(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		a, b  string
		equal bool
	}{
		"reworded":            {"# old\na: 1 # old\n", "# new,\n# longer\na: 1 # new\n", true},
		"changed value":       {"# old\na: 1\n", "# new\na: 2\n", false},
		"added comment":       {"a: 1\n", "a: 1\n# edited\n", false},
		"comment in a script": {"a: |\n  # old\n  true\n", "a: |\n  # new\n  true\n", false},
		"hash in a string":    {"a: 1\n---\nb: 'x # old'\n", "a: 1\n---\nb: 'x # new'\n", false},
		"invalid YAML":        {"# old\na: [\n", "# new\na: [\n", false},
	} {
		assert.Check(t, adopt.EqualExceptCommentText([]byte(test.a), []byte(test.b)) == test.equal, name)
	}
}
