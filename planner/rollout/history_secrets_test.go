package rollout

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"io"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type oneRecord struct{ regions.Record }

func (r *oneRecord) Update(_ context.Context, _ string, change func(*regions.Record) error) error {
	return change(&r.Record)
}

// Any run removes the passwords from topologies that an earlier version has recorded, even a run that records no
// topology itself, such as a drill.
func TestEveryRunCleansWhatIsOnRecord(t *testing.T) {
	t.Parallel()
	const topology = "spec:\n  patches:\n    - patch: '{kind: Secret, apiVersion: v1, metadata: {name: s}, stringData: {password: " +
		"hunter2}}'\n"
	document, err := json.Marshal(map[string]any{
		"format_version": "1.0", "topologies": []map[string]string{{"id": "sha256:0", "text": topology}},
	})
	assert.NilError(t, err)
	var compressed bytes.Buffer
	writer := gzip.NewWriter(&compressed)
	_, err = writer.Write(document)
	assert.NilError(t, err)
	assert.NilError(t, writer.Close())

	record := &oneRecord{regions.Record{Topologies: regions.Topologies(compressed.String())}}
	x := &execution{Ports: Ports{Records: record, Now: time.Now}, Work: Work{Run: "r1"}, plan: &planner.Plan{}}
	assert.NilError(t, carrying{record, newHistory(x)}.Update(t.Context(), "e1", func(*regions.Record) error { return nil }))
	reader, err := gzip.NewReader(strings.NewReader(string(record.Topologies)))
	assert.NilError(t, err)
	text, err := io.ReadAll(reader)
	assert.NilError(t, err)
	assert.Assert(t, strings.Contains(string(text), regions.HiddenValue) && !strings.Contains(string(text), "hunter2"), string(text))
}
