//go:build soak

package containers

import (
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/planner/journal"
)

// Five members run as 2+2+1 under write load. The run is killed during an upgrade, and the one-member region goes down. On another
// machine with only the topology and kubeconfigs, the same command upgrades the other members, and finishes when the region returns.
func TestLostRegion(t *testing.T) {
	d := newDeployment(t, "parted", 5)
	d.write(func(s *settings) {
		s.Crowded = true
		s.Clusters[0].Replicas, s.Clusters[1].Replicas = 2, 2
	})
	d.installs()
	c := d.client()
	c.begins("nothing happens")
	c.writes(100)
	c.begins("upgrade")
	d.write(func(s *settings) { s.Version = "v3.7.3" })
	run := subprocess.Start(t, d.command("apply", "--auto-approve"))
	run.WaitFor(t, "; journal ", "Update eu1/parted-0")
	if err := run.Signal(syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	run.Wait()
	c.begins("a region is lost")
	d.fleet.must(t, "stop", "ap1")
	elsewhere := d.from(filepath.Join(d.dir, "elsewhere"))
	elsewhere.expect(17, "apply", "--auto-approve")
	if got := elsewhere.restarted(); slices.Contains(got, "ap1/parted-0") || len(got) < 3 {
		t.Errorf("without ap1 %v were updated", got)
	}
	for _, cluster := range []string{"eu1", "us1"} {
		if r := d.etcdctl(cluster, "endpoint", "status"); !strings.Contains(r.Stdout, "3.7.3") {
			t.Errorf("%s does not run v3.7.3: %s%s", cluster, r.Stdout, r.Stderr)
		}
	}
	c.writes(50)
	c.begins("it is back")
	d.fleet.must(t, "start", "ap1")
	before := len(elsewhere.restarted())
	elsewhere.apply()
	if got := elsewhere.restarted()[before:]; !slices.Equal(got, []string{"ap1/parted-0"}) {
		t.Errorf("after its return %v were updated", got)
	}
	elsewhere.expectEmpty()
	d.standsStillWithoutTwo(elsewhere, c)
	c.begins("after it")
	c.writes(100)
	holds(t, c.leaves(), "upgrade")
}

func (d *deployment) standsStillWithoutTwo(elsewhere *deployment, c *client) {
	d.t.Helper()
	c.begins("two are lost")
	d.fleet.must(d.t, "stop", "eu1")
	elsewhere.write(func(s *settings) { s.CPU = "310m" })
	before := len(elsewhere.restarted())
	elsewhere.expect(17, "apply", "--auto-approve")
	if got := elsewhere.restarted()[before:]; len(got) > 0 {
		d.t.Errorf("without eu1 %v were restarted", got)
	}
	c.writes(50)
	elsewhere.write(func(s *settings) { s.CPU = "300m" }) // the value that the pods still run with
	d.fleet.must(d.t, "start", "eu1")
	elsewhere.apply()
	if got := elsewhere.restarted()[before:]; len(got) > 0 {
		d.t.Errorf("%v were restarted for a reverted template", got)
	}
	elsewhere.expectEmpty()
}

// from simulates another machine, which has the topology and kubeconfigs but no journals.
func (d *deployment) from(state string) *deployment {
	other := *d
	other.state = state
	return &other
}

// restarted returns the members that the runs in this state directory restarted, in order.
func (d *deployment) restarted() []string {
	var out []string
	for _, e := range d.journals() {
		if e.Event == journal.StepDone && e.Kind == "partition" && strings.Contains(e.Step, "/partition/") {
			out = append(out, strings.Replace(e.Step, "/partition/", "/", 1))
		}
	}
	return out
}
