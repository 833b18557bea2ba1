//go:build soak

package containers

import "testing"

// This repeats the last part of TestLifecycle with the older etcd version, and with dynamic membership and TLS from the start.
func TestMembershipChangesUnderLoad(t *testing.T) {
	d := newEtcdDeployment(t, "shifting")
	d.writeTopology(func(s *topologySettings) { s.Secure, s.Crowded = true, true })
	d.checkInstall()
	d.expectMembersMatchTopology()
	c := d.startWorkload()
	c.beginPhase("nothing happens")
	c.waitForWrites(100)
	d.checkMembershipChanges(c)
	assertNoWriteLossOrStall(t, c.stopAndCollectResults(), membershipChangePhases...)
	d.checkNoSecondBootstrap()
}

// This shows the failure that dynamic membership prevents, and that checkNoSecondBootstrap would trigger it.
func TestStaticMemberListBootstrapsSecondCluster(t *testing.T) {
	d := newEtcdDeployment(t, "twice")
	d.writeTopology(func(s *topologySettings) { s.Static = true })
	d.checkInstall()
	if r := d.etcdctl("eu1", "put", "/acknowledged", "yes"); r.Code != 0 {
		t.Fatal(r.Stderr)
	}
	d.wipeTwoMembersAndIsolateThird()
	eventually(t, "a second, separate database responds", func() string {
		if r := d.etcdctl("eu1", "get", "/acknowledged"); r.Code != 0 || r.Stdout != "" {
			return r.Stdout + r.Stderr
		}
		return ""
	})
}
