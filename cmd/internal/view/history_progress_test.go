package view

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// The history puts irreversible changes first, never hides one, and leaves out what a killed run did not start.
func TestHistoryOrderAndProgress(t *testing.T) {
	t.Parallel()
	version := regions.Change{Kind: regions.ChangeVersion, From: "v1", To: "v2"}
	storage := regions.Change{Kind: regions.ChangeStorage, From: "10Gi", To: "20Gi"}
	certificates := regions.Change{Kind: regions.ChangeCertificates}
	removal := regions.Change{Kind: regions.ChangeReplicas, Where: "use1", From: "4", To: "3"}
	planned := []regions.Change{version, storage, certificates, removal}
	runOf := func(outcome regions.Outcome, recorded []regions.RunChanges) RecordedRun {
		runs := []regions.KnownRun{{RunRecord: regions.RunRecord{ID: "run", Outcome: outcome}}}
		regions.FillRunChanges([]regions.ClusterState{{Stored: regions.StateConfigMap{Changes: recorded}}}, runs, load.ParseRecorded)
		return NewHistory("bank", nil, runs, time.Time{}, func(string) string { return "" }).Runs[0]
	}

	done := runOf(regions.OutcomeDone, regions.PrependRunChanges(nil, "run", planned))
	assert.DeepEqual(t, done.Changes, []regions.Change{removal, storage, version, certificates})
	assert.Equal(t, done.summariseChanges(1), regions.SummarizeChanges(done.Changes, 2))

	killed := runOf("", regions.PrependRunProgress(nil, "run", planned, []regions.ChangeProgress{
		regions.ChangePlanned, regions.ChangeStarted, regions.ChangePlanned, regions.ChangeDone,
	}))
	assert.DeepEqual(t, killed.Incomplete, []regions.Change{storage})
	assert.DeepEqual(t, killed.NotStarted, []regions.Change{version, certificates})
	assert.Equal(t, killed.Changed, removal.String()+", "+storage.String()+" (incomplete)")
}
