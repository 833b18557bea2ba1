//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/report"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/drill/restoredrill"
)

const exitDrillFailed = 13

// drillReport omits a report's plans.
type drillReport struct {
	Drill    *report.DrillResult
	Restore  *restoredrill.Result
	Versions []report.ClusterVersions
}

// startWithReport starts a command. The returned function waits for it, checks its exit code, and reads its report.
func (d *etcdDeployment) startWithReport(args ...string) (*subprocess.Process, func(code int) drillReport) {
	d.t.Helper()
	file := filepath.Join(d.t.TempDir(), "report.json")
	run := subprocess.Start(d.t, d.quorateCommand(append(args, "--report", file)...))
	return run, func(code int) (r drillReport) {
		d.t.Helper()
		assert.Equal(d.t, run.Wait(), code, run.Output())
		d.t.Logf("quorate %s:\n%s", strings.Join(args, " "), run.Output())
		assert.NilError(d.t, json.Unmarshal([]byte(mustReadFile(d.t, file)), &r))
		return r
	}
}

func (d *etcdDeployment) reportOf(code int, args ...string) drillReport {
	d.t.Helper()
	_, wait := d.startWithReport(args...)
	return wait(code)
}

func regionLoss(region string, more ...string) []string {
	return append([]string{"drill", "run", "region-loss", "--lose", region, "--observe", "3s", "--auto-approve"}, more...)
}

// The drills run with latency, a NetworkPolicy and the least role. An application in us1 writes through the endpoint meanwhile.
func TestPostgresMeasuredDrills(t *testing.T) {
	d := newPostgresDeployment(t, "measured")
	d.useEndpoints()
	d.writeTopology(func(s *topologySettings) {
		s.ExtraSpec, s.FailoverTimeout, s.Revision = "networkPolicy: {clients: [{labels: {role: application}}]}", "20s", 2
	})
	d.install()
	d.restrictNamespaces("drill")
	d.addDistances("1gbit")
	operator := d.withRoles("drill")
	d.serviceConnectionString = strings.Replace(d.serviceConnectionString, "connect_timeout=5", "connect_timeout=4", 1)
	c := d.startEndpointClient("us1")
	var outages []drill.Outage
	for i := range 5 {
		c.beginPhase(fmt.Sprint("drill ", i))
		r := operator.reportOf(0, regionLoss("eu-central", "--write", "--duration", "40s", "--max-recovery-time", "40s")...)
		assert.Equal(t, len(r.Versions), 3)
		outages = append(outages, longestOutage(t, r.Drill, d.regionOf("us1")))
		d.waitUntilHealthy()
	}
	c.waitForWrites(5)
	phases := c.stopAndCollectResults()
	assertNoWriteLossOrStall(t, phases[len(phases)-1:])
	for i, o := range outages {
		gap := phases[slices.IndexFunc(phases, func(p phaseResult) bool { return p.Name == fmt.Sprint("drill ", i) })].LongestGap
		most, _ := o.MaxDuration()
		t.Logf("the client's gap is %s; the drill reports %s to %s; its start is known to %s, and its end to %s", gap,
			o.MinDuration(), most, o.Failed.Sub(o.After), o.Before.Sub(o.Failing))
		// The client makes one attempt at a time, so it can be waiting for a timeout when the service returns.
		assert.Check(t, gap > o.MinDuration()-time.Second && gap < most+endpoints.ProbeTimeout+time.Second)
	}
	d.expectNoProbe()
	d.checkBrokenProxiesFailDrill(operator)
	d.checkKilledDrillEndsItsProbes(operator)
	r := operator.reportOf(0, "drill", "run", "full-restart", "--expect-unavailable", "--skip-backup-check", "--observe", "3s",
		"--max-recovery-time", "5m", "--auto-approve")
	longestOutage(t, r.Drill, "eu-central")
	d.checkEarlierRoleGetsEarlierProbe(operator)
}

