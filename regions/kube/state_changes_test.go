package kube

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
)

func TestStateRoundTripsRunChanges(t *testing.T) {
	t.Parallel()
	written := map[string]string{
		"inventory.json": "[]", "clusters.json": "{}", "database.json": "{}",
		"changes.json": "[\n {\n  \"run\": \"20260301T100000Z-3d4e5f\",\n  \"changes\": [\n   {\n    \"kind\": \"version\",\n" +
			"    \"from\": \"v25.4.3\",\n    \"to\": \"v25.4.4\"\n   }\n  ]\n }\n]",
	}
	record, err := stateStore{&connection{name: "use1"}}.decodeState(&corev1.ConfigMap{Data: written})
	assert.NilError(t, err)
	assert.DeepEqual(t, record.Changes, []regions.RunChanges{{Run: "20260301T100000Z-3d4e5f", Changes: []regions.Change{
		{Kind: regions.ChangeVersion, From: "v25.4.3", To: "v25.4.4"},
	}}})
	same, err := encodeState(record, written)
	assert.NilError(t, err)
	assert.DeepEqual(t, same, written)
}

func TestStateRoundTripsDrillNotes(t *testing.T) {
	t.Parallel()
	written := map[string]string{
		"inventory.json": "[]", "clusters.json": "{}", "database.json": "{}",
		"drill-notes.json": "[\n {\n  \"run\": \"a\",\n  \"who\": \"ana@laptop\",\n  \"gap_ns\": 1200000000,\n  " +
			"\"asked\": \"database\",\n  \"audited\": true,\n  \"acknowledged\": 55\n }\n]",
	}
	record, err := stateStore{&connection{name: "use1"}}.decodeState(&corev1.ConfigMap{Data: written})
	assert.NilError(t, err)
	assert.DeepEqual(t, record.DrillNotes, []regions.DrillNote{{
		Run: "a", User: "ana@laptop", Gap: 1200 * time.Millisecond, ProbeScope: regions.ProbedDatabaseOnly, Audited: true, Acknowledged: 55,
	}})
	same, err := encodeState(record, written)
	assert.NilError(t, err)
	assert.DeepEqual(t, same, written)
}

func TestStateRoundTripsRestoreDrills(t *testing.T) {
	t.Parallel()
	written := map[string]string{"inventory.json": "[]", "clusters.json": "{}", "database.json": "{}", "restore-drills.json": `{
 "format_version": "1.0",
 "drills": [
  {
   "run": "a",
   "began": "2026-03-01T03:00:00Z",
   "who": "ana@laptop",
   "cluster": "use1",
   "verdict": "failed",
   "problems": [
    "recovery-time"
   ],
   "recovery_time_ns": 1000000000,
   "recovery_point_ns": 0
  }
 ]
}`}
	record, err := stateStore{&connection{name: "use1"}}.decodeState(&corev1.ConfigMap{Data: written})
	assert.NilError(t, err)
	record.RestoreDrills = regions.RestoreDrills{}.With(record.RestoreDrills.Drills[0])
	same, err := encodeState(record, nil)
	assert.NilError(t, err)
	assert.DeepEqual(t, same, written)
}
