//go:build soak

package e2e

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
)

// Every replica restarts exactly once, although the command is killed midway. No pod template changes, and the plan is empty afterwards.
func TestRollingRestartResumesAfterKill(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "again")
	d.writeTopology(func(s *topologySettings) { s.Replicas = map[string]int{"usw1": 2, "use1": 2, "euw1": 1} })
	d.mustApply()
	revisions := func() (out []string) {
		for _, cluster := range clusterNames {
			sts := d.getStatefulSet(cluster)
			out = append(out, sts.Status.CurrentRevision, sts.Status.UpdateRevision)
		}
		return out
	}
	before, journalOffset := revisions(), len(d.journalEntries())
	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "again")

	run := d.startQuorate("restart", "--auto-approve")
	run.waitForProgress(t, "Restart use1/again-1")
	assert.NilError(t, run.Signal(syscall.SIGKILL))
	run.Wait()
	refused := d.expectExit(12, "restart", "usw1", "--dry-run")
	assert.Assert(t, strings.Contains(refused.stdout, "finish it with `quorate restart -f "), refused.stdout)
	d.expectExit(0, "restart", "--auto-approve")

	podEvents.Close()
	podEvents.AssertOneDownAtATime(t, d.journalEntries()[journalOffset:])
	assert.DeepEqual(t, podEvents.PodCountsByReplica(), map[string]int{
		"usw1/again-0": 2, "usw1/again-1": 2, "use1/again-0": 2, "use1/again-1": 2, "euw1/again-0": 2,
	})
	assert.Assert(t, slices.Equal(revisions(), before))
	d.expectSteadyState()
	d.expectEmptyPlan()
}
