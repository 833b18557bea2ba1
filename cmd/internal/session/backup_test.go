package session

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

func loadEtcdExample(t *testing.T) *regions.Topology {
	t.Helper()
	data, err := os.ReadFile("../../../docs/examples/etcd/topology.yaml")
	assert.NilError(t, err)
	file, err := ParseTopology(data, "topology.yaml")
	assert.NilError(t, err)
	return file.Topology
}

func TestRecordedBackupSatisfiesRequireBackupUnlessCommandIsSet(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)
	topology := loadEtcdExample(t)
	profile, err := kustomize.ProfileOf(topology)
	assert.NilError(t, err)
	backup := regions.BackupRecord{At: now.Add(-time.Hour), DatabaseID: "one", ToFile: true, Quorum: true}
	find := func(recordedIn int, excludedRegions ...string) planner.Backup {
		var observed []planner.Observation
		uids := map[string]string{"eu1": "eu1", "us1": "us1", "ap1": "ap1"}
		for i, name := range regions.ClusterNames(topology) {
			state := regions.ClusterState{Cluster: name, Stored: regions.StateConfigMap{
				Exists: true, Clusters: uids, Database: regions.DatabaseRecord{ClusterID: "one"},
			}}
			if i < recordedIn {
				state.Stored.Backups = regions.BackupRecords{backup}
			}
			observed = append(observed, planner.Observation{Cluster: state.Cluster, State: state})
		}
		w := &Clusters{Deployment: &Deployment{Topology: topology, Profile: profile}, Now: func() time.Time { return now }}
		w.PartialInput.ExcludedRegions = excludedRegions
		w.PartialInput.ReadOnly = true // the state ConfigMaps need no pods/exec
		w.PartialInput.Backup = w.findLatestBackup(t.Context(), w.PlanInput(observed))
		return w.PartialInput.Backup
	}
	assert.DeepEqual(t, find(2), planner.Backup{WasQueried: true, Finished: backup.At})
	assert.DeepEqual(t, find(1), planner.Backup{WasQueried: true})
	others := regions.ClusterNames(topology)[1:]
	assert.DeepEqual(t, find(1, topology.RegionOf(others[0]), topology.RegionOf(others[1])),
		planner.Backup{WasQueried: true, Finished: backup.At})
	topology.Spec.Rollout.BackupCommand = []string{"./last-backup"}
	assert.DeepEqual(t, find(3), planner.Backup{SkippedCommand: []string{"./last-backup"}})
}

func TestSnapshotPathMustBeRegularFile(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	existing, link := filepath.Join(dir, "existing.db"), filepath.Join(dir, "link.db")
	assert.NilError(t, errors.Join(os.WriteFile(existing, nil, 0o600), os.Symlink(existing, link)))
	for path, valid := range map[string]bool{
		existing: true, filepath.Join(dir, "new.db"): true, dir: false, link: false, os.DevNull: false,
		filepath.Join(dir, "no", "a.db"): false,
	} {
		_, invalid := errors.AsType[failure.InvalidInputError](checkSnapshotPath(path))
		assert.Check(t, invalid != valid, path)
	}
}

func TestFailedOrDoubtfulSnapshotKeepsExistingFile(t *testing.T) {
	t.Parallel()
	topology := loadEtcdExample(t)
	profile, err := kustomize.ProfileOf(topology)
	assert.NilError(t, err)
	cluster, err := kube.NewUnreachableCluster("eu1", errors.New("down"), kube.Options{})
	assert.NilError(t, err)
	w := &Clusters{
		Deployment: &Deployment{Topology: topology, Profile: profile},
		ByName:     map[string]*kube.Cluster{"eu1": cluster}, Scopes: map[string]kube.Scope{"eu1": {Namespace: "ledger"}},
	}
	for _, c := range []struct {
		content                            string
		serves, isAuthoritative, isRefused bool
	}{{"previous", true, true, false}, {"previous", false, true, true}, {"previous", true, false, true}, {"", false, false, false}} {
		dir := t.TempDir()
		source := safety.BackupSource{IsAuthoritative: c.isAuthoritative}
		source.Replica, source.HasQuorumRead = topology.Replicas()[0].ID, c.serves
		assert.NilError(t, os.WriteFile(filepath.Join(dir, "existing.db"), []byte(c.content), 0o600))
		for name, isRefused := range map[string]bool{"existing.db": c.isRefused, "new.db": false} {
			_, err := (&Session{Narration: io.Discard}).writeSnapshotFile(t.Context(), w, source, filepath.Join(dir, name), &warningList{})
			assert.Check(t, errors.As(err, new(failure.UnsafePlanError)) == isRefused, "%+v, %s: %v", c, name, err)
			assert.Check(t, errors.As(err, new(*kube.Unreachable)) != isRefused, "%+v, %s: %v", c, name, err)
		}
		content, _ := os.ReadFile(filepath.Join(dir, "existing.db"))
		entries, _ := os.ReadDir(dir)
		assert.Check(t, string(content) == c.content && len(entries) == 1, "%q, %v", content, entries)
	}
}

func TestReceiptCountsOnlyForItsDatabase(t *testing.T) {
	t.Parallel()
	file, taken := filepath.Join(t.TempDir(), "receipt"), time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)
	assert.NilError(t, writeReceipt(file, "ledger", regions.BackupRecord{At: taken, Revision: 7, DatabaseID: "42", Quorum: true}, true))
	data, err := os.ReadFile(file)
	assert.NilError(t, err)
	assert.Equal(t, string(data), `{"format_version":"1.0","deployment":"ledger","time":"2030-01-02T03:04:05Z","revision":7,`+
		`"database_id":"42","quorum":true,"recordable":true}`+"\n")
	receipt, err := readReceipt(t.Context(), file)
	assert.NilError(t, err)
	record, err := receipt.toRecord("ledger", "42", taken.Add(time.Hour))
	assert.Assert(t, err == nil && record.At.Equal(taken) && record.Qualifies())

	isRefused := func(_ regions.BackupRecord, err error) bool { return errors.As(err, new(failure.UnsafePlanError)) }
	assert.Check(t, isRefused(receipt.toRecord("other", "42", taken)))
	assert.Check(t, isRefused(receipt.toRecord("ledger", "43", taken)))
	assert.Check(t, isRefused(receipt.toRecord("ledger", "42", taken.Add(-time.Hour))))
	receipt.Recordable = new(false)
	assert.Check(t, isRefused(receipt.toRecord("ledger", "42", taken)))
}
