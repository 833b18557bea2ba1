package regions

import (
	"os"
	"testing"

	"gotest.tools/v3/assert"
)

func mustReadFile(t testing.TB, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(path)
	assert.NilError(t, err)
	return data
}

// mustParseFixture parses a valid topology from testdata/good.
func mustParseFixture(t testing.TB, name string) (*Topology, Problems) {
	t.Helper()
	topology, problems := Parse(mustReadFile(t, "testdata/good/"+name), name)
	assert.Assert(t, len(problems.Errors()) == 0, problems)
	return topology, problems
}
