//go:build soak

package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// writeTopologyWithClusterNameFlag writes the topology with that many replicas in euw1 and a patch that starts the nodes with
// --cluster-name.
func (d *testDeployment) writeTopologyWithClusterNameFlag(replicas int) {
	d.t.Helper()
	d.writeTopology(func(s *topologySettings) { s.Replicas = map[string]int{"usw1": 2, "use1": 2, "euw1": replicas} })
	text, err := os.ReadFile(d.topologyPath())
	assert.NilError(d.t, err)
	assert.NilError(d.t, os.WriteFile(d.topologyPath(), append(text, `  patches:
    - target: {kind: StatefulSet}
      patch: "- {op: add, path: /spec/template/spec/containers/0/args/-, value: --cluster-name=bank}"
`...), 0o600))
}

// A database with a cluster name and without defaultdb rejects a removal during planning. Later, a second machine pauses and cancels
// the removal while the node is draining.
func TestDecommissionIsCheckedPausedAndCancelled(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, reserveOldKubernetesSandbox(t), "paused")
	cockroach := func(args ...string) {
		d.sandbox.kubectl(t, "", slices.Concat([]string{"--context", "usw1", "-n", "paused", "exec", "paused-0", "--", "cockroach"}, args,
			[]string{"--insecure"})...)
	}
	setTransferDuration := func(duration string) {
		d.sandbox.mustRunSandboxCLI(t, "db", "set", "--name", d.sandbox.name, "--hand-over-for", duration)
	}
	d.writeTopologyWithClusterNameFlag(2)
	d.mustApply()
	cockroach("sql", "-e", "DROP DATABASE defaultdb")

	cockroach("sql", "-e", `ALTER RANGE default CONFIGURE ZONE USING constraints = '{"+region=elsewhere": 1}'`)
	d.writeTopologyWithClusterNameFlag(1)
	refusals := d.planWithExitCode(12, "--allow-removal=euw1").Refusals
	assert.Assert(t, len(refusals) == 1 && refusals[0].Code == "removal-rejected", "%v", refusals)
	cockroach("sql", "-e", "ALTER RANGE default CONFIGURE ZONE USING constraints = '[]'")

	setTransferDuration("1h")
	t.Cleanup(func() { setTransferDuration("1s") })
	run := d.startQuorate("apply", "--auto-approve", "--allow-removal=euw1")
	d.waitForPodReadiness("euw1", "paused-1", false)
	other := *d
	other.dir = t.TempDir()
	other.writeTopologyWithClusterNameFlag(2)
	other.expectExit(0, "pause")
	assert.Equal(t, run.Wait(), 14, run.Output())
	assert.DeepEqual(t, d.membershipStates("euw1", "paused-1"), []string{"decommissioning"})

	setTransferDuration("1s")
	cockroach("node", "drain", d.cockroachNodeID("euw1", "paused-1"), "--cluster-name=bank")
	other.mustApply()
	assert.DeepEqual(t, d.membershipStates("euw1", "paused-1"), []string{"active"})
	d.waitForPodReadiness("euw1", "paused-1", true)

	other.expectExit(0, "resume")
	d.mustApply("--allow-removal=euw1")
	assert.DeepEqual(t, d.membershipStates("euw1", "paused-1"), []string{"decommissioned"})
}

func (d *testDeployment) cockroachNodeID(cluster, pod string) string {
	d.t.Helper()
	return strings.Fields(d.sandbox.kubectl(d.t, "", "--context", cluster, "-n", d.settings.Name, "exec", pod, "--", "cockroach", "sql",
		"--insecure", "--database=system", "--format=csv", "-e", "SELECT crdb_internal.node_id()"))[1]
}
