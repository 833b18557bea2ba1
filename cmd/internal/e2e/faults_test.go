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

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner/journal"
)

func ready(doc statusDocument) int {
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

// Two applies at once: one proceeds, the other says who holds the lock and exits 11.
func TestTwoApplies(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "twice")
	b.write(func(s *settings) { s.Soak = "1s"; s.CanarySoak = "15s" })
	b.apply()
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	first := b.start("apply", "--auto-approve")
	first.narrates(t, "usw1/twice-1")
	second := b.expect(11, "apply", "--auto-approve")
	if !strings.Contains(second.stderr, "quorate apply on ") {
		t.Errorf("the second run does not say who holds the lock:\n%s", second.stderr)
	}
	b.expect(11, "unlock", b.lockedBy())
	b.expect(0, "pause")
	first.narrates(t, "`quorate resume`")
	b.expect(0, "resume")
	if code := first.Wait(); code != 0 {
		t.Fatalf("the first run: exit %d\n%s", code, first.Output())
	}
	b.expectSettled()
}

// lockedBy is the run that holds the lock of every cluster.
func (b *bank) lockedBy() string {
	b.t.Helper()
	var lock struct {
		Clusters []struct{ Cluster, Run string }
	}
	if err := json.Unmarshal([]byte(b.expect(0, "lock", "--output", "json").stdout), &lock); err != nil {
		b.t.Fatal(err)
	}
	for _, c := range lock.Clusters {
		if c.Run == "" || c.Run != lock.Clusters[0].Run {
			b.t.Fatalf("the lock is %+v", lock.Clusters)
		}
	}
	return lock.Clusters[0].Run
}

// kill -9 in the middle of an upgrade by a saved plan; the same plan is accepted again, waits the
// lock out, says so, and ends well.
func TestKilled(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "killed")
	b.apply()
	recorded := podwatch.Record(t, b.sandbox.clients, "killed")
	before := len(b.journals())
	b.write(func(s *settings) { s.Image = "v25.4.1" })
	file := filepath.Join(b.dir, "killed.plan")
	b.expect(0, "plan", "-o", file)
	run := b.start("apply", file)
	run.narrates(t, "use1/killed-1")
	if err := run.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	run.Wait()
	b.history("dead", "done") // at once, though its Leases have not expired
	dead := b.lockedBy()
	b.expect(0, "unlock", dead, "--state-dir", t.TempDir()) // as from another machine
	b.expect(10, "unlock", dead)
	r := b.expect(0, "apply", file)
	if !strings.Contains(r.stderr, file) {
		t.Errorf("the second run does not say that it continues the saved plan:\n%s", r.stderr)
	}
	recorded.Close()
	order := recorded.Judge(t, b.journals()[before:])
	for i, target := range order {
		for _, earlier := range order[:i] {
			if earlier == target && target != "use1/killed-1" {
				t.Errorf("%s was updated twice", target)
			}
		}
	}
	b.tellsOfTheDead("use1/partition/killed-1")
	b.expectSettled()
	b.expectEmpty()
}

// history is the runs on record, newest first, which must be in these states.
func (b *bank) history(states ...string) []view.Run {
	b.t.Helper()
	var told view.History
	b.document(&told, 0, "history")
	var found []string
	for _, run := range told.Runs {
		found = append(found, run.State)
	}
	if !slices.Equal(found, states) {
		b.t.Fatalf("the runs are %v, want %v:\n%+v", found, states, told)
	}
	return told.Runs
}

// tellsOfTheDead: the clusters know of a run that was killed as a step began, at least the last replica that it took down, and that the
// next one ended what it had begun.
func (b *bank) tellsOfTheDead(step string) {
	b.t.Helper()
	dead, taken := b.history("done", "dead", "done")[1], ""
	for _, e := range b.journals() {
		if e.Run == dead.ID && e.Event == journal.StepWrote && strings.Contains(e.Step, "/partition/") {
			taken = e.Step
		}
	}
	if dead.Step != taken && dead.Step != step || dead.Done == 0 || dead.Done >= dead.Steps || dead.Journal == "" || dead.Seconds <= 0 {
		b.t.Errorf("run killed in step %s after %s is recorded as %+v", step, taken, dead)
	}
}

// waitReachable waits until every cluster answers and every replica is ready.
func (b *bank) waitReachable() {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), patience)
	defer cancel()
	for {
		if r := b.quorate("status", "--output", "json"); r.code == 0 && !bytes.Contains([]byte(r.stdout), []byte(`"ready": false`)) {
			return
		}
		select {
		case <-ctx.Done():
			b.t.Fatal("the clusters did not become reachable")
		case <-time.After(500 * time.Millisecond):
		}
	}
}
