package kube

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// upgrade.json only exists while an upgrade can be rolled back, and control.json only while it has content. Other keys are preserved.
func TestStateRoundTripsUpgradeAndRunControl(t *testing.T) {
	t.Parallel()
	// As written by commit 9edf4ca.
	previous := map[string]string{
		"inventory.json": "[]", "clusters.json": "{\n \"use1\": \"uid\"\n}",
		"database.json": "{\n \"clusterID\": \"id\",\n \"installed\": \"run\"\n}", "later.json": "{}",
	}
	r := stateStore{&connection{name: "use1"}}
	record, err := r.decodeState(&corev1.ConfigMap{Data: previous})
	assert.NilError(t, err)
	assert.Assert(t, record.Upgrade == nil)
	same, err := encodeState(record, previous)
	assert.NilError(t, err)
	assert.DeepEqual(t, same, previous)
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	record.Upgrade = &regions.UpgradeRecord{From: "25.4", Run: "run", Since: at}
	record.Control = regions.RunControl{Pause: &regions.Pause{On: true, By: "somebody", At: at}, Approved: map[string]string{"eu": "run"}}
	with, err := encodeState(record, previous)
	assert.NilError(t, err)
	assert.Equal(t, len(with), len(previous)+2)
	again, err := r.decodeState(&corev1.ConfigMap{Data: with})
	assert.NilError(t, err)
	assert.DeepEqual(t, again.Upgrade, record.Upgrade)
	assert.DeepEqual(t, again.Control, record.Control)
	again.Upgrade, again.Control = nil, regions.RunControl{}
	without, err := encodeState(again, with)
	assert.NilError(t, err)
	assert.DeepEqual(t, without, previous)
}

// A key that a safety check reads must not pass for an empty one, even after an unrelated write.
func TestDamagedSafetyKeysAreReported(t *testing.T) {
	t.Parallel()
	r := stateStore{&connection{name: "use1"}}
	for _, key := range []string{"clusters.json", "control.json", "evacuations.json", "scale-in.json", "tombstones.json", "upgrade.json"} {
		stored := map[string]string{key: `{"truncated`, "drills.json": "{"}
		record, err := r.decodeState(&corev1.ConfigMap{Data: stored})
		assert.NilError(t, err)
		assert.DeepEqual(t, record.Damaged, []string{key})
		written, err := encodeState(record, stored)
		assert.NilError(t, err)
		assert.Equal(t, written[key], stored[key])
	}
}
