//go:build soak

package e2e

import (
	"strings"
	"syscall"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
)

func TestBrokenImageStopsAfterOneReplica(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "broken")
	d.mustApply()
	before := len(d.journalEntries())
	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "broken")
	d.writeTopology(func(s *topologySettings) { s.Image = "broken"; s.Timeout = "20s" })
	r := d.expectExit(1, "apply", "--auto-approve")
	for _, want := range []string{"usw1/broken-1", "ImagePull", "use1", "euw1"} {
		if !strings.Contains(r.stderr, want) {
			t.Errorf("the run summary lacks %q:\n%s", want, r.stderr)
		}
	}
	if doc := d.readStatus(0); countReadyReplicas(doc) != 5 || doc.Exposure.Slack != 1 {
		t.Errorf("%d replicas are ready with quorum margin %d, want 5 with margin 1", countReadyReplicas(doc), doc.Exposure.Slack)
	} else if doc.WayOut == nil || !strings.Contains(r.stderr, "`quorate rollback -f ") {
		t.Errorf("no rollback hint in the status %+v or in\n%s", doc.WayOut, r.stderr)
	}
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1"; s.Timeout = longStepTimeout })
	d.mustApply()
	podEvents.Close()
	podEvents.AssertOneDownAtATime(t, d.journalEntries()[before:])
	d.expectSteadyState()
	d.expectEmptyPlan()
}

func TestRevertingImageRestartsOnlyUpdatedReplica(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, reserveOldKubernetesSandbox(t), "former")
	d.mustApply()
	d.writeTopology(func(s *topologySettings) { s.Image = "broken"; s.Timeout = "20s" })
	d.expectExit(1, "apply", "--auto-approve")
	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "former")
	before := len(d.journalEntries())
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.0"; s.Timeout = longStepTimeout })
	d.mustApply()
	podEvents.Close()
	if order := podEvents.AssertOneDownAtATime(t, d.journalEntries()[before:]); len(order) != 1 || order[0] != "usw1/former-1" {
		t.Errorf("replicas %v were restarted, want only usw1/former-1", order)
	}
	d.expectSteadyState()
	d.expectEmptyPlan()
}

func TestUpgradeWaitsForManuallyDeletedPod(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "byhand")
	d.writeTopology(func(s *topologySettings) { s.Soak = "1s" })
	d.mustApply()
	before := len(d.journalEntries())
	podEvents := podaudit.StartRecording(t, d.sandbox.clients, "byhand")
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	run := d.startQuorate("apply", "--auto-approve")
	run.waitForProgress(t, "usw1/byhand-1")
	pods := d.sandbox.clients["euw1"].CoreV1().Pods("byhand")
	if err := pods.Delete(t.Context(), "byhand-0", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if code := run.Wait(); code != 0 {
		t.Fatalf("exit %d\n%s", code, run.Output())
	}
	podEvents.Close()
	podEvents.AssertOneDownAtATime(t, d.journalEntries()[before:])
	d.expectSteadyState()
}

// The first interrupt stops the run after the current step, and the same command resumes it.
func TestInterruptedUpgradeResumes(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "stopped")
	d.mustApply()
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.1" })
	run := d.startQuorate("apply", "--auto-approve")
	run.waitForProgress(t, "usw1/stopped-1")
	if err := run.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := run.Wait(); code != 14 {
		t.Fatalf("exit %d, want 14\n%s", code, run.Output())
	}
	if n := countReadyReplicas(d.readStatus(0)); n != 6 {
		t.Errorf("%d replicas are ready after a stop between steps, want 9", n)
	}
	d.mustApply()
	d.expectSteadyState()
	d.expectEmptyPlan()
}

// Another apply fixes an installation with a broken image, even if the first fix was broken too.
func TestInstallRecoversFromBrokenImage(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "fixed")
	d.writeTopology(func(s *topologySettings) { s.Image = "broken"; s.Timeout = "12s" })
	d.expectExit(1, "apply", "--auto-approve")
	if inits := d.sandbox.databaseInitTargets(t, "fixed"); len(inits) != 0 {
		t.Fatalf("a database that is not running was initialised in %v", inits)
	}
	d.writeTopology(func(s *topologySettings) { s.Image = "crash" })
	d.expectExit(1, "apply", "--auto-approve")
	d.writeTopology(func(s *topologySettings) { s.Image = "v25.4.0"; s.Timeout = longStepTimeout })
	d.mustApply()
	d.expectSteadyState()
	d.expectEmptyPlan()
	if inits := d.sandbox.databaseInitTargets(t, "fixed"); len(inits) != 1 {
		t.Fatalf("inits: %v, want one", inits)
	}
}
