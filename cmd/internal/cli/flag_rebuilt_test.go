package cli

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
)

// The context of par2 points to a new, empty cluster. The refusal describes that cluster, and only --rebuilt can confirm the rebuild.
func TestRebuiltFlagAcceptsNewClusterUID(t *testing.T) {
	t.Parallel()
	par1 := &singlePodAPIServer{emptyAPIServer: emptyAPIServer{"par1", "paris", "v1.35.0"}, state: jsonObject{
		"inventory.json": "[]", "clusters.json": `{"par1": "uid-of-par1", "par2": "` + recordedPar2UID + `"}`,
		"database.json": `{"clusterID": "id"}`,
	}}
	par2 := &singlePodAPIServer{emptyAPIServer: emptyAPIServer{"par2", "lyon", "v1.35.0"}}
	par1.uid.Store("uid-of-par1")
	par2.uid.Store("uid-of-another")
	address := startAPIServer(t, par2)
	kubeconfig := writeKubeconfig(t, map[string]string{"par1": startAPIServer(t, par1), "par2": address})
	topology := writeTempFile(t, "topology.yaml", strings.Replace(shopTopology, "[{name: par1, replicas: 3}]",
		"[{name: par1, replicas: 1}, {name: par2, replicas: 2}]", 1))
	run := func(code int, line string) (plan planner.Plan) {
		t.Helper()
		out, output := &bytes.Buffer{}, &bytes.Buffer{}
		p := &process{in: strings.NewReader(""), out: out, err: output, env: func(name string) string {
			return map[string]string{"QUORATE_REBUILT": "par2"}[name] // a leftover environment variable must not confirm a rebuild
		}, now: time.Now, random: rand.Reader}
		got := p.runCommandLine(t.Context(), append(strings.Fields(line), "--output", "json", "-f", topology, "--kubeconfig", kubeconfig))
		assert.Equal(t, got, code, "%s\n%s%s", line, out, output)
		if out.Len() > 0 {
			assert.NilError(t, json.Unmarshal(out.Bytes(), &plan), line)
		}
		return plan
	}
	refusal := func(plan planner.Plan, code string) *planner.Refusal {
		at := slices.IndexFunc(plan.Refusals, func(r planner.Refusal) bool { return r.Code == code })
		if at < 0 {
			return nil
		}
		return &plan.Refusals[at]
	}

	mismatch := refusal(run(ExitUnsafe, "plan"), "wrong-cluster")
	assert.Assert(t, mismatch != nil)
	assert.DeepEqual(t, mismatch.Stranger, &planner.ClusterUIDMismatch{
		UID: "uid-of-another", Recorded: recordedPar2UID, APIServer: address, Regions: []string{"lyon"}, Empty: true,
	})
	output := run(ExitUnsafe, "plan --rebuilt par2") // still refused, because no DNS server is configured
	assert.Assert(t, refusal(output, "wrong-cluster") == nil)
	assert.Equal(t, output.Steps[0].ID, "rebuilt/par2")
	assert.DeepEqual(t, output.Steps[0].Payload.Rebuilt, &planner.RebuiltCluster{
		Cluster: "par2", UID: "uid-of-another",
		PreviousUIDs: []string{recordedPar2UID},
	})
	assert.Assert(t, refusal(run(ExitUnsafe, "plan --rebuilt par1"), "not-rebuilt") != nil)
	run(ExitInvalid, "plan --rebuilt lyon")
	run(ExitInvalid, "plan --offline --rebuilt par2")
	run(ExitInvalid, "apply shop.plan --rebuilt par2")
	par2.unreachable.Store(true)
	assert.Assert(t, refusal(run(ExitUnreachable, "plan --rebuilt par2"), "not-rebuilt") != nil)
}
