package kube

import (
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// The key is deleted once the restart has finished.
func TestStateRoundTripsPendingRestart(t *testing.T) {
	t.Parallel()
	written := map[string]string{
		"inventory.json": "[]", "clusters.json": "{\n \"use1\": \"uid\"\n}", "database.json": "{\n \"clusterID\": \"id\"\n}",
		"restart.json": "{\n \"scope\": \"use1\",\n \"pods\": {\n  \"bank-0\": \"one\",\n  \"bank-1\": \"two\"\n }\n}",
	}
	r := stateStore{&connection{name: "use1"}}
	record, err := r.decodeState(&corev1.ConfigMap{Data: written})
	assert.NilError(t, err)
	assert.DeepEqual(t, record.Restart, &regions.RestartRecord{Scope: "use1", Pods: map[string]string{"bank-0": "one", "bank-1": "two"}})
	same, err := encodeState(record, written)
	assert.NilError(t, err)
	assert.DeepEqual(t, same, written)
	record.Restart = nil
	back, err := encodeState(record, written)
	assert.NilError(t, err)
	delete(written, "restart.json")
	assert.DeepEqual(t, back, written)
}

// Its scope is empty, but it must still be recorded.
func TestStateRecordsRestartOfWholeDeployment(t *testing.T) {
	t.Parallel()
	data, err := encodeState(regions.StateConfigMap{Restart: &regions.RestartRecord{}}, nil)
	assert.NilError(t, err)
	assert.Equal(t, data["restart.json"], "{}")
}
