package e2e

import (
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/planner/rollout/journal"
)

// While a cluster is unreachable, non-disruptive steps run once in the others, and updates are deferred because they would lose quorum.
// When the cluster returns, the same command finishes the upgrade, even if a second outage interrupts it.
func TestUpgradeWithUnreachableCluster(t *testing.T) {
	t.Parallel()
	h := reserveOldKubernetesSandbox(t)
	d := newTestDeployment(t, h, "silent")
	d.mustApply()
	h.mustRunSandboxCLI(t, "stop", "euw1", "--name", h.name)
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	for _, command := range [][]string{{"plan"}, {"status"}, {"apply", "--auto-approve"}} {
		r := d.expectExit(17, command...)
		if !strings.Contains(r.stdout+r.stderr, "euw1") || !strings.Contains(r.stdout, "usw1") {
			t.Errorf("%v does not name both the unreachable cluster and the others:\n%s%s", command, r.stdout, r.stderr)
		}
	}
	for _, c := range [][2]string{{"pause", "Paused"}, {"resume", "Resumed: "}} {
		if r := d.expectExit(17, c[0]); !strings.Contains(r.stdout, c[1]) {
			t.Errorf("%s does not report that the other clusters recorded it:\n%s%s", c[0], r.stdout, r.stderr)
		}
	}
	plan := d.planWithExitCode(17)
	if len(plan.Steps) > 0 || len(plan.Held) != 4 {
		t.Errorf("%d steps remain, and %d are deferred: %+v", len(plan.Steps), len(plan.Held), plan.Steps)
	}
	h.mustRunSandboxCLI(t, "start", "euw1", "--name", h.name)
	d.waitUntilReachableAndReady()
	run := d.startQuorate("apply", "--auto-approve")
	run.waitForProgress(t, "usw1/silent-1")
	h.mustRunSandboxCLI(t, "stop", "euw1", "--name", h.name)
	run.waitForProgress(t, "cluster euw1 to become reachable")
	before := countJournaledWrites(d.journalEntries())
	h.mustRunSandboxCLI(t, "start", "euw1", "--name", h.name)
	if code := run.Wait(); code != 0 {
		t.Fatalf("exit %d after the cluster came back\n%s", code, run.Output())
	}
	if countJournaledWrites(d.journalEntries()) == before {
		t.Error("nothing was written after the cluster came back")
	}
	d.expectSteadyState()
	if variants.All {
		d.checkRunContinuesWithoutCluster(h, "euw1")
	}
}

// checkRunContinuesWithoutCluster keeps a cluster unreachable beyond the timeout. The command must then start a second run for the steps
// that do not need it.
func (d *testDeployment) checkRunContinuesWithoutCluster(h *sandboxHandle, cluster string) {
	d.t.Helper()
	d.writeTopology(func(s *topologySettings) { s.Image, s.Timeout = "v25.4.2", "20s" })
	runs := d.countStartedRuns()
	run := d.startQuorate("apply", "--auto-approve")
	run.waitForProgress(d.t, "usw1/silent-1")
	h.mustRunSandboxCLI(d.t, "stop", cluster, "--name", h.name)
	if code := run.Wait(); code != 17 || d.countStartedRuns() != runs+2 {
		d.t.Errorf("exit %d after %d runs\n%s", code, d.countStartedRuns()-runs, run.Output())
	}
	h.mustRunSandboxCLI(d.t, "start", cluster, "--name", h.name)
	d.waitUntilReachableAndReady()
	d.writeTopology(func(s *topologySettings) { s.Timeout = longStepTimeout })
	d.mustApply()
	d.expectSteadyState()
}

func (d *testDeployment) countStartedRuns() int {
	n := 0
	for _, e := range d.journalEntries() {
		if e.Event == journal.RunStarted {
			n++
		}
	}
	return n
}

func countJournaledWrites(entries []journal.Entry) int {
	n := 0
	for _, e := range entries {
		if e.Event == journal.StepWrote {
			n++
		}
	}
	return n
}
