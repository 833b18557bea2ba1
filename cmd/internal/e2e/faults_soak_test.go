//go:build soak

package e2e

import (
	"strings"
	"syscall"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
)

func TestBrokenImage(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "broken")
	b.apply()
	before := len(b.journals())
	recorded := podwatch.Record(t, b.sandbox.clients, "broken")
	b.write(func(s *settings) { s.Image = "broken"; s.Timeout = "20s" })
	r := b.expect(1, "apply", "--auto-approve")
	for _, want := range []string{"usw1/broken-1", "ImagePull", "use1", "euw1"} {
		if !strings.Contains(r.stderr, want) {
			t.Errorf("the run summary lacks %q:\n%s", want, r.stderr)
		}
	}
	if doc := b.status(0); ready(doc) != 5 || doc.Exposure.Slack != 1 {
		t.Errorf("%d replicas are ready with quorum margin %d, want 5 with margin 1", ready(doc), doc.Exposure.Slack)
	} else if doc.WayOut == nil || !strings.Contains(r.stderr, "`quorate rollback`") {
		t.Errorf("no rollback hint in the status %+v or in\n%s", doc.WayOut, r.stderr)
	}
	b.write(func(s *settings) { s.Image = "v25.4.1"; s.Timeout = patient })
	b.apply()
	recorded.Close()
	recorded.Judge(t, b.journals()[before:])
	b.expectSettled()
	b.expectEmpty()
}

func TestBackToTheFormerImage(t *testing.T) {
	t.Parallel()
	b := newBank(t, formerSandbox(t), "former")
	b.apply()
	b.write(func(s *settings) { s.Image = "broken"; s.Timeout = "20s" })
	b.expect(1, "apply", "--auto-approve")
	recorded := podwatch.Record(t, b.sandbox.clients, "former")
	before := len(b.journals())
	b.write(func(s *settings) { s.Image = "v25.4.0"; s.Timeout = patient })
	b.apply()
	recorded.Close()
	if order := recorded.Judge(t, b.journals()[before:]); len(order) != 1 || order[0] != "usw1/former-1" {
		t.Errorf("replicas %v were restarted, want only usw1/former-1", order)
	}
	b.expectSettled()
	b.expectEmpty()
}

func TestDeletedByHand(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "byhand")
	b.write(func(s *settings) { s.Soak = "1s" })
	b.apply()
	before := len(b.journals())
	recorded := podwatch.Record(t, b.sandbox.clients, "byhand")
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	run := b.start("apply", "--auto-approve")
	run.narrates(t, "usw1/byhand-1")
	pods := b.sandbox.clients["euw1"].CoreV1().Pods("byhand")
	if err := pods.Delete(t.Context(), "byhand-0", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	if code := run.Wait(); code != 0 {
		t.Fatalf("exit %d\n%s", code, run.Output())
	}
	recorded.Close()
	recorded.Judge(t, b.journals()[before:])
	b.expectSettled()
}

// The first interrupt stops the run after the current step, and the same command resumes it.
func TestInterrupted(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "stopped")
	b.apply()
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	run := b.start("apply", "--auto-approve")
	run.narrates(t, "usw1/stopped-1")
	if err := run.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	if code := run.Wait(); code != 14 {
		t.Fatalf("exit %d, want 14\n%s", code, run.Output())
	}
	if n := ready(b.status(0)); n != 6 {
		t.Errorf("%d replicas are ready after a stop between steps, want 9", n)
	}
	b.apply()
	b.expectSettled()
	b.expectEmpty()
}

// Another apply fixes an installation with a broken image, even if the first fix was broken too.
func TestCorrectedInstallation(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "fixed")
	b.write(func(s *settings) { s.Image = "broken"; s.Timeout = "12s" })
	b.expect(1, "apply", "--auto-approve")
	if inits := b.sandbox.inits(t, "fixed"); len(inits) != 0 {
		t.Fatalf("a database that is not running was initialised in %v", inits)
	}
	b.write(func(s *settings) { s.Image = "crash" })
	b.expect(1, "apply", "--auto-approve")
	b.write(func(s *settings) { s.Image = "v25.4.0"; s.Timeout = patient })
	b.apply()
	b.expectSettled()
	b.expectEmpty()
	if inits := b.sandbox.inits(t, "fixed"); len(inits) != 1 {
		t.Fatalf("inits: %v, want one", inits)
	}
}
