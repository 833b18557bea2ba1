//go:build soak

package containers

import "testing"

// Drills run against an etcd with TLS: a region loss, a replica loss, a network partition, a DNS and an API outage that a real
// NetworkPolicy agent enforces, and an evacuation. The other regions stay available, and the client loses no write.
func TestDrillsLoseNoWrites(t *testing.T) {
	d := newEtcdDeployment(t, "drilled")
	d.writeTopology(func(s *topologySettings) { s.Secure = true })
	d.checkInstall()
	c := d.startWorkload()
	c.beginPhase("nothing happens")
	c.waitForWrites(50)
	d.runDrill(c, "region-loss", "us-east")
	d.runDrill(c, "replica-loss", "eu1/drilled-0")
	d.runDrill(c, "partition", "us-east", "--write")
	d.runDrill(c, "dns-loss", "us-east")
	d.runDrill(c, "api-loss", "us-east")
	d.runDrill(c, "failover-failback", "us-east", "--write")
	d.expectEmptyPlan()
	c.beginPhase("after it")
	c.waitForWrites(50)
	assertNoWriteLossOrStall(t, c.stopAndCollectResults())
}
