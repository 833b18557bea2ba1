package regions_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// These are the bytes of jobs.json and schedules.json in version 1.0.
func TestStoredScheduleRecords(t *testing.T) {
	t.Parallel()
	const (
		jobs = `{"formatVersion":"1.0","jobs":[{"job":"quorate-backup-31557600","cluster":"use1","started":"2030-01-01T00:00:00Z",` +
			`"finished":"2030-01-01T00:01:00Z","result":"failed","message":"no primary"}]}`
		control = `{"controls":[{"restoredCopy":true,"chosenLeaderRegion":"eu","leaderReturns":["2030-01-01T00:00:00Z"]}],` +
			`"formatVersion":"1.0"}`
	)
	at := time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	assertStoredAs(t, jobs, regions.JobRecords{{
		Job: "quorate-backup-31557600", Cluster: "use1", Started: at, Finished: at.Add(time.Minute), Result: regions.JobFailed,
		Message: "no primary",
	}})
	assertStoredAs(t, control, regions.ScheduleControl{IsRestoredCopy: true, ChosenLeaderRegion: "eu", LeaderReturns: []time.Time{at}})
}

func assertStoredAs[T any](t *testing.T, stored string, want T) {
	t.Helper()
	var got T
	assert.NilError(t, json.Unmarshal([]byte(stored), &got))
	assert.DeepEqual(t, got, want)
	text, err := json.Marshal(want)
	assert.NilError(t, err)
	assert.Equal(t, string(text), stored)
	assert.Assert(t, json.Unmarshal([]byte(strings.Replace(stored, "1.0", "2.0", 1)), &got) != nil)
}

func TestJobRecordsKeepTheLatestSuccessAndFailure(t *testing.T) {
	t.Parallel()
	records := regions.JobRecords{}.With(regions.JobRecord{Job: "good", Result: regions.JobSucceeded}).
		With(regions.JobRecord{Job: "bad", Result: regions.JobFailed})
	for i := range 9 {
		records = records.With(regions.JobRecord{Job: fmt.Sprint(i)}).With(regions.JobRecord{Job: fmt.Sprint(i),
			Result: regions.JobSkipped})
	}
	assert.DeepEqual(t, lists.Map(records, func(r regions.JobRecord) string { return r.Job }), strings.Fields("8 7 6 5 4 bad good"))
}
