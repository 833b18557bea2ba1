//go:build soak

package containers

import "testing"

// The CA of a running etcd is rotated under write load. The client switches to the new CA between the two stages.
func TestCARotationUnderLoad(t *testing.T) {
	d := newEtcdDeployment(t, "sealed")
	d.writeTopology(func(s *topologySettings) { s.Secure = true })
	d.checkInstall()
	d.checkCARotation(d.startWorkload())
	if problem := d.describeUnhealthyMember("ap1"); problem != "" {
		t.Error(problem)
	}
}

// checkCARotation restarts the members one at a time, once to trust the new CA and once to drop the previous one.
func (d *etcdDeployment) checkCARotation(c *workloadClient) {
	d.t.Helper()
	c.beginPhase("nothing happens")
	c.waitForWrites(100)
	c.beginPhase("the next authority is trusted")
	d.expectExit(0, "certs", "rotate", "--ca", "--auto-approve")
	assertNoWriteLossOrStall(d.t, c.stopAndCollectResults(), "the next authority is trusted")
	c.startProcess()
	c.beginPhase("nothing happens")
	c.waitForWrites(100)
	c.beginPhase("the next authority takes over")
	d.expectExit(0, "certs", "rotate", "--finish", "--auto-approve")
	c.beginPhase("after it")
	c.waitForWrites(50)
	assertNoWriteLossOrStall(d.t, c.stopAndCollectResults(), "the next authority takes over")
	d.expectEmptyPlan()
	d.expectExit(0, "certs", "check")
}
