package containers

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podwatch"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
)

// electionTimeout matches the profile in kustomize/profiles/etcd.
const electionTimeout = 2500 * time.Millisecond

// One etcd goes through its whole lifecycle while a client outside the clusters writes continuously. It starts as root, without TLS and
// with a static member list. The test stops and partitions regions, so it does not run in parallel.
func TestStory(t *testing.T) {
	d := newDeployment(t, "ledger", 11)
	d.write(func(s *settings) { s.Class, s.Static, s.Crowded = disks, true, true })
	for _, cluster := range clusterNames {
		for n := range 5 { // the number of PVs that us1 consumes
			d.disk(cluster, n)
		}
	}
	d.installs()
	d.takesWrites()
	c := d.getsCertificates()
	d.takesWrites()
	d.getsNewOnes()
	if variants.All { // the upgrade already loses a region, and the drill partitions one
		d.losesItsLeader(c)
		d.isCutOff(c)
	}
	d.drills(c, "partition", "us-east", "--write")
	d.changesItsMembers(c)
	c.begins("after it")
	c.writes(100)
	holds(t, c.leaves(), append([]string{"upgrade", "the upgrade goes on"}, regroupings...)...)
	d.isFoundedOnce()
}

// takesWrites runs the `quorate client` commands of the quickstart guide.
func (d *deployment) takesWrites() {
	d.t.Helper()
	for _, words := range [][]string{{"put", "greeting", "hello"}, {"get", "greeting"}} {
		cmd := d.command("client")
		cmd.Args = append(append(cmd.Args, "--"), words...)
		r := subprocess.Run(d.t, cmd)
		if want := map[string]string{"put": "OK\n", "get": "greeting\nhello\n"}[words[0]]; r.Code != 0 || r.Stdout != want {
			d.t.Fatalf("quorate client %v: exit %d, %q\n%s", words, r.Code, r.Stdout, r.Stderr)
		}
	}
}

// drills runs a drill as a separate phase of the client's log.
func (d *deployment) drills(c *client, name, lost string, more ...string) {
	d.t.Helper()
	c.begins(name)
	d.expect(0, append([]string{
		"drill", "run", name, "--lose", lost, "--observe", "2s", "--max-recovery-time", "5m", "--duration", "10s", "--auto-approve",
	}, more...)...)
}

// holds checks that no acknowledged write was lost, and that writes stalled for at most a leader election in the rollout phases.
func holds(t *testing.T, phases []phase, rollouts ...string) {
	t.Helper()
	for _, p := range phases {
		if len(p.Lost) > 0 {
			t.Errorf("%s: acknowledged writes were lost: %v", p.Name, p.Lost)
		}
		if p.Acknowledged == 0 {
			t.Errorf("%s: the client did not write at all", p.Name)
		}
		if most := 2*electionTimeout + 10*undisturbed(phases); slices.Contains(rollouts, p.Name) && p.LongestGap > most {
			t.Errorf("%s: no write for %s, at most %s is allowed", p.Name, p.LongestGap, most)
		}
		if p.Name == "all of it" && !p.Checked {
			t.Error("the client did not read everything back")
		}
	}
}

// undisturbed returns the longest gap between writes while the database was undisturbed, which reflects the machine's current load.
func undisturbed(phases []phase) time.Duration {
	var longest time.Duration
	for _, p := range phases {
		if p.Name == "nothing happens" || p.Name == "after it" {
			longest = max(longest, p.LongestGap)
		}
	}
	return longest
}

