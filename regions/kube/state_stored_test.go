package kube

import (
	"compress/gzip"
	"encoding/json"
	"os"
	"testing"

	"gotest.tools/v3/assert"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// These commits wrote the objects in a real cluster (see cmd/internal/session/testdata/stored/README.md).
func TestStoredStateOfPostgresOpens(t *testing.T) {
	t.Parallel()
	for _, commit := range []string{"7c8976ed", "1fcec4ee", "ae066ec9"} {
		t.Run(commit, func(t *testing.T) {
			file, err := os.Open("testdata/stored/" + commit + ".json.gz")
			assert.NilError(t, err)
			defer func() { _ = file.Close() }()
			content, err := gzip.NewReader(file)
			assert.NilError(t, err)
			var stored struct {
				State, Members corev1.ConfigMap
				Lease          coordinationv1.Lease
			}
			assert.NilError(t, json.NewDecoder(content).Decode(&stored))

			state, err := stateStore{&connection{name: "eu1"}}.decodeState(&stored.State)
			assert.NilError(t, err)
			assert.Assert(t, len(state.Damaged) == 0 && state.Database.ClusterID != "" && !state.Control.IsZero())
			rewritten, err := encodeState(state, map[string]string{})
			assert.NilError(t, err)
			assert.DeepEqual(t, rewritten, stored.State.Data)

			runs, err := state.Runs.List()
			assert.Assert(t, err == nil && len(runs) == 2, err)
			for _, run := range runs {
				topology, problems := load.Parse([]byte(state.Topologies.TextByID(run.Topology)), "")
				assert.Assert(t, len(problems.Errors()) == 0 && topology.Spec.Profile == "postgres", problems)
				assert.Assert(t, run.User != "" && run.StatefulSetsDigest != "" && !run.Updated.IsZero(), run)
			}
			assert.DeepEqual(t, parseLeaseTerm(&stored.Lease).Quorum.Voters, []string{"ap1", "eu1", "us1"})
			members := regions.ParseMemberList(stored.Members.Data, "")
			assert.Assert(t, members.State == "closed" && members.InitialState == "existing", members)
		})
	}
}

func TestStateUpdateKeepsTheTextOfOtherKeys(t *testing.T) {
	t.Parallel()
	stored := map[string]string{
		"inventory.json": "[ ]", "clusters.json": `{"eu1":"uid"}`, "database.json": `{"ofALaterVersion":true}`, "control.json": "{}",
	}
	state, err := stateStore{&connection{}}.decodeState(&corev1.ConfigMap{Data: stored})
	assert.NilError(t, err)
	data, err := editState(&state, stored, func(r *regions.StateConfigMap) error { r.Runs = "edited"; return nil })
	assert.NilError(t, err)
	stored[stateKeyRuns] = "edited"
	assert.DeepEqual(t, data, stored)
}
