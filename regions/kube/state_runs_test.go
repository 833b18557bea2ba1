package kube

import (
	"encoding/json"
	"maps"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

// legacyState is the state ConfigMap's content as of commit 9edf4ca.
type legacyState struct {
	inventory []regions.ObjectRef
	clusters  map[string]string
	database  struct {
		IntentRun     string              `json:"intentRun,omitempty"`
		IntentReplica string              `json:"intentReplica,omitempty"`
		ClusterID     string              `json:"clusterID,omitempty"`
		Installed     string              `json:"installed,omitempty"`
		Zone          string              `json:"zone,omitempty"`
		Slots         []regions.ReplicaID `json:"slots,omitempty"`
		Unverified    string              `json:"unverified,omitempty"`
		Released      []string            `json:"released,omitempty"`
	}
}

// updateAsLegacyVersion updates the data as commit 9edf4ca does: it rewrites the keys that it knows, and preserves the others.
func updateAsLegacyVersion(t *testing.T, stored map[string]string, edit func(*legacyState)) map[string]string {
	t.Helper()
	var record legacyState
	for key, into := range map[string]any{
		"inventory.json": &record.inventory, "clusters.json": &record.clusters, "database.json": &record.database,
	} {
		assert.NilError(t, json.Unmarshal([]byte(stored[key]), into))
	}
	edit(&record)
	inventory := append([]regions.ObjectRef{}, record.inventory...)
	slices.SortFunc(inventory, regions.ObjectRef.Compare)
	data := maps.Clone(stored)
	for key, from := range map[string]any{
		"inventory.json": slices.Compact(inventory), "clusters.json": record.clusters, "database.json": record.database,
	} {
		encoded, err := json.MarshalIndent(from, "", " ")
		assert.NilError(t, err)
		data[key] = string(encoded)
	}
	return data
}

// Neither this version nor commit 9edf4ca loses what the other has recorded.
func TestRunHistorySurvivesOlderQuorateVersion(t *testing.T) {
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
		ID: "20260301T100000Z-3d4e5f", Who: "ana@laptop", Started: time.Date(2026, 3, 1, 10, 0, 0, 0, time.UTC), Steps: 4,
	}
	data := update(previous, func(record *regions.StateConfigMap) {
		assert.Equal(t, record.Runs, regions.RunHistory(""))
		var err error
		record.Runs, err = record.Runs.WithRun(run)
		assert.NilError(t, err)
	})
	assert.Equal(t, len(data), len(previous)+1)

	data = updateAsLegacyVersion(t, data, func(record *legacyState) {
		assert.Equal(t, record.database.ClusterID, "id")
		record.database.Unverified = "20260302T100000Z-6a7b8c"
	})
	data = update(data, func(record *regions.StateConfigMap) {
		assert.Equal(t, record.Database.Unverified, "20260302T100000Z-6a7b8c")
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