// installs installs etcd and checks that it is healthy, that its cluster ID is in the state ConfigMap, and that the plan is then empty.
func (d *deployment) installs() {
	d.t.Helper()
	d.apply()
	if wrong := d.unhealthy("eu1"); wrong != "" {
		d.t.Fatal(wrong)
	}
	record, err := d.fleet.clients["ap1"].CoreV1().ConfigMaps(d.settings.Name).Get(d.t.Context(), "quorate-"+d.settings.Name,
		metav1.GetOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	status := d.etcdctl("us1", "endpoint", "status", "--write-out", "json").Stdout
	_, id, _ := strings.Cut(status, `"cluster_id":`)
	id, _, _ = strings.Cut(id, ",")
	if id == "" || !slices.ContainsFunc(mapValues(record.Data), func(v string) bool { return strings.Contains(v, id) }) {
		d.t.Errorf("the database ID %s is not recorded: %v", id, record.Data)
	}
	d.expectEmpty()
}

func mapValues(m map[string]string) []string {
	var out []string
	for _, v := range m {
		out = append(out, v)
	}
	return out
}

// upgrades checks that the members are updated one at a time. A region goes down during a soak: the run waits while the client keeps
// writing, and finishes when the region returns.
func (d *deployment) upgrades(c *client) {
	d.t.Helper()
	before := len(d.journals())
	recorded := podwatch.Record(d.t, d.fleet.clients, d.settings.Name)
	d.write(func(s *settings) { s.Version, s.Canary = "v3.7.3", "6s" })
	d.saysWhenARegionMayBeLost()
	c.begins("upgrade")
	run := subprocess.Start(d.t, d.command("apply", "--auto-approve"))
	run.WaitFor(d.t, "; journal ", "Soak for 6s")
	d.holdsWithoutARegion(c, run)
	c.begins("the upgrade goes on")
	if code := run.Wait(); code != 0 {
		d.t.Fatalf("the run exited with %d after the region recovered:\n%s", code, run.Output())
	}
	recorded.Close()
	order := recorded.Judge(d.t, d.journals()[before:])
	if want := []string{"eu1/" + d.pod(), "us1/" + d.pod(), "ap1/" + d.pod()}; !slices.Equal(order, want) {
		d.t.Errorf("members were updated in the order %v, want %v", order, want)
	}
	for _, cluster := range clusterNames {
		if r := d.etcdctl(cluster, "endpoint", "status"); !strings.Contains(r.Stdout, "3.7.3") {
			d.t.Errorf("%s does not run v3.7.3: %s%s", cluster, r.Stdout, r.Stderr)
		}
	}
	d.expectEmpty()
}

// holdsWithoutARegion stops ap1 during a run, and starts it again after the client has made more writes.
func (d *deployment) holdsWithoutARegion(c *client, run *subprocess.Process) {
	d.t.Helper()
	c.begins("a region is stopped")
	d.fleet.must(d.t, "stop", "ap1")
	run.WaitFor(d.t, "Soak for 6s", "ap1")
	c.writes(100)
	if run.Ended() {
		d.t.Fatalf("the run did not wait:\n%s", run.Output())
	}
	d.fleet.must(d.t, "start", "ap1")
	eventually(d.t, "the region is back", func() string { return d.unhealthy("eu1") })
}

// saysWhenARegionMayBeLost checks that the plan tolerates no failure while a member restarts, and the loss of a region during soaks.
func (d *deployment) saysWhenARegionMayBeLost() {
	d.t.Helper()
	restarts, pauses := 0, 0
	for _, step := range d.plan().Steps {
		switch {
		case step.Disruptive():
			restarts++
			if step.Exposure == nil || step.Exposure.Survives["region"] || step.Exposure.Survives["node"] {
				d.t.Errorf("%s: %v, want no further failure tolerated", step.ID, step.Exposure)
			}
		case step.Kind == "soak":
			pauses++
			if step.Exposure == nil || !step.Exposure.Survives["region"] {
				d.t.Errorf("%s: %v, want the loss of a region tolerated", step.ID, step.Exposure)
			}
		}
	}
	if restarts != len(clusterNames) || pauses == 0 {
		d.t.Errorf("%d restarts and %d soaks are planned", restarts, pauses)
	}
}

// losesItsLeader force-deletes the leader's pod.
func (d *deployment) losesItsLeader(c *client) {
	d.t.Helper()
	c.begins("the leader is killed")
	leader := d.leader()
	if leader == "" {
		d.t.Fatal("no member is the leader")
	}
	if r := d.fleet.kubectl(d.t, leader, "delete", "pod", "-n", d.settings.Name, d.pod(), "--grace-period=0", "--force"); r.Code != 0 {
		d.t.Fatal(r.Stderr)
	}
	eventually(d.t, "every member is healthy again", func() string { return d.unhealthy(leader) })
	c.writes(50)
}

// isCutOff isolates ap1, which must reject writes. Its pod gets a new IP meanwhile, and must rejoin by DNS name once the partition heals.
func (d *deployment) isCutOff(c *client) {
	d.t.Helper()
	c.begins("a region is cut off")
	others := []string{"eu1", "us1", "client"}
	for _, other := range others {
		d.fleet.must(d.t, "partition", "ap1", other)
	}
	eventually(d.t, "the majority has a leader", func() string {
		if leader := d.leader(); leader == "" || leader == "ap1" {
			return "the leader is in " + leader
		}
		return ""
	})
	if r := d.etcdctl("ap1", "put", "/minority", "must-not-be"); r.Code == 0 {
		d.t.Errorf("the minority accepted a write: %s", r.Stdout)
	}
	address := d.address("ap1")
	if r := d.fleet.kubectl(d.t, "ap1", "delete", "pod", "-n", d.settings.Name, d.pod()); r.Code != 0 {
		d.t.Fatal(r.Stderr)
	}
	eventually(d.t, "the replica runs at a new address", func() string {
		if now := d.address("ap1"); now == "" || now == address {
			return "its address is " + now
		}
		return ""
	})
	c.writes(100)
	c.begins("healed")
	healed := time.Now()
	d.fleet.must(d.t, "heal")
	eventually(d.t, "the region is reachable by DNS name", func() string { return d.unhealthy("eu1") + d.unhealthy("ap1") })
	d.t.Logf("the region recovered %s after the partition healed", time.Since(healed).Round(100*time.Millisecond))
	if r := d.etcdctl("ap1", "get", "/minority"); r.Code != 0 || r.Stdout != "" {
		d.t.Errorf("the value written to the minority: %q %s", r.Stdout, r.Stderr)
	}
}

// address returns "" if the cluster's first pod is missing, terminating or has no IP yet.
func (d *deployment) address(cluster string) string {
	pod, err := d.fleet.clients[cluster].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), d.pod(), metav1.GetOptions{})
	if err != nil || pod.DeletionTimestamp != nil {
		return ""
	}
	return pod.Status.PodIP
}
