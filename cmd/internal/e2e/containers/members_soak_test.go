//go:build soak

package containers

import "testing"

// This repeats the last part of TestLifecycle with the older etcd version, and with dynamic membership and TLS from the start.
func TestMembers(t *testing.T) {
	d := newDeployment(t, "shifting", 7)
	d.write(func(s *settings) { s.Secure, s.Crowded = true, true })
	d.installs()
	d.isAsDeclared()
	c := d.client()
	c.begins("nothing happens")
	c.writes(100)
	d.changesItsMembers(c)
	holds(t, c.leaves(), regroupings...)
	d.isFoundedOnce()
}

// This shows the failure that dynamic membership prevents, and that checkNoSecondBootstrap would trigger it.
func TestAStaticListFoundsAgain(t *testing.T) {
	d := newDeployment(t, "twice", 9)
	d.write(func(s *settings) { s.Static = true })
	d.installs()
	if r := d.etcdctl("eu1", "put", "/acknowledged", "yes"); r.Code != 0 {
		t.Fatal(r.Stderr)
	}
	d.losesTwoDisks()
	eventually(t, "a second, separate database responds", func() string {
		if r := d.etcdctl("eu1", "get", "/acknowledged"); r.Code != 0 || r.Stdout != "" {
			return r.Stdout + r.Stderr
		}
		return ""
	})
}
