//go:build soak

package containers

import "testing"

// The CA of a running etcd is rotated under write load. The client switches to the new CA between the two stages.
func TestSecure(t *testing.T) {
	d := newDeployment(t, "sealed", 8)
	d.write(func(s *settings) { s.Secure = true })
	d.installs()
	d.replacesItsAuthority(d.client())
	if wrong := d.unhealthy("ap1"); wrong != "" {
		t.Error(wrong)
	}
}

// replacesItsAuthority restarts the members one at a time, once to trust the new CA and once to drop the previous one.
func (d *deployment) replacesItsAuthority(c *client) {
	d.t.Helper()
	c.begins("nothing happens")
	c.writes(100)
	c.begins("the next authority is trusted")
	d.expect(0, "certs", "rotate", "--ca", "--auto-approve")
	holds(d.t, c.leaves(), "the next authority is trusted")
	c.connects()
	c.begins("nothing happens")
	c.writes(100)
	c.begins("the next authority takes over")
	d.expect(0, "certs", "rotate", "--finish", "--auto-approve")
	c.begins("after it")
	c.writes(50)
	holds(d.t, c.leaves(), "the next authority takes over")
	d.expectEmpty()
	d.expect(0, "certs", "check")
}
