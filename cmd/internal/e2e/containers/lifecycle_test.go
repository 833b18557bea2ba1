package containers

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/podaudit"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/e2e/variants"
)

// etcdElectionTimeout matches the profile in internal/profiles/etcd.
const etcdElectionTimeout = 2500 * time.Millisecond

// One etcd goes through its whole lifecycle while a client outside the clusters writes continuously. In soak runs, it starts as root,
// without TLS and with a static member list. The test stops and partitions regions, so it does not run in parallel.
func TestLifecycle(t *testing.T) {
	d := newEtcdDeployment(t, "ledger")
	d.writeTopology(func(s *topologySettings) {
		s.Class, s.Crowded, s.Static = localStorageClass, true, variants.All
		s.LeaderRegion, s.Patch = "ap-south", plantedVariable
		if !variants.All {
			s.Secure, s.PodSecurity = true, "restricted"
		}
	})
	for _, cluster := range clusterNames {
		for n := range 5 { // the number of PVs that us1 consumes
			d.createLocalPV(cluster, n)
		}
	}
	d.checkInstall()
	d.checkKubeletDiskUsage()
	c := d.startWorkload()
	c.beginPhase("nothing happens")
	c.waitForWrites(100)
	d.checkSwitchover(c)
	if variants.All {
		d.checkClientPutAndGet()
		d.checkMigrationToTLS(c)
	}
	d.checkUpgradeWithRegionOutage(c)
	assert.Equal(t, d.leaderCluster(), "ap1")
	d.checkSupportBundle()
	d.checkTLSIsRequired()
	d.checkClientPutAndGet()
	d.checkCertReissueWithoutRestart()
	d.runDrill(c, "partition", "us-east", "--write")
	if variants.All { // the upgrade already loses a region, the drill partitions one, and TestLoadBalancerLifecycle scales up and down
		d.checkRecoveryFromLeaderLoss(c)
		d.checkRecoveryFromNetworkPartition(c)
		d.checkMembershipChanges(c)
	}
	c.beginPhase("after it")
	c.waitForWrites(100)
	assertNoWriteLossOrStall(t, c.stopAndCollectResults(),
		append([]string{"switchover", "upgrade", "the upgrade goes on"}, membershipChangePhases...)...)
	d.checkNoSecondBootstrap()
}

// checkClientPutAndGet runs the `quorate client` commands of the quickstart guide.
func (d *etcdDeployment) checkClientPutAndGet() {
	d.t.Helper()
	for _, args := range [][]string{{"put", "greeting", "hello"}, {"get", "greeting"}} {
		cmd := d.quorateCommand("client")
		cmd.Args = append(append(cmd.Args, "--"), args...)
		r := subprocess.Run(d.t, cmd)
		if want := map[string]string{"put": "OK\n", "get": "greeting\nhello\n"}[args[0]]; r.Code != 0 || r.Stdout != want {
			d.t.Fatalf("quorate client %v: exit %d, %q\n%s", args, r.Code, r.Stdout, r.Stderr)
		}
	}
}

// runDrill runs a drill as a separate phase of the client's log.
func (d *etcdDeployment) runDrill(c *workloadClient, name, target string, extraArgs ...string) {
	d.t.Helper()
	c.beginPhase(name)
	d.expectExit(0, append([]string{
		"drill", "run", name, "--lose", target, "--observe", "2s", "--max-recovery-time", "5m", "--duration", "10s", "--auto-approve",
	}, extraArgs...)...)
}

// assertNoWriteLossOrStall checks that no acknowledged write was lost, and that writes stalled for at most a leader election in the
// rollout phases.
func assertNoWriteLossOrStall(t *testing.T, phases []phaseResult, rollouts ...string) {
	t.Helper()
	for _, p := range phases {
		if len(p.Lost) > 0 {
			t.Errorf("%s: acknowledged writes were lost: %v", p.Name, p.Lost)
		}
		if p.Acknowledged == 0 {
			t.Errorf("%s: the client did not write at all", p.Name)
		}
		if maxGap := 2*etcdElectionTimeout + 10*baselineWriteGap(phases); slices.Contains(rollouts, p.Name) && p.LongestGap > maxGap {
			t.Errorf("%s: no write for %s, at most %s is allowed", p.Name, p.LongestGap, maxGap)
		}
		if p.Name == "all of it" && !p.Checked {
			t.Error("the client did not read everything back")
		}
	}
}

