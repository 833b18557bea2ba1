package view

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func statusWithBackups(now time.Time, backups ...regions.BackupRecord) *Status {
	topology, _ := load.Parse([]byte(twoRegionTopologyYAML), "topology.yaml")
	var observed []planner.Observation
	for _, name := range regions.ClusterNames(topology) {
		record := regions.StateConfigMap{Exists: true, Database: regions.DatabaseRecord{ClusterID: "one"}, Backups: backups}
		observed = append(observed, planner.Observation{Cluster: name, State: regions.ClusterState{Cluster: name, Stored: record}})
	}
	return NewStatus(topology, observed, now)
}

func TestStatusShowsLastBackupOfThisDatabase(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)
	other := regions.BackupRecord{At: now, DatabaseID: "two", ToFile: true, Quorum: true}
	piped := regions.BackupRecord{At: now.Add(-time.Hour), Revision: 9, DatabaseID: "one", Quorum: true}
	saved := regions.BackupRecord{At: now.Add(-3 * time.Hour), Revision: 5, DatabaseID: "one", ToFile: true, Quorum: true}
	assert.Assert(t, statusWithBackups(now, other).LastBackup == nil)
	assert.DeepEqual(t, statusWithBackups(now, other, piped, saved).LastBackup,
		&BackupStatus{Time: piped.At, AgeSeconds: 3600, Revision: 9, Quorum: true, QualifyingTime: saved.At})

	var out bytes.Buffer
	watcher := NewStatusWatcher(&out, nil, Style{}, true)
	for _, s := range []*Status{statusWithBackups(now, saved), statusWithBackups(now.Add(time.Minute), saved)} {
		assert.NilError(t, watcher.ShowStatus(s))
	}
	assert.Equal(t, strings.Count(out.String(), `"last_backup"`), 1, "an older backup is not a change")
}
