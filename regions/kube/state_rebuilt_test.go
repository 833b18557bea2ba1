package kube

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// Rebuilt clusters and returning replicas have their own keys. returning.json is deleted once all replicas are back.
func TestStateRoundTripsRebuiltClusters(t *testing.T) {
	t.Parallel()
	written := map[string]string{
		"inventory.json": "[]", "clusters.json": "{\n \"use1\": \"new\"\n}", "database.json": "{\n \"clusterID\": \"id\"\n}",
		"rebuilt.json": "{\n \"use1\": {\n  \"uid\": \"new\",\n  \"former\": [\n   \"old\"\n  ],\n  \"by\": \"run\",\n  \"at\": " +
			"\"2026-03-01T12:00:00Z\"\n }\n}",
		"returning.json": "{\n \"bank\": 3\n}",
	}
	r := stateStore{&connection{name: "euw1"}}
	record, err := r.decodeState(&corev1.ConfigMap{Data: written})
	assert.NilError(t, err)
	at := time.Date(2026, 3, 1, 12, 0, 0, 0, time.UTC)
	assert.DeepEqual(t, record.Rebuilt, map[string]regions.ClusterRebuild{"use1": {
		UID: "new", PreviousUIDs: []string{"old"}, By: "run",
		At: at,
	}})
	assert.DeepEqual(t, record.Returning, map[string]int{"bank": 3})
	same, err := encodeState(record, written)
	assert.NilError(t, err)
	assert.DeepEqual(t, same, written)
	record.Returning = nil
	back, err := encodeState(record, written)
	assert.NilError(t, err)
	delete(written, "returning.json")
	assert.DeepEqual(t, back, written)
}
