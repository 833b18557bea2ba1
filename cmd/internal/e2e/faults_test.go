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

// Of two concurrent applies, one proceeds. The other names the lock holder and exits 11.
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

// lockedBy returns the run that holds the lock in every cluster.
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

// An upgrade from a saved plan is killed with SIGKILL. After an unlock, the same plan is accepted again and completes.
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
	b.history("dead", "done") // reported immediately, although its Leases have not expired
	dead := b.lockedBy()
	b.expect(0, "unlock", dead, "--state-dir", t.TempDir()) // as if from another machine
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

// history checks the states of the recorded runs, newest first, and returns the runs.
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

// tellsOfTheDead checks the history of a run that was killed as step began. It must name that step or the last update that the run wrote,
// and the next run must have finished.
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
