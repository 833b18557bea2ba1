package e2e

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/cmd/internal/report"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/regions"
)

// drills runs drills against a deployment whose clusters enforce NetworkPolicies.
type drills struct {
	*bank
	shop   *httptest.Server // an application that the drill probes continuously
	closed atomic.Int64     // probeTarget returns 503 until this Unix time in nanoseconds
}

func newDrills(b *bank) *drills {
	d := &drills{bank: b}
	d.shop = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if time.Now().UnixNano() < d.closed.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	b.t.Cleanup(d.shop.Close)
	return d
}

// runs runs a drill, calls onInjected once the failure is injected, and checks the exit code.
func (d *drills) runs(code int, struck func(running), args ...string) {
	d.t.Helper()
	run := d.start(append([]string{"drill", "run", "--auto-approve", "--observe", "1s", "--write", "--probe", d.shop.URL}, args...)...)
	fault := "injecting failure: "
	if args[0] == "failover-failback" {
		fault = "starting evacuation: "
	}
	run.narrates(d.t, fault)
	struck(run)
	if got := run.Wait(); got != code {
		d.t.Errorf("%s: exit %d, want %d\n%s", strings.Join(args, " "), got, code, run.Output())
	}
}

// ended checks the verdict that the clusters recorded for the last drill, and that no writes were lost.
func (d *drills) ended(verdict drill.Verdict) {
	d.t.Helper()
	var told struct{ Drills []regions.DrillRecord }
	d.document(&told, 0, "drill", "list")
	assert.Equal(d.t, drill.Verdict(told.Drills[0].Verdict), verdict)
	lost := told.Drills[0].WritesLost
	assert.Assert(d.t, verdict == drill.Aborted || lost != nil && *lost == 0, "%+v", told.Drills[0])
}

// Each drill runs three times: it passes, it fails because the probe target exceeds the recovery time, and it is aborted by an interrupt.
// The deployment returns to steady state afterwards.
func TestDrill(t *testing.T) {
	t.Parallel()
	b := newBank(t, sandbox(t, "gate-on"), "drilled")
	b.expect(12, "drill", "run", "region-loss", "--lose", "us-east1", "--dry-run") // nothing is installed yet
	b.apply()
	b.expect(10, "drill", "run", "region-loss", "--lose", "mars", "--dry-run")
	b.expect(12, "drill", "run", "partition", "--lose", "us-east1", "--dry-run") // the pod CIDRs are unknown
	b.write(func(s *settings) { s.PodRanges = true })
	b.countsVoters("drill", "run", "partition", "--lose", "us-east1")
	printed := b.grant("drill", "rights-drill")
	operator := *b // has exactly the printed permissions
	var record *recorder
	operator.sandbox, record = b.sandbox.as(t, "rights-drill")

	seen := filepath.Join(t.TempDir(), "drill.json")
	all := [][]string{
		// The duration is long enough that the injected failure must be renewed.
		{"region-loss", "--lose", "us-east1", "--duration", "22s", "--probe", "pod:cockroach version", "--report", seen},
		{"zone-loss", "--lose", "us-east1-a", "--lasts", "10s"}, // the alias of --duration
		{"replica-loss", "--lose", "use1/drilled-0"},
		{"partition", "--lose", "us-east1", "--duration", "10s"},
		{"dns-loss", "--lose", "us-east1", "--duration", "10s"},
		{"api-loss", "--lose", "us-east1", "--duration", "10s"},
		{"failover-failback", "--lose", "us-east1", "--duration", "10s"},
	}
	if !variants.All {
		all = all[:1] // the container tests cover most of the others
	}
	for _, args := range all {
		who := &operator
		if args[0] == "failover-failback" {
			who = b // needs the permissions of apply
		}
		d := newDrills(who)
		d.runs(0, func(running) {}, args...)
		d.ended(drill.Passed)
		d.runs(13, func(running) { d.closed.Store(time.Now().Add(5 * time.Second).UnixNano()) },
			append(args, "--max-recovery-time", "2s")...)
		d.ended(drill.Failed)
		d.runs(14, func(r running) { assert.NilError(t, r.Signal(syscall.SIGINT)) }, args...)
		d.ended(drill.Aborted)
		b.apply() // runs the pending database health check
		b.expectSettled()
	}
	var whole report.Report
	text, err := os.ReadFile(seen)
	assert.NilError(t, err)
	assert.NilError(t, json.Unmarshal(text, &whole))
	assert.Equal(t, len(whole.Drill.Accounts), 5) // the database and the command in both surviving regions, and the probe target
	var told struct{ Trends []drill.Trend }
	b.document(&told, 0, "drill", "report")
	assert.Equal(t, len(told.Trends), len(all)) // one per kind of drill, latest first
	first := told.Trends[len(all)-1]
	assert.Equal(t, first.Drill, "region-loss")
	assert.Equal(t, first.Passed, 1)
	if left := record.unused("use1", printed["use1"].rights()); variants.All && len(left) > 0 {
		t.Errorf("permissions printed but never used:\n  %s", strings.Join(left, "\n  "))
	}
	b.expectEmpty()
}
