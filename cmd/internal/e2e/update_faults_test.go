package e2e

import (
	"bytes"
	"context"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner/rollout/journal"
)

func countReadyReplicas(doc statusOutput) int {
	n := 0
	for _, c := range doc.Clusters {
		for _, m := range c.Pools[0].Members {
			if m.Ready {
				n++
			}
		}
	}
	return n
}

// These scenarios share one installation and one upgrade.
func TestLockOutKillAndRepair(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "killed")
	d.mustApply()
	d.checkSavedPlanResumesAfterKill()
	d.checkRepairAfterQuorumLoss()
}

// checkConcurrentApplyIsLockedOut pauses and resumes a run. Meanwhile, a second apply names the lock holder and exits 11.
func (d *testDeployment) checkConcurrentApplyIsLockedOut(first quorateProcess) {
	t := d.t
	t.Helper()
	d.expectExit(0, "pause")
	second := d.expectExit(11, "apply", "--auto-approve")
	if !strings.Contains(second.stderr, "quorate apply on ") {
		t.Errorf("the second run does not say who holds the lock:\n%s", second.stderr)
	}
	d.expectExit(11, "unlock", d.lockHolderRunID())
	first.waitForProgress(t, "`quorate resume -f ")
	d.expectExit(0, "resume")
}

// lockHolderRunID returns the run that holds the lock in every cluster.
func (d *testDeployment) lockHolderRunID() string {
	d.t.Helper()
	var lock struct {
		Clusters []struct{ Cluster, Run string }
	}
	if err := json.Unmarshal([]byte(d.expectExit(0, "lock", "--output", "json").stdout), &lock); err != nil {
		d.t.Fatal(err)
	}
	for _, c := range lock.Clusters {
		if c.Run == "" || c.Run != lock.Clusters[0].Run {
			d.t.Fatalf("the lock is %+v", lock.Clusters)
		}
	}
	return lock.Clusters[0].Run
}

// checkSavedPlanResumesAfterKill kills an upgrade from a saved plan. After an unlock, the same plan is accepted again and completes.
func (d *testDeployment) checkSavedPlanResumesAfterKill() {
	t := d.t
	t.Helper()
	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "killed")
	before := len(d.journalEntries())
	d.writeTopology(func(s *topologySettings) { s.Image, s.CanarySoak = "v25.4.1", "10s" })
	file := filepath.Join(d.dir, "killed.plan")
	d.expectExit(0, "plan", "-o", file)
	run := d.startQuorate("apply", file)
	run.waitForProgress(t, "usw1/killed-1")
	d.checkConcurrentApplyIsLockedOut(run)
	run.waitForProgress(t, "use1/killed-1")
	if err := run.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	run.Wait()
	d.expectRunHistory("dead", "done") // reported immediately, although its Leases have not expired
	dead := d.lockHolderRunID()
	d.expectExit(0, "unlock", dead, "--state-dir", t.TempDir()) // as if from another machine
	d.expectExit(10, "unlock", dead)
	r := d.expectExit(0, subprocess.RunbookArgs(t, "interrupted-run", "apply", "$", file)...)
	if !strings.Contains(r.stderr, file) {
		t.Errorf("the second run does not say that it continues the saved plan:\n%s", r.stderr)
	}
	podEvents.Close()
	order := podEvents.AssertOneDownAtATime(t, d.journalEntries()[before:])
	for i, target := range order {
		for _, earlier := range order[:i] {
			if earlier == target && target != "use1/killed-1" {
				t.Errorf("%s was updated twice", target)
			}
		}
	}
	d.expectKilledRunRecorded("use1/partition/killed-1")
	d.expectSteadyState()
	d.expectEmptyPlan()
}

// expectRunHistory checks the states of the recorded runs, newest first, and returns the runs.
func (d *testDeployment) expectRunHistory(states ...string) []view.RecordedRun {
	d.t.Helper()
	var history view.History
	d.runForJSON(&history, 0, "history")
	var found []string
	for _, run := range history.Runs {
		found = append(found, run.State)
	}
	if !slices.Equal(found, states) {
		d.t.Fatalf("the runs are %v, want %v:\n%+v", found, states, history)
	}
	return history.Runs
}

// expectKilledRunRecorded checks the history of a run that was killed as step began. It must name that step or the last update that the
// run wrote, and the next run must have finished.
func (d *testDeployment) expectKilledRunRecorded(step string) {
	d.t.Helper()
	dead, lastUpdateStep := d.expectRunHistory("done", "dead", "done")[1], ""
	for _, e := range d.journalEntries() {
		if e.Run == dead.ID && e.Event == journal.StepWrote && strings.Contains(e.Step, "/partition/") {
			lastUpdateStep = e.Step
		}
	}
	if dead.Step != lastUpdateStep && dead.Step != step || dead.Done == 0 || dead.Done >= dead.Steps || dead.Journal == "" ||
		dead.Seconds <= 0 {
		d.t.Errorf("run killed in step %s after %s is recorded as %+v", step, lastUpdateStep, dead)
	}
}

func (d *testDeployment) waitUntilReachableAndReady() {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), waitTimeout)
	defer cancel()
	for {
		if r := d.runQuorate("status", "--output", "json"); r.code == 0 && !bytes.Contains([]byte(r.stdout), []byte(`"ready": false`)) {
			return
		}
		select {
		case <-ctx.Done():
			d.t.Fatal("the clusters did not become reachable")
		case <-time.After(500 * time.Millisecond):
		}
	}
}
