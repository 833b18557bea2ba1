package regions

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

const runHistoryV1JSON = `{
 "format_version": "1.0",
 "runs": [
  {
   "id": "20260302T100000Z-0a1b2c",
   "who": "ana@laptop",
   "command": "quorate apply",
   "version": "v0.1.0",
   "plan": "sha256:0a1b",
   "summary": "Objects: 0 to create, 3 to update, 0 to delete. Replicas: 9 restart, one at a time.",
   "started": "2026-03-02T10:00:00Z",
   "told": "2026-03-02T10:04:00.25Z",
   "steps": 31,
   "done": 12,
   "step": "use1/partition/bank-1"
  },
  {
   "id": "20260301T100000Z-3d4e5f",
   "who": "ci@runner",
   "command": "quorate scale",
   "started": "2026-03-01T10:00:00Z",
   "told": "2026-03-01T10:01:00Z",
   "steps": 4,
   "done": 2,
   "ended": "2026-03-01T10:01:00Z",
   "outcome": "failed",
   "reason": "disk full"
  }
 ]
}`

func runHistoryV1Records() []RunRecord {
	at := func(day, minute, ms int) time.Time {
		return time.Date(2026, 3, day, 10, minute, 0, ms*int(time.Millisecond), time.UTC)
	}
	return []RunRecord{
		{
			ID: "20260302T100000Z-0a1b2c", User: "ana@laptop", Command: "quorate apply", Version: "v0.1.0", Plan: "sha256:0a1b",
			Summary: "Objects: 0 to create, 3 to update, 0 to delete. Replicas: 9 restart, one at a time.",
			Started: at(2, 0, 0), Updated: at(2, 4, 250), Steps: 31, Done: 12, Step: "use1/partition/bank-1",
		},
		{
			ID: "20260301T100000Z-3d4e5f", User: "ci@runner", Command: "quorate scale", Started: at(1, 0, 0), Updated: at(1, 1, 0),
			Steps: 4, Done: 2, Ended: at(1, 1, 0), Outcome: OutcomeFailed, Reason: "disk full",
		},
	}
}

func TestRunHistoryFormatIsStable(t *testing.T) {
	t.Parallel()
	got, err := RunHistory(runHistoryV1JSON).List()
	assert.NilError(t, err)
	assert.DeepEqual(t, got, runHistoryV1Records())
	var again RunHistory
	for _, run := range slices.Backward(runHistoryV1Records()) {
		again, err = again.WithRun(run)
		assert.NilError(t, err)
	}
	assert.Equal(t, string(again), runHistoryV1JSON)
}

func TestRunHistoryPreservesUnknownFields(t *testing.T) {
	t.Parallel()
	newer := RunHistory(`{"format_version":"1.7","approvals":{"eu":"ana"},"runs":[{"id":"a","epoch":12},{"id":"b","epoch":11}]}`)
	with, err := newer.WithRun(RunRecord{ID: "c"})
	assert.NilError(t, err)
	var document struct {
		FormatVersion string            `json:"format_version"`
		Approvals     map[string]string `json:"approvals"`
		Runs          []struct {
			ID    string `json:"id"`
			Epoch int    `json:"epoch"`
		} `json:"runs"`
	}
	assert.NilError(t, json.Unmarshal([]byte(with), &document))
	assert.Equal(t, fmt.Sprint(document), "{1.7 map[eu:ana] [{c 0} {a 12} {b 11}]}")

	other := RunHistory(`{"format_version":"2.0","runs":{"a":{}}}`)
	same, err := other.WithRun(RunRecord{ID: "c"})
	assert.Assert(t, err != nil)
	assert.Equal(t, same, other)
	_, err = other.List()
	assert.Assert(t, err != nil)
}

// Readers still get an error.
func TestCorruptRunHistoryDoesNotBlockWrites(t *testing.T) {
	t.Parallel()
	for _, damaged := range []RunHistory{RunHistory(runHistoryV1JSON[:200]), "null", "[]", `"runs"`, `{"runs":7}`, `{"format_version":1}`} {
		if runs, err := damaged.List(); err == nil || len(runs) > 0 {
			t.Errorf("%s: %v, %v", damaged, runs, err)
		}
		after, err := damaged.WithRun(RunRecord{ID: "c"})
		assert.NilError(t, err)
		runs, err := after.List()
		assert.NilError(t, err)
		assert.Equal(t, len(runs), 1)
	}
	runs, err := RunHistory(`{"format_version":"1.0","runs":[{"id":"a"},{"id":7},null,{"id":"b"}]}`).List()
	assert.Equal(t, len(runs), 2)
	assert.Assert(t, err != nil)
}

func TestRunHistoryIsBounded(t *testing.T) {
	t.Parallel()
	for name, text := range map[string]string{
		"short": "x", "long": strings.Repeat("long ", 1000), "of others": strings.Repeat("é\x1b<\xff\"", 1000),
	} {
		var runs RunHistory
		var err error
		for i := range 2 * maxRecordedRuns {
			run := RunRecord{
				User: text, Command: text, Version: text, Plan: text, Summary: text, Step: text, Reason: text, ID: fmt.Sprint(i),
			}
			runs, err = runs.WithRun(run)
			assert.NilError(t, err)
		}
		list, err := runs.List()
		assert.NilError(t, err)
		if len(runs) > maxRunHistoryBytes || len(list) > maxRecordedRuns || len(list) < 2 ||
			list[0].ID != fmt.Sprint(2*maxRecordedRuns-1) ||
			list[1].ID != fmt.Sprint(2*maxRecordedRuns-2) {
			t.Errorf("%s: %d runs in %d bytes, the first is %.20q", name, len(list), len(runs), list[0].ID)
		}
		if name == "short" && len(list) != maxRecordedRuns {
			t.Errorf("only %d runs fit", len(list))
		}
	}
}

func TestFreshestRunRecordSortsFirst(t *testing.T) {
	t.Parallel()
	at := func(second int) time.Time { return time.Date(2026, 3, 1, 10, 0, second, 0, time.UTC) }
	inOrder := []RunRecord{
		{Updated: at(3), Outcome: OutcomeDone},
		{Updated: at(2), Outcome: OutcomeFailed},
		{Updated: at(9), Done: 1},
		{Updated: at(8), Done: 2},
		{Updated: at(8), Done: 1},
	}
	shuffled := []RunRecord{inOrder[3], inOrder[1], inOrder[4], inOrder[0], inOrder[2]}
	slices.SortFunc(shuffled, RunRecord.CompareFreshness)
	assert.DeepEqual(t, shuffled, inOrder)
}

// FuzzRuns checks that a run can be added to any document and read back, unless the document has a newer format.
func FuzzRuns(f *testing.F) {
	f.Add(runHistoryV1JSON, "who")
	f.Add(`{"format_version":"1.1","runs":[{"id":"c"},{}]}`, "\xff")
	f.Fuzz(func(t *testing.T, document, text string) {
		runs, err := RunHistory(document).WithRun(RunRecord{ID: "c", User: text, Reason: text})
		if err != nil {
			if string(runs) != document {
				t.Fatalf("%q became %q beside %v", document, runs, err)
			}
			return
		}
		list, _ := runs.List()
		if len(list) == 0 || list[0].ID != "c" || len(list[0].User) > maxFieldBytes ||
			slices.ContainsFunc(list[1:], func(r RunRecord) bool {
				return r.ID == "c"
			}) {
			t.Fatalf("%q gives %+v", document, list)
		}
	})
}