func longestOutage(t *testing.T, r *report.DrillResult, region string) drill.Outage {
	t.Helper()
	found := lists.Filter(r.Accounts, func(a drill.ProbeReport) bool { return a.From == region })
	assert.Assert(t, len(found) == 1 && found[0].Interval == endpoints.ProbeInterval && len(found[0].Outages) > 0, "%+v", r.Accounts)
	return slices.MaxFunc(found[0].Outages, func(a, b drill.Outage) int { return int(a.MinDuration() - b.MinDuration()) })
}

func (d *postgresDeployment) countProbes(cluster string) string {
	return d.mustRunInPod(cluster, `grep -la 'probe-endpoin[t]' /proc/[0-9]*/cmdline 2> /dev/null | wc -l`)
}

func (d *postgresDeployment) expectNoProbe() {
	d.t.Helper()
	for _, cluster := range d.clusters() {
		assert.Equal(d.t, d.countProbes(cluster), "0", cluster)
		assert.Assert(d.t, !strings.Contains(d.mustKubectl(cluster, "get", "networkpolicies"), "-probe-"))
	}
}

func (d *postgresDeployment) checkBrokenProxiesFailDrill(operator *etcdDeployment) {
	args := regionLoss(d.regionOf("ap1"), "--duration", "15s", "--max-recovery-time", "10s")
	run, wait := operator.startWithReport(args...)
	run.WaitForOutput(d.t, "; journal ", "to elapse")
	status := d.run("status").Stdout
	assert.Assert(d.t, !strings.Contains(status, "drill revert"), status)
	d.mustKubectl("us1", "scale", "deployment/measured-proxy", "--replicas=0")
	r := wait(exitDrillFailed)
	assert.Equal(d.t, r.Drill.Verdict, drill.Failed)
	assert.Assert(d.t, longestOutage(d.t, r.Drill, d.regionOf("us1")).Before.IsZero())
	assert.Assert(d.t, cmp.Contains(operator.expectExit(exitRefused, args...).Stderr, "[endpoint-down]"))
	d.mustKubectl("us1", "scale", "deployment/measured-proxy", "--replicas=2")
	d.expectBrokenEndpoints()
	d.expectNoProbe()
}

// checkKilledDrillEndsItsProbes suspends quorate, so that no connection is closed, as if its machine were lost.
func (d *postgresDeployment) checkKilledDrillEndsItsProbes(operator *etcdDeployment) {
	run := subprocess.Start(d.t, operator.quorateCommand(regionLoss(d.regionOf("ap1"), "--duration", "5m")...))
	run.WaitForOutput(d.t, "; journal ", "to elapse")
	assert.Equal(d.t, d.countProbes("us1"), "1")
	assert.NilError(d.t, run.Signal(syscall.SIGSTOP))
	eventually(d.t, "the probes have exited", func() string { return strings.Trim(d.countProbes("us1")+d.countProbes("eu1"), "0") })
	assert.NilError(d.t, run.Signal(syscall.SIGKILL))
	run.Wait()
	operator.expectExit(0, "drill", "revert")
	d.mustApply()
	d.waitUntilHealthy()
	d.expectNoProbe()
}

func (d *postgresDeployment) checkEarlierRoleGetsEarlierProbe(operator *etcdDeployment) {
	roles := d.expectExit(0, "rbac", "--mode", "drill", "--cluster", "us1", "--group", "drill").Stdout
	d.sandbox.kubectl(d.t, "us1", "apply", "--server-side", "--field-manager", "admin", "-f",
		d.writeScratchFile(strings.ReplaceAll(roles, "-probe-", "-other-")))
	r := operator.reportOf(0, regionLoss(d.regionOf("ap1"), "--duration", "10s")...)
	intervals := lists.Map(r.Drill.Accounts, func(a drill.ProbeReport) string { return fmt.Sprint(a.From, " ", a.Interval) })
	assert.DeepEqual(d.t, intervals, []string{"eu-central 500ms", d.regionOf("us1") + " 2s"})
	assert.Assert(d.t, cmp.Contains(r.Drill.NotMeasured[0], d.regionOf("us1")))
	d.expectNoProbe()
}
