package kube

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

const restoreJSON = `{
 "format_version": "1.0",
 "restores": [
  {
   "id": "0123abcd",
   "snapshot": "sha256:aa",
   "phase": "switching",
   "undone": true,
   "run": "20260102T030405Z-abcdef",
   "epoch": 7,
   "at": "2026-01-02T03:04:05Z",
   "members": [
    "use1/bank-0"
   ],
   "previousID": "111",
   "previous": [
    {
     "replica": "use1/bank-0",
     "claim": "data-bank-0",
     "uid": "uid-old",
     "volume": "pv-old",
     "since": "2026-01-02T03:04:05Z"
    }
   ],
   "incoming": [
    {
     "replica": "use1/bank-0",
     "claim": "data-bank-0",
     "uid": "0123abcd",
     "volume": "pv-new",
     "staged": true
    }
   ],
   "data": {
    "revision": 40,
    "keys": 3,
    "startRevision": 1000000040,
    "from": "use1/bank-0"
   }
  }
 ]
}`

func TestStateRoundTripsRestore(t *testing.T) {
	t.Parallel()
	id, at := regions.ReplicaID{Cluster: "use1", Pool: "bank"}, time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)
	restore := &regions.RestoreRecord{
		ID: "0123abcd", Snapshot: "sha256:aa", Phase: regions.RestoreSwitching, Undone: true, Run: "20260102T030405Z-abcdef", Epoch: 7,
		At: at, Members: []regions.ReplicaID{id}, PreviousID: "111",
		Previous: []regions.RetainedVolumeRef{{Replica: id, PVC: "data-bank-0", UID: "uid-old", Volume: "pv-old", Since: at}},
		Incoming: []regions.RetainedVolumeRef{{Replica: id, PVC: "data-bank-0", UID: "0123abcd", Volume: "pv-new", Staged: true}},
		Data:     &regions.RestoredData{Revision: 40, Keys: 3, StartRevision: 1_000_000_040, From: id},
	}
	written, err := encodeState(regions.StateConfigMap{Restore: restore}, nil)
	assert.NilError(t, err)
	assert.Equal(t, written["restore.json"], restoreJSON)

	decode := func(text string) (regions.StateConfigMap, error) {
		return stateStore{&connection{name: "use1"}}.decodeState(&corev1.ConfigMap{Data: map[string]string{"restore.json": text}})
	}
	record, err := decode(restoreJSON)
	assert.NilError(t, err)
	assert.DeepEqual(t, record.Restore, restore)

	_, err = decode(strings.Replace(restoreJSON, `"1.0"`, `"2.0"`, 1))
	assert.ErrorContains(t, err, "restore.json")

	written, err = encodeState(regions.StateConfigMap{}, written)
	assert.NilError(t, err)
	_, exists := written["restore.json"]
	assert.Assert(t, !exists)
}

func TestRestoreRecordWithImagesRoundTrips(t *testing.T) {
	t.Parallel()
	const stored = `{"format_version":"1.0","restores":[{"id":"0123abcd","phase":"done","run":"r","at":"2026-01-02T03:04:05Z",` +
		`"previousImage":"etcd:v3.7.3","image":"etcd:v3.6.16","newCA":true}]}`
	var record regions.RestoreRecord
	if err := record.UnmarshalJSON([]byte(stored)); err != nil || record.PreviousImage != "etcd:v3.7.3" {
		t.Fatalf("read %+v: %v", record, err)
	}
	if written, err := record.MarshalJSON(); err != nil || string(written) != stored {
		t.Errorf("wrote %s: %v", written, err)
	}
}
