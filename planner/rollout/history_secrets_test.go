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

type fakeStateConfigMap struct{ regions.StateConfigMap }

func (r *fakeStateConfigMap) Update(_ context.Context, _ string, change func(*regions.StateConfigMap) error) error {
	return change(&r.StateConfigMap)
}

// Any run removes the passwords from topologies that an earlier version has recorded, even a run that records no
// topology itself, such as a drill.
func TestEveryRunRedactsRecordedSecrets(t *testing.T) {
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

	record := &fakeStateConfigMap{regions.StateConfigMap{Topologies: regions.TopologyHistory(compressed.String())}}
	x := &planExecution{Ports: Ports{State: record, Now: time.Now}, RunConfig: RunConfig{Run: "r1"}, plan: &planner.Plan{}}
	assert.NilError(t, stateWriterWithProgress{record, newHistoryRecorder(x)}.Update(t.Context(), "e1",
		func(*regions.StateConfigMap) error { return nil }))
	reader, err := gzip.NewReader(strings.NewReader(string(record.Topologies)))
	assert.NilError(t, err)
	text, err := io.ReadAll(reader)
	assert.NilError(t, err)
	assert.Assert(t, strings.Contains(string(text), regions.RedactedValue) && !strings.Contains(string(text), "hunter2"), string(text))
}
