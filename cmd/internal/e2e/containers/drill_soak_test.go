//go:build soak

package containers

import "testing"

// Drills run against an etcd with TLS: a region loss, a replica loss, a network partition, a DNS and an API outage that a real
// NetworkPolicy agent enforces, and an evacuation. The other regions stay available, and the client loses no write.
func TestDrill(t *testing.T) {
	d := newDeployment(t, "drilled", 6)
	d.write(func(s *settings) { s.Secure = true })
	d.installs()
	c := d.client()
	c.begins("nothing happens")
	c.writes(50)
	d.drills(c, "region-loss", "us-east")
	d.drills(c, "replica-loss", "eu1/drilled-0")
	d.drills(c, "partition", "us-east", "--write")
	d.drills(c, "dns-loss", "us-east")
	d.drills(c, "api-loss", "us-east")
	d.drills(c, "failover-failback", "us-east", "--write")
	d.expectEmpty()
	c.begins("after it")
	c.writes(50)
	holds(t, c.leaves())
}
