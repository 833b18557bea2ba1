package regions

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func TestRecordedTextKeepsTopology(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob("testdata/good/*.yaml")
	assert.NilError(t, err)
	assert.Assert(t, len(files) > 3)
	for _, file := range files {
		data, err := os.ReadFile(file)
		assert.NilError(t, err)
		text, err := RecordedText(append(data, "# password: hunter2\n"...))
		assert.NilError(t, err, file)
		assert.Assert(t, !strings.Contains(text, "hunter2"), file)
		want, _ := Parse(data, file)
		got, problems := Parse([]byte(text), file)
		assert.Equal(t, len(problems.Errors()), 0, "%s: %v", file, problems)
		assert.DeepEqual(t, got, want)
	}
	_, err = RecordedText([]byte("# nothing but a comment"))
	assert.Assert(t, err != nil)
}

func TestTopologyHistoryIsBoundedAndDeduplicated(t *testing.T) {
	t.Parallel()
	var kept TopologyHistory
	text := func(n int) string { return fmt.Sprint("number: ", n, "\n") }
	for _, n := range []int{1, 2, 3, 1, 1} {
		var err error
		kept, err = kept.WithTopology(text(n))
		assert.NilError(t, err)
	}
	for n := range 3 {
		assert.Equal(t, kept.TextByID(TopologyID(text(n+1))), text(n+1))
	}
	before := kept
	for n := range maxRecordedTopologies - 1 {
		kept, _ = kept.WithTopology(text(10 + n))
	}
	assert.Equal(t, kept.TextByID(TopologyID(text(1))), text(1)) // the most recently applied one
	assert.Equal(t, kept.TextByID(TopologyID(text(2))), "")

	huge := strings.Builder{} // incompressible
	for n := range 20_000 {
		huge.WriteString(TopologyID(text(n)))
	}
	same, err := before.WithTopology(huge.String())
	assert.NilError(t, err)
	assert.Equal(t, same, before)

	restarted, err := TopologyHistory("torn").WithTopology(text(1))
	assert.NilError(t, err)
	assert.Equal(t, restarted.TextByID(TopologyID(text(1))), text(1))

	later, err := compressTopologies(newFutureFormatList(t, `{"format_version": "2.0", "topologies": []}`))
	assert.NilError(t, err)
	unchanged, err := later.WithTopology(text(1))
	assert.Assert(t, err != nil)
	assert.Equal(t, unchanged, later)
}

func newFutureFormatList(t *testing.T, text string) versionedList {
	t.Helper()
	k, err := parseVersionedList(strings.Replace(text, "2.0", "1.0", 1), "topologies")
	assert.NilError(t, err)
	k.fields["format_version"] = []byte(`"2.0"`)
	return k
}
