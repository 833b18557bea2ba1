package journal

import (
	"bytes"
	"os"
	"testing"

	"gotest.tools/v3/assert"
)

func TestStoredJournalsReplay(t *testing.T) {
	t.Parallel()
	for _, commit := range []string{"7c8976ed", "1fcec4ee", "ae066ec9"} {
		data, err := os.ReadFile("testdata/" + commit + ".jsonl")
		assert.NilError(t, err)
		entries, err := Replay(bytes.NewReader(data))
		assert.NilError(t, err, commit)
		assert.Equal(t, len(entries), bytes.Count(data, []byte("\n")), commit)
	}
}
