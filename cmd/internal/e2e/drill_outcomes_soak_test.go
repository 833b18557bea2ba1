//go:build soak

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

// drillRunner runs drills against a deployment whose clusters enforce NetworkPolicies.
type drillRunner struct {
	*testDeployment
	probeTarget *httptest.Server // an application that the drill probes continuously
	downUntil   atomic.Int64     // probeTarget returns 503 until this Unix time in nanoseconds
}

func newDrillRunner(d *testDeployment) *drillRunner {
	runner := &drillRunner{testDeployment: d}
	runner.probeTarget = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if time.Now().UnixNano() < runner.downUntil.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	}))
	d.t.Cleanup(runner.probeTarget.Close)
	return runner
}

// runDrill runs a drill, calls onInjected once the failure is injected, and checks the exit code.
func (d *drillRunner) runDrill(code int, onInjected func(quorateProcess), args ...string) {
	d.t.Helper()
	run := d.startQuorate(append([]string{"drill", "run", "--auto-approve", "--observe", "1s", "--write", "--probe", d.probeTarget.URL},
		args...)...)
	fault := "injecting failure: "
	if args[0] == "failover-failback" {
		fault = "starting evacuation: "
	}
	run.waitForProgress(d.t, fault)
	onInjected(run)
	if got := run.Wait(); got != code {
		d.t.Errorf("%s: exit %d, want %d\n%s", strings.Join(args, " "), got, code, run.Output())
	}
}

// expectRecordedVerdict checks the verdict that the clusters recorded for the last drill, and that no writes were lost.
func (d *drillRunner) expectRecordedVerdict(verdict drill.Verdict) {
	d.t.Helper()
	var list struct{ Drills []regions.DrillRecord }
	d.runForJSON(&list, 0, "drill", "list")
	assert.Equal(d.t, drill.Verdict(list.Drills[0].Verdict), verdict)
	lost := list.Drills[0].WritesLost
	assert.Assert(d.t, verdict == drill.Aborted || lost != nil && *lost == 0, "%+v", list.Drills[0])
}

// Each drill runs three times: it passes, it fails because the probe target exceeds the recovery time, and it is aborted by an interrupt.
// The deployment returns to steady state afterwards.
func TestDrillPassesFailsAndAborts(t *testing.T) {
	t.Parallel()
	d := newTestDeployment(t, sharedSandbox(t, "gate-on"), "drilled")
	d.expectExit(12, "drill", "run", "region-loss", "--lose", "us-east1", "--dry-run") // nothing is installed yet
	d.mustApply()
	d.expectExit(10, "drill", "run", "region-loss", "--lose", "mars", "--dry-run")
	d.expectExit(12, "drill", "run", "partition", "--lose", "us-east1", "--dry-run") // the pod CIDRs are unknown
	d.writeTopology(func(s *topologySettings) { s.PodRanges = true })
	d.expectPlanQueriesVoters("drill", "run", "partition", "--lose", "us-east1")
	printed := d.grantRBACMode("drill", "rights-drill")
	operator := *d // has exactly the printed permissions
	var usage *permissionRecorder
	operator.sandbox, usage = d.sandbox.impersonateUser(t, "rights-drill")

	reportFile := filepath.Join(t.TempDir(), "drill.json")
	all := [][]string{
		// The duration is long enough that the injected failure must be renewed.
		{"region-loss", "--lose", "us-east1", "--duration", "22s", "--probe", "pod:cockroach version", "--report", reportFile},
		{"zone-loss", "--lose", "us-east1-a", "--duration", "10s"},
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
		actor := &operator
		if args[0] == "failover-failback" {
			actor = d // needs the permissions of apply
		}
		runner := newDrillRunner(actor)
		runner.runDrill(0, func(quorateProcess) {}, args...)
		runner.expectRecordedVerdict(drill.Passed)
		runner.runDrill(13, func(quorateProcess) { runner.downUntil.Store(time.Now().Add(5 * time.Second).UnixNano()) },
			append(args, "--max-recovery-time", "2s")...)
		runner.expectRecordedVerdict(drill.Failed)
		runner.runDrill(14, func(r quorateProcess) { assert.NilError(t, r.Signal(syscall.SIGINT)) }, args...)
		runner.expectRecordedVerdict(drill.Aborted)
		d.mustApply() // runs the pending database health check
		d.expectSteadyState()
	}
	var drillReport report.Report
	text, err := os.ReadFile(reportFile)
	assert.NilError(t, err)
	assert.NilError(t, json.Unmarshal(text, &drillReport))
	assert.Equal(t, len(drillReport.Drill.Accounts), 5) // the database and the command in both surviving regions, and the probe target
	var summary struct{ Trends []drill.Trend }
	d.runForJSON(&summary, 0, "drill", "report")
	assert.Equal(t, len(summary.Trends), len(all)) // one per kind of drill, latest first
	first := summary.Trends[len(all)-1]
	assert.Equal(t, first.Drill, "region-loss")
	assert.Equal(t, first.Passed, 1)
	if unused := usage.unusedPermissions("use1", printed["use1"].listPermissions()); variants.All && len(unused) > 0 {
		t.Errorf("permissions printed but never used:\n  %s", strings.Join(unused, "\n  "))
	}
	d.expectEmptyPlan()
}
