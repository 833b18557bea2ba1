//go:build soak

package containers

import (
	"os/exec"
	"path/filepath"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

const exitLocked = 11

func (d *postgresDeployment) underFlux() *productionDeployment {
	t := d.t
	g := &productionDeployment{
		networkDeployment: &networkDeployment{etcdDeployment: d.etcdDeployment}, connected: clusterNames,
		fluxBinary: filepath.Join(t.TempDir(), "flux"), flux: map[string]*subprocess.Process{},
	}
	assert.NilError(t, exec.CommandContext(t.Context(), "go", "-C", "../flux", "build", "-o", g.fluxBinary, ".").Run())
	g.prepareClusters()
	return g
}

// Flux syncs a change of the parameters and of the pod template, and a second operator interferes. The primary's region is then evacuated.
func TestPostgresUnderFlux(t *testing.T) {
	d := newPostgresDeployment(t, "synced")
	g := d.underFlux()
	d.expectExit(0, "rehearse")
	d.install()
	g.commitAndResume()
	c, pods := d.startClient("application"), d.podUIDs()

	c.beginPhase("a synced change")
	d.writeTopology(func(s *topologySettings) { s.Parameters, s.CPU = "work_mem: 8MB", "310m" })
	g.commit()
	g.waitForReconciliation("eu1")
	assert.DeepEqual(t, d.podUIDs(), pods)
	run := subprocess.Start(t, d.withRoles("apply").quorateCommand("apply", "--wait-for-sync", "--auto-approve"))
	run.WaitForOutput(t, "; journal ", "Update the database configuration")
	d.expectExit(exitLocked, "switchover", "us-east", "--auto-approve")
	assert.Equal(t, run.Wait(), 0, run.Output())
	d.expectSetting("work_mem", "8MB")
	assert.Assert(t, d.podUIDs()[0] != pods[0])

	c.beginPhase("evacuation")
	d.mustRunAndLog("region", "evacuate", "eu-central", "--auto-approve")
	g.waitForReconciliation("eu1")
	assert.Equal(t, d.mustKubectl("eu1", "get", "pods", "-l", "app.kubernetes.io/name=postgres", "-o", "name"), "")
	c.waitForWrites(20)
	d.mustRunAndLog("region", "restore", "eu-central", "--auto-approve")
	d.expectEmptyPlan()
	g.suspend(clusterNames...)
	expectNoLostCommit(c)
}
