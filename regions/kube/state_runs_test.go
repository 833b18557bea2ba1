package kube

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

func TestRunHistoryIsAddedToStateOfCommit9edf4ca(t *testing.T) {
	t.Parallel()
	previous := map[string]string{ // as written by that commit
		"inventory.json": "[\n {\n  \"apiVersion\": \"v1\",\n  \"kind\": \"Service\",\n  \"namespace\": \"bank\",\n  \"name\": " +
			"\"bank\"\n }\n]",
		"clusters.json": "{\n \"use1\": \"uid\"\n}",
		"database.json": "{\n \"clusterID\": \"id\",\n \"installed\": \"20260101T100000Z-0a1b2c\"\n}",
	}
	r := stateStore{&connection{name: "use1"}}
	update := func(data map[string]string, edit func(*regions.StateConfigMap)) map[string]string {
		record, err := r.decodeState(&corev1.ConfigMap{Data: data})
		assert.NilError(t, err)
		edit(&record)
		data, err = encodeState(record, data)
		assert.NilError(t, err)
		return data
	}
	run := regions.RunRecord{
		ID: "20260301T100000Z-3d4e5f", User: "ana@laptop", Started: time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC), Steps: 4,
	}
	data := update(previous, func(record *regions.StateConfigMap) {
		assert.Equal(t, record.Runs, regions.RunHistory(""))
		var err error
		record.Runs, err = record.Runs.WithRun(run)
		assert.NilError(t, err)
	})
	assert.Equal(t, len(data), len(previous)+1)

	data = update(data, func(record *regions.StateConfigMap) {
		assert.Equal(t, record.Database.ClusterID, "id")
		runs, err := record.Runs.List()
		assert.NilError(t, err)
		assert.DeepEqual(t, runs, []regions.RunRecord{run})
	})
	assert.Assert(t, data["runs.json"] != "")
}

// The other keys are still decoded, and writes preserve the corrupt key.
func TestCorruptRunHistoryDoesNotAffectOtherKeys(t *testing.T) {
	t.Parallel()
	data := map[string]string{
		"inventory.json": "[]", "clusters.json": "{}", "database.json": "{\n \"clusterID\": \"id\"\n}", "runs.json": "{torn",
	}
	record, err := stateStore{&connection{name: "use1"}}.decodeState(&corev1.ConfigMap{Data: data})
	assert.NilError(t, err)
	assert.Equal(t, record.Database.ClusterID, "id")
	same, err := encodeState(record, data)
	assert.NilError(t, err)
	assert.DeepEqual(t, same, data)
}