// baselineWriteGap returns the longest gap between writes while the database was undisturbed, which reflects the machine's current load.
func baselineWriteGap(phases []phaseResult) time.Duration {
	var longest time.Duration
	for _, p := range phases {
		if p.Name == "nothing happens" || p.Name == "after it" {
			longest = max(longest, p.LongestGap)
		}
	}
	return longest
}

// checkInstall installs etcd and checks that it is healthy, that its cluster ID is in the state ConfigMap, and that the plan is then empty.
func (d *etcdDeployment) checkInstall() {
	d.t.Helper()
	d.mustApply()
	if problem := d.describeUnhealthyMember("eu1"); problem != "" {
		d.t.Fatal(problem)
	}
	stateConfigMap, err := d.sandbox.clients["ap1"].CoreV1().ConfigMaps(d.settings.Name).Get(d.t.Context(), "quorate-"+d.settings.Name,
		metav1.GetOptions{})
	if err != nil {
		d.t.Fatal(err)
	}
	status := d.etcdctl("us1", "endpoint", "status", "--write-out", "json").Stdout
	_, id, _ := strings.Cut(status, `"cluster_id":`)
	id, _, _ = strings.Cut(id, ",")
	if id == "" || !slices.ContainsFunc(mapValues(stateConfigMap.Data), func(v string) bool { return strings.Contains(v, id) }) {
		d.t.Errorf("the database ID %s is not recorded: %v", id, stateConfigMap.Data)
	}
	d.expectEmptyPlan()
}

func mapValues(m map[string]string) []string {
	var out []string
	for _, v := range m {
		out = append(out, v)
	}
	return out
}

// checkUpgradeWithRegionOutage checks that the members are updated one at a time. A region goes down during a soak: the run waits while
// the client keeps writing, and finishes when the region returns.
func (d *etcdDeployment) checkUpgradeWithRegionOutage(c *workloadClient) {
	d.t.Helper()
	before := len(d.journalEntries())
	podEvents := podaudit.StartRecording(d.t, d.sandbox.runningClients(), d.settings.Name)
	d.writeTopology(func(s *topologySettings) { s.Version, s.Canary = "v3.7.3", "6s" })
	d.checkPlannedFaultTolerance()
	c.beginPhase("upgrade")
	run := subprocess.Start(d.t, d.quorateCommand("apply", "--auto-approve"))
	run.WaitForOutput(d.t, "; journal ", "Soak for 6s")
	d.checkRunWaitsForStoppedRegion(c, run)
	c.beginPhase("the upgrade goes on")
	if code := run.Wait(); code != 0 {
		d.t.Fatalf("the run exited with %d after the region recovered:\n%s", code, run.Output())
	}
	podEvents.Close()
	order := podEvents.AssertOneDownAtATime(d.t, d.journalEntries()[before:])
	if want := []string{"eu1/" + d.firstPodName(), "us1/" + d.firstPodName(), "ap1/" + d.firstPodName()}; !slices.Equal(order, want) {
		d.t.Errorf("members were updated in the order %v, want %v", order, want)
	}
	for _, cluster := range clusterNames {
		if r := d.etcdctl(cluster, "endpoint", "status"); !strings.Contains(r.Stdout, "3.7.3") {
			d.t.Errorf("%s does not run v3.7.3: %s%s", cluster, r.Stdout, r.Stderr)
		}
	}
	d.expectEmptyPlan()
}

// checkRunWaitsForStoppedRegion stops ap1 during a run, and starts it again after the client has made more writes.
func (d *etcdDeployment) checkRunWaitsForStoppedRegion(c *workloadClient, run *subprocess.Process) {
	d.t.Helper()
	c.beginPhase("a region is stopped")
	d.sandbox.mustRunSandboxCLI(d.t, "stop", "ap1")
	run.WaitForOutput(d.t, "Soak for 6s", "ap1")
	c.waitForWrites(100)
	if run.HasExited() {
		d.t.Fatalf("the run did not wait:\n%s", run.Output())
	}
	d.sandbox.mustRunSandboxCLI(d.t, "start", "ap1")
	eventually(d.t, "the region is back", func() string { return d.describeUnhealthyMember("eu1") })
}

