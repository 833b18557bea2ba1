//go:build soak

package containers

import "testing"

// TestMembers is the end of TestStory, for an etcd that had a dynamic membership and certificates from the start, and the older version.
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

// TestAStaticListFoundsAgain shows what the dynamic membership is for, and that isFoundedOnce brings it about.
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
