package scripts

import (
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestStoredPreviousFiles(t *testing.T) {
	t.Parallel()
	const stored = `{"format_version":"1.0","files":{"a.py":"old\n"},"healthy":["eu1/db-0"]}`
	previous := Previous{Files{"a.py": "old\n"}, []regions.ReplicaID{{Cluster: "eu1", Pool: "db"}}}
	data := Files{"a.py": "new"}.WithPrevious(previous)
	assert.DeepEqual(t, data, Files{"a.py": "new", "quorate-previous-files": stored})
	read, err := ReadPrevious(data)
	assert.NilError(t, err)
	assert.DeepEqual(t, read, &previous)

	for _, invalid := range []string{"", "{", `{"format_version":"1.0"}`, `{"format_version":"2.0","files":{"a":""}}`} {
		_, err := ReadPrevious(Files{PreviousKey: invalid})
		assert.Check(t, err != nil, invalid)
	}
}

func TestFilesAreMounted(t *testing.T) {
	t.Parallel()
	const a, empty = "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb",
		"e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
	for output, want := range map[string]bool{
		a + "  a\n" + empty + "  b\n":                            true,
		a + " */scripts/a\n" + empty + "  /scripts/b\n0  more\n": true,
		a + "  a\n":                 false,
		a + "  a\n" + a + "  b\n":   false,
		"sha256sum: can't open '*'": false,
	} {
		assert.Check(t, Files{"a": "a", "b": ""}.AreMounted(output) == want, output)
	}
}
