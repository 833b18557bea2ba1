//go:build soak

package containers

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/planner/rollout/journal"
)

// Five members run as 2+2+1 under write load. The run is killed during an upgrade, and the one-member region goes down. On another
// machine with only the topology and kubeconfigs, the same command upgrades the other members, and finishes when the region returns.
func TestUpgradeDuringRegionOutage(t *testing.T) {
	d := newEtcdDeployment(t, "parted")
	d.writeTopology(func(s *topologySettings) {
		s.Crowded = true
		s.Clusters[0].Replicas, s.Clusters[1].Replicas = 2, 2
	})
	d.checkInstall()
	c := d.startWorkload()
	c.beginPhase("nothing happens")
	c.waitForWrites(100)
	c.beginPhase("upgrade")
	d.writeTopology(func(s *topologySettings) { s.Version = "v3.7.3" })
	run := subprocess.Start(t, d.quorateCommand("apply", "--auto-approve"))
	run.WaitForOutput(t, "; journal ", "Update eu1/parted-0")
	if err := run.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	run.Wait()
	c.beginPhase("a region is lost")
	d.sandbox.mustRunSandboxCLI(t, "stop", "ap1")
	otherMachine := d.withStateDir(filepath.Join(d.dir, "elsewhere"))
	otherMachine.expectExit(17, "apply", "--auto-approve")
	if got := otherMachine.restartedMembers(); slices.Contains(got, "ap1/parted-0") || len(got) < 3 {
		t.Errorf("without ap1 %v were updated", got)
	}
	for _, cluster := range []string{"eu1", "us1"} {
		if r := d.etcdctl(cluster, "endpoint", "status"); !strings.Contains(r.Stdout, "3.7.3") {
			t.Errorf("%s does not run v3.7.3: %s%s", cluster, r.Stdout, r.Stderr)
		}
	}
	c.waitForWrites(50)
	c.beginPhase("it is back")
	d.sandbox.mustRunSandboxCLI(t, "start", "ap1")
	before := len(otherMachine.restartedMembers())
	otherMachine.mustApply()
	if got := otherMachine.restartedMembers()[before:]; !slices.Equal(got, []string{"ap1/parted-0"}) {
		t.Errorf("after its return %v were updated", got)
	}
	otherMachine.expectEmptyPlan()
	d.checkNoRestartWithTwoMembersDown(otherMachine, c)
	c.beginPhase("after it")
	c.waitForWrites(100)
	assertNoWriteLossOrStall(t, c.stopAndCollectResults(), "upgrade")
}

func (d *etcdDeployment) checkNoRestartWithTwoMembersDown(otherMachine *etcdDeployment, c *workloadClient) {
	d.t.Helper()
	c.beginPhase("two are lost")
	d.sandbox.mustRunSandboxCLI(d.t, "stop", "eu1")
	otherMachine.writeTopology(func(s *topologySettings) { s.CPU = "310m" })
	before := len(otherMachine.restartedMembers())
	otherMachine.expectExit(17, "apply", "--auto-approve")
	if got := otherMachine.restartedMembers()[before:]; len(got) > 0 {
		d.t.Errorf("without eu1 %v were restarted", got)
	}
	c.waitForWrites(50)
	otherMachine.writeTopology(func(s *topologySettings) { s.CPU = "300m" }) // the value that the pods still run with
	d.sandbox.mustRunSandboxCLI(d.t, "start", "eu1")
	otherMachine.mustApply()
	if got := otherMachine.restartedMembers()[before:]; len(got) > 0 {
		d.t.Errorf("%v were restarted for a reverted template", got)
	}
	otherMachine.expectEmptyPlan()
}

// withStateDir simulates another machine, which has the topology and kubeconfigs but no journals.
func (d *etcdDeployment) withStateDir(state string) *etcdDeployment {
	other := *d
	other.stateDir = state
	return &other
}

// restartedMembers returns the members that the runs in this state directory restarted, in order.
func (d *etcdDeployment) restartedMembers() []string {
	var out []string
	for _, e := range d.journalEntries() {
		if e.Event == journal.StepDone && e.Kind == "partition" && strings.Contains(e.Step, "/partition/") {
			out = append(out, strings.Replace(e.Step, "/partition/", "/", 1))
		}
	}
	return out
}
