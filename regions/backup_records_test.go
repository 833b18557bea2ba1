package regions

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
)

func backupAt(hour int, edits ...func(*BackupRecord)) BackupRecord {
	b := BackupRecord{At: time.Date(2026, 3, 2, hour, 0, 0, 0, time.UTC), DatabaseID: "one", ToFile: true, Quorum: true}
	for _, edit := range edits {
		edit(&b)
	}
	return b
}

func backupToStdout(b *BackupRecord)        { b.ToFile = false }
func backupWithoutQuorum(b *BackupRecord)   { b.Quorum = false }
func backupOfOtherDatabase(b *BackupRecord) { b.DatabaseID = "two" }

func TestBackupRecordsKeepLatestQualifyingBackup(t *testing.T) {
	t.Parallel()
	var all BackupRecords
	other, last := backupAt(4, backupOfOtherDatabase), backupAt(5, backupWithoutQuorum)
	for _, b := range []BackupRecord{backupAt(1), backupAt(2), backupAt(3, backupToStdout), other, last, last} {
		all = all.With(b)
	}
	assert.DeepEqual(t, all, BackupRecords{last, other, backupAt(2)})
	assert.DeepEqual(t, all.With(backupAt(6)), BackupRecords{backupAt(6), other})
}

func TestLatestQualifyingBackupNeedsMajority(t *testing.T) {
	t.Parallel()
	everywhere := func(all ...BackupRecord) map[string]BackupRecords {
		return map[string]BackupRecords{"a": all, "b": all, "c": all}
	}
	for name, c := range map[string]struct {
		recorded map[string]BackupRecords // a missing cluster is unreachable
		want     time.Time
	}{
		"all clusters":          {everywhere(backupAt(3)), backupAt(3).At},
		"one is unreachable":    {map[string]BackupRecords{"a": {backupAt(3)}, "b": {backupAt(3)}}, backupAt(3).At},
		"two are unreachable":   {map[string]BackupRecords{"a": {backupAt(3)}}, time.Time{}},
		"one forged":            {map[string]BackupRecords{"a": {backupAt(9)}, "b": nil, "c": nil}, time.Time{}},
		"one forged, repeated":  {map[string]BackupRecords{"a": {backupAt(9), backupAt(9)}, "b": nil, "c": nil}, time.Time{}},
		"one forged as newer":   {map[string]BackupRecords{"a": {backupAt(9)}, "b": {backupAt(1)}, "c": {backupAt(1)}}, backupAt(1).At},
		"one erased":            {map[string]BackupRecords{"a": nil, "b": {backupAt(3)}, "c": {backupAt(3)}}, backupAt(3).At},
		"different backups":     {map[string]BackupRecords{"a": {backupAt(5)}, "b": {backupAt(3)}, "c": {backupAt(1)}}, backupAt(3).At},
		"not a voter":           {map[string]BackupRecords{"a": {backupAt(3)}, "b": nil, "c": nil, "d": {backupAt(3)}}, time.Time{}},
		"later one to stdout":   {everywhere(backupAt(5, backupToStdout), backupAt(3)), backupAt(3).At},
		"without a quorum":      {everywhere(backupAt(5, backupWithoutQuorum)), time.Time{}},
		"of another database":   {everywhere(backupAt(5, backupOfOtherDatabase)), time.Time{}},
		"dated into the future": {everywhere(backupAt(11)), time.Time{}},
	} {
		var states []ClusterState
		for cluster, backups := range c.recorded {
			states = append(states, ClusterState{Cluster: cluster, Stored: StateConfigMap{Exists: true, Backups: backups}})
		}
		got := StateQuorum{[]string{"a", "b", "c"}}.LatestQualifyingBackup(states, "one", backupAt(10).At)
		assert.Check(t, got.Equal(c.want), "%s: got %s, want %s", name, got, c.want)
	}
}

func TestLateUploadKeepsNewerBackup(t *testing.T) {
	t.Parallel()
	now := backupAt(9).At
	assert.DeepEqual(t, BackupRecords{backupAt(5)}.Merge(backupAt(4), now), BackupRecords{backupAt(5)})
	assert.DeepEqual(t, BackupRecords{backupAt(5, backupToStdout), backupAt(3)}.Merge(backupAt(4), now),
		BackupRecords{backupAt(5, backupToStdout), backupAt(4)})
	assert.DeepEqual(t, BackupRecords{backupAt(10)}.Merge(backupAt(4), now), BackupRecords{backupAt(4)})
}
