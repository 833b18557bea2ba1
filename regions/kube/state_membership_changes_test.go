package kube

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

const membershipChangesJSON = `[
 {
  "replica": "use1/bank-2",
  "kind": "replaced",
  "members": [
   "7"
  ],
  "disks": [
   {
    "replica": "use1/bank-2",
    "claim": "datadir-bank-2",
    "uid": "two",
    "volume": "pvc-2",
    "since": "2026-03-02T10:00:00Z"
   }
  ],
  "ended": true
 },
 {
  "replica": "use1/bank-3",
  "kind": "leaves"
 },
 {
  "replica": "use1/bank-4",
  "kind": "joins"
 }
]`

const leftoverPVCsJSON = `[
 {
  "replica": "use1/bank-5",
  "claim": "datadir-bank-5",
  "uid": "five"
 }
]`

// Membership changes and leftover PVCs have their own keys, which are deleted when empty.
func TestStateRoundTripsMembershipChanges(t *testing.T) {
	t.Parallel()
	written := map[string]string{
		"inventory.json": "[]", "clusters.json": "{\n \"use1\": \"uid\"\n}", "database.json": "{\n \"clusterID\": \"id\"\n}",
		"moves.json": membershipChangesJSON, "left-claims.json": leftoverPVCsJSON,
	}
	id := func(ordinal int) regions.ReplicaID {
		return regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: ordinal}
	}
	record, err := stateStore{&connection{name: "use1"}}.decodeState(&corev1.ConfigMap{Data: written})
	assert.NilError(t, err)
	disk := regions.RetainedVolumeRef{
		Replica: id(2), PVC: "datadir-bank-2", UID: "two", Volume: "pvc-2", Since: time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC),
	}
	assert.DeepEqual(t, record.MembershipChanges, []regions.MembershipChange{
		{Replica: id(2), Kind: regions.MemberBeingReplaced, Members: []string{"7"}, Disks: []regions.RetainedVolumeRef{disk}, Ended: true},
		{Replica: id(3), Kind: regions.MemberLeaving},
		{Replica: id(4), Kind: regions.MemberJoining},
	})
	assert.DeepEqual(t, record.RetainedInPlace, []regions.RetainedVolumeRef{{Replica: id(5), PVC: "datadir-bank-5", UID: "five"}})
	same, err := encodeState(record, written)
	assert.NilError(t, err)
	assert.DeepEqual(t, same, written)
	record.MembershipChanges, record.RetainedInPlace = nil, nil
	back, err := encodeState(record, written)
	assert.NilError(t, err)
	delete(written, "moves.json")
	delete(written, "left-claims.json")
	assert.DeepEqual(t, back, written)
}