// checkPlannedFaultTolerance checks that the plan tolerates no failure while a member restarts, and the loss of a region during soaks.
func (d *etcdDeployment) checkPlannedFaultTolerance() {
	d.t.Helper()
	restarts, soaks := 0, 0
	for _, step := range d.mustPlan().Steps {
		switch {
		case step.Disruptive():
			restarts++
			if step.FaultTolerance == nil || step.FaultTolerance.Survives["region"] || step.FaultTolerance.Survives["node"] {
				d.t.Errorf("%s: %v, want no further failure tolerated", step.ID, step.FaultTolerance)
			}
		case step.Kind == "soak":
			soaks++
			if step.FaultTolerance == nil || !step.FaultTolerance.Survives["region"] {
				d.t.Errorf("%s: %v, want the loss of a region tolerated", step.ID, step.FaultTolerance)
			}
		}
	}
	if restarts != len(clusterNames) || soaks == 0 {
		d.t.Errorf("%d restarts and %d soaks are planned", restarts, soaks)
	}
}

// checkRecoveryFromLeaderLoss force-deletes the leader's pod.
func (d *etcdDeployment) checkRecoveryFromLeaderLoss(c *workloadClient) {
	d.t.Helper()
	c.beginPhase("the leader is killed")
	leader := d.leaderCluster()
	if leader == "" {
		d.t.Fatal("no member is the leader")
	}
	if r := d.sandbox.kubectl(d.t, leader, "delete", "pod", "-n", d.settings.Name, d.firstPodName(), "--grace-period=0",
		"--force"); r.Code != 0 {
		d.t.Fatal(r.Stderr)
	}
	eventually(d.t, "every member is healthy again", func() string { return d.describeUnhealthyMember(leader) })
	c.waitForWrites(50)
}

// checkRecoveryFromNetworkPartition isolates ap1, which must reject writes. Its pod gets a new IP meanwhile, and must rejoin by DNS name
// once the partition heals.
func (d *etcdDeployment) checkRecoveryFromNetworkPartition(c *workloadClient) {
	d.t.Helper()
	c.beginPhase("a region is cut off")
	others := []string{"eu1", "us1", "client"}
	for _, other := range others {
		d.sandbox.mustRunSandboxCLI(d.t, "partition", "ap1", other)
	}
	eventually(d.t, "the majority has a leader", func() string {
		if leader := d.leaderCluster(); leader == "" || leader == "ap1" {
			return "the leader is in " + leader
		}
		return ""
	})
	if r := d.etcdctl("ap1", "put", "/minority", "must-not-be"); r.Code == 0 {
		d.t.Errorf("the minority accepted a write: %s", r.Stdout)
	}
	address := d.podIP("ap1")
	if r := d.sandbox.kubectl(d.t, "ap1", "delete", "pod", "-n", d.settings.Name, d.firstPodName()); r.Code != 0 {
		d.t.Fatal(r.Stderr)
	}
	eventually(d.t, "the replica runs at a new address", func() string {
		if now := d.podIP("ap1"); now == "" || now == address {
			return "its address is " + now
		}
		return ""
	})
	c.waitForWrites(100)
	c.beginPhase("healed")
	healed := time.Now()
	d.sandbox.mustRunSandboxCLI(d.t, "heal")
	eventually(d.t, "the region is reachable by DNS name", func() string {
		return d.describeUnhealthyMember("eu1") +
			d.describeUnhealthyMember("ap1")
	})
	d.t.Logf("the region recovered %s after the partition healed", time.Since(healed).Round(100*time.Millisecond))
	if r := d.etcdctl("ap1", "get", "/minority"); r.Code != 0 || r.Stdout != "" {
		d.t.Errorf("the value written to the minority: %q %s", r.Stdout, r.Stderr)
	}
}

// podIP returns "" if the cluster's first pod is missing, terminating or has no IP yet.
func (d *etcdDeployment) podIP(cluster string) string {
	pod, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), d.firstPodName(), metav1.GetOptions{})
	if err != nil || pod.DeletionTimestamp != nil {
		return ""
	}
	return pod.Status.PodIP
}
