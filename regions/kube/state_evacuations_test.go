package kube

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// The keys only exist once there has been an evacuation or a drill.
func TestStateRoundTripsEvacuationsAndDrills(t *testing.T) {
	t.Parallel()
	// As written by commit 9edf4ca.
	previous := map[string]string{
		"inventory.json": "[]", "clusters.json": "{\n \"use1\": \"uid\"\n}", "database.json": "{\n \"clusterID\": \"id\"\n}",
	}
	r := stateStore{&connection{name: "use1"}}
	record, err := r.decodeState(&corev1.ConfigMap{Data: previous})
	assert.NilError(t, err)
	same, err := encodeState(record, previous)
	assert.NilError(t, err)
	assert.DeepEqual(t, same, previous)
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	record.Evacuations = map[string]regions.Evacuation{"use1": {On: true, By: "run", At: at}}
	record.Drills = regions.AppendDrill(nil, regions.DrillRecord{
		Run: "run", Began: at, Drill: "region-loss", Lost: "eu",
		Verdict: "passed",
	})
	with, err := encodeState(record, previous)
	assert.NilError(t, err)
	assert.Equal(t, len(with), len(previous)+2)
	again, err := r.decodeState(&corev1.ConfigMap{Data: with})
	assert.NilError(t, err)
	assert.DeepEqual(t, again.Evacuations, record.Evacuations)
	assert.DeepEqual(t, again.Drills, record.Drills)
}
