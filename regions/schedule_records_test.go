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
		jobs = `{"format_version":"1.0","jobs":[{"job":"quorate-backup-31557600","cluster":"use1","started":"2030-01-01T00:00:00Z",` +
			`"finished":"2030-01-01T00:01:00Z","result":"failed","message":"no primary"}]}`
		control = `{"controls":[{"restoredCopy":true,"chosenLeaderRegion":"eu","leaderReturns":["2030-01-01T00:00:00Z"]}],` +
			`"format_version":"1.0"}`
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
		records = records.With(regions.JobRecord{Job: fmt.Sprint(i)}).With(regions.JobRecord{
			Job:    fmt.Sprint(i),
			Result: regions.JobSkipped,
		})
	}
	assert.DeepEqual(t, lists.Map(records, func(r regions.JobRecord) string { return r.Job }), strings.Fields("8 7 6 5 4 bad good"))
}

func TestUnclaimedFailureDoesNotReplaceAClaim(t *testing.T) {
	t.Parallel()
	claim, gaveUp := regions.JobRecord{Job: "1", Cluster: "a"}, regions.JobRecord{Job: "1", Result: regions.JobFailed, IsUnclaimed: true}
	assert.DeepEqual(t, regions.JobRecords{claim}.With(gaveUp), regions.JobRecords{claim})
	assert.DeepEqual(t, regions.JobRecords{gaveUp}.With(claim), regions.JobRecords{claim})
}

func TestAddedClustersInheritTheScheduleControl(t *testing.T) {
	t.Parallel()
	control, states := regions.ScheduleControl{IsRestoredCopy: true, ChosenLeaderRegion: "eu"}, make([]regions.ClusterState, 3)
	for i := range states {
		states[i].Stored.Exists = true
	}
	states[0].Stored.Database.Installed, states[0].Stored.Schedules = "run", control
	assert.DeepEqual(t, regions.ScheduleControlToInherit(states), control)
	states[1].Stored.Database.Installed, states[2].Stored.Database.Installed = "run", "run" // the first has missed the record's removal
	assert.Assert(t, regions.ScheduleControlToInherit(states).IsZero())
}
