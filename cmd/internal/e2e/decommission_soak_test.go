//go:build soak

package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

// writeWithClusterName writes the topology with that many replicas in euw1 and a patch that starts the nodes with --cluster-name.
func (b *bank) writeWithClusterName(replicas int) {
	b.t.Helper()
	b.write(func(s *settings) { s.Replicas = map[string]int{"usw1": 2, "use1": 2, "euw1": replicas} })
	text, err := os.ReadFile(b.file())
	assert.NilError(b.t, err)
	assert.NilError(b.t, os.WriteFile(b.file(), append(text, `  patches:
    - target: {kind: StatefulSet}
      patch: "- {op: add, path: /spec/template/spec/containers/0/args/-, value: --cluster-name=bank}"
`...), 0o600))
}

// A database with a cluster name and without defaultdb rejects a removal during planning. Later, a second machine pauses and cancels
// the removal while the node is draining.
func TestDecommissionIsCheckedPausedAndCancelled(t *testing.T) {
	t.Parallel()
	b := newBank(t, formerSandbox(t), "paused")
	cockroach := func(args ...string) {
		b.sandbox.kubectl(t, "", slices.Concat([]string{"--context", "usw1", "-n", "paused", "exec", "paused-0", "--", "cockroach"}, args,
			[]string{"--insecure"})...)
	}
	transferTakes := func(d string) { b.sandbox.must(t, "db", "set", "--name", b.sandbox.name, "--hand-over-for", d) }
	b.writeWithClusterName(2)
	b.apply()
	cockroach("sql", "-e", "DROP DATABASE defaultdb")

	cockroach("sql", "-e", `ALTER RANGE default CONFIGURE ZONE USING constraints = '{"+region=elsewhere": 1}'`)
	b.writeWithClusterName(1)
	refusals := b.planned(12).Refusals
	assert.Assert(t, len(refusals) == 1 && refusals[0].Code == "removal-rejected", "%v", refusals)
	cockroach("sql", "-e", "ALTER RANGE default CONFIGURE ZONE USING constraints = '[]'")

	transferTakes("1h")
	t.Cleanup(func() { transferTakes("1s") })
	run := b.start("apply", "--auto-approve")
	b.awaitUp("euw1", "paused-1", false)
	other := *b
	other.dir = t.TempDir()
	other.writeWithClusterName(2)
	other.expect(0, "pause")
	assert.Equal(t, run.Wait(), 14, run.Output())
	assert.DeepEqual(t, b.memberships("euw1", "paused-1"), []string{"decommissioning"})

	transferTakes("1s")
	cockroach("node", "drain", b.nodeID("euw1", "paused-1"), "--cluster-name=bank")
	other.apply()
	assert.DeepEqual(t, b.memberships("euw1", "paused-1"), []string{"active"})
	b.awaitUp("euw1", "paused-1", true)

	other.expect(0, "resume")
	b.apply()
	assert.DeepEqual(t, b.memberships("euw1", "paused-1"), []string{"decommissioned"})
}

func (b *bank) nodeID(cluster, pod string) string {
	b.t.Helper()
	return strings.Fields(b.sandbox.kubectl(b.t, "", "--context", cluster, "-n", b.settings.Name, "exec", pod, "--", "cockroach", "sql",
		"--insecure", "--database=system", "--format=csv", "-e", "SELECT crdb_internal.node_id()"))[1]
}
