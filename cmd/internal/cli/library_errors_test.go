package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"
)

func TestMutuallyExclusiveFlagsAreNamed(t *testing.T) {
	for line, want := range map[string]string{
		"rbac --user a --group b":                       "--group and --user cannot be used together",
		"rbac --user a --group b --service-account c/d": "--group, --service-account and --user cannot be used together",
	} {
		assert.Check(t, cmp.Error(rewordExclusiveFlagsError(mustParseCommandLine(t, line).ValidateFlagGroups()), want), line)
	}
	assert.Equal(t, rewordExclusiveFlagsError(os.ErrClosed), os.ErrClosed)
}

func TestInvalidQueriesAreDescribedWithoutGoTypes(t *testing.T) {
	for query, want := range map[string]string{
		"\n":               "the input is empty",
		"{":                "not valid JSON",
		"[1]":              "expected a JSON object, but found a JSON array",
		`{"topology": 1}`:  "every value must be a string, but found a JSON number",
		`{"topology": {}}`: "every value must be a string, but found a JSON object",
	} {
		_, err := readTerraformQuery(strings.NewReader(query))
		assert.Check(t, cmp.ErrorContains(err, want), query)
	}
}

func TestCreateDirNamesTheFileInTheWay(t *testing.T) {
	file := filepath.Join(t.TempDir(), "notes")
	assert.NilError(t, os.WriteFile(file, nil, 0o600))
	err := createDir(filepath.Join(file, "pages"))
	assert.ErrorContains(t, err, "cannot create directory "+file+": ")
	assert.Check(t, cmp.Contains(nextStepHint(err), "a file where a directory is expected"))
}
