package e2e

import (
	"strings"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/planner/journal"
)

// While a cluster is unreachable, non-disruptive steps run once in the others, and updates are deferred because they would lose quorum.
// When the cluster returns, the same command finishes the upgrade, even if a second outage interrupts it.
func TestClusterStopped(t *testing.T) {
	t.Parallel()
	h := formerSandbox(t)
	b := newBank(t, h, "silent")
	b.apply()
	h.must(t, "stop", "euw1", "--name", h.name)
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	for _, command := range [][]string{{"plan"}, {"status"}, {"apply", "--auto-approve"}} {
		r := b.expect(17, command...)
		if !strings.Contains(r.stdout+r.stderr, "euw1") || !strings.Contains(r.stdout, "usw1") {
			t.Errorf("%v does not name both the unreachable cluster and the others:\n%s%s", command, r.stdout, r.stderr)
		}
	}
	for _, c := range [][2]string{{"pause", "Paused"}, {"resume", "Resumed: "}} {
		if r := b.expect(17, c[0]); !strings.Contains(r.stdout, c[1]) {
			t.Errorf("%s does not report that the other clusters recorded it:\n%s%s", c[0], r.stdout, r.stderr)
		}
	}
	plan := b.planned(17)
	if len(plan.Steps) > 0 || len(plan.Held) != 4 {
		t.Errorf("%d steps remain, and %d are deferred: %+v", len(plan.Steps), len(plan.Held), plan.Steps)
	}
	h.must(t, "start", "euw1", "--name", h.name)
	b.waitReachable()
	run := b.start("apply", "--auto-approve")
	run.narrates(t, "usw1/silent-1")
	h.must(t, "stop", "euw1", "--name", h.name)
	run.narrates(t, "cluster euw1 to become reachable")
	before := countWrites(b.journals())
	h.must(t, "start", "euw1", "--name", h.name)
	if code := run.Wait(); code != 0 {
		t.Fatalf("exit %d after the cluster came back\n%s", code, run.Output())
	}
	if countWrites(b.journals()) == before {
		t.Error("nothing was written after the cluster came back")
	}
	b.expectSettled()
	if variants.All {
		b.goesOnWithout(h, "euw1")
	}
}

// goesOnWithout keeps a cluster unreachable beyond the timeout. The command must then start a second run for the steps that do not need
// it.
func (b *bank) goesOnWithout(h *sandboxHandle, cluster string) {
	b.t.Helper()
	b.write(func(s *settings) { s.Image, s.Timeout = "v25.4.2", "20s" })
	runs := b.begun()
	run := b.start("apply", "--auto-approve")
	run.narrates(b.t, "usw1/silent-1")
	h.must(b.t, "stop", cluster, "--name", h.name)
	if code := run.Wait(); code != 17 || b.begun() != runs+2 {
		b.t.Errorf("exit %d after %d runs\n%s", code, b.begun()-runs, run.Output())
	}
	h.must(b.t, "start", cluster, "--name", h.name)
	b.waitReachable()
	b.write(func(s *settings) { s.Timeout = patient })
	b.apply()
	b.expectSettled()
}

func (b *bank) begun() int {
	n := 0
	for _, e := range b.journals() {
		if e.Event == journal.RunStarted {
			n++
		}
	}
	return n
}

func countWrites(entries []journal.Entry) int {
	n := 0
	for _, e := range entries {
		if e.Event == journal.StepWrote {
			n++
		}
	}
	return n
}
