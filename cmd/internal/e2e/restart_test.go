package e2e

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
)

// Every replica restarts exactly once, although the command is killed midway. No pod template changes, and the plan is empty afterwards.
func TestRestart(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "again")
	b.write(func(s *settings) { s.Replicas = map[string]int{"usw1": 2, "use1": 2, "euw1": 1} })
	b.apply()
	revisions := func() (out []string) {
		for _, cluster := range clusterNames {
			set := b.statefulSet(cluster)
			out = append(out, set.Status.CurrentRevision, set.Status.UpdateRevision)
		}
		return out
	}
	before, journaled := revisions(), len(b.journals())
	recorded := podwatch.Record(t, b.sandbox.clients, "again")

	run := b.start("restart", "--auto-approve")
	run.narrates(t, "Restart use1/again-1")
	assert.NilError(t, run.Signal(syscall.SIGKILL))
	run.Wait()
	refused := b.expect(12, "restart", "usw1", "--dry-run")
	assert.Assert(t, strings.Contains(refused.stdout, "finish it with `quorate restart`"), refused.stdout)
	b.expect(0, "restart", "--auto-approve")

	recorded.Close()
	recorded.Judge(t, b.journals()[journaled:])
	assert.DeepEqual(t, recorded.Born(), map[string]int{
		"usw1/again-0": 2, "usw1/again-1": 2, "use1/again-0": 2, "use1/again-1": 2, "euw1/again-0": 2,
	})
	assert.Assert(t, slices.Equal(revisions(), before))
	b.expectSettled()
	b.expectEmpty()
}
