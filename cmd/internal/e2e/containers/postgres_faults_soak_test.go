//go:build soak

package containers

import (
	"fmt"
	"math/rand/v2"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
)

// killServer kills the postmaster, which Patroni then starts again.
const killServer = "kill -9 $(head -1 /data/pgdata/postmaster.pid)"

// Every drill hits the primary.
func TestPostgresDrills(t *testing.T) {
	d := newPostgresDeployment(t, "exercised")
	d.writeTopology(func(s *topologySettings) {
		for i, c := range s.Clusters {
			s.Clusters[i].ExtraFields = "zones: [" + c.Region + "-a]"
		}
	})
	d.install()
	c := d.startClient("application")
	region := func() string { return d.regionOf(d.primaryCluster()) }
	d.runDrill(c, "replica-loss", d.primaryCluster()+"/"+d.firstPodName(), "--write")
	d.runDrill(c, "zone-loss", region()+"-a", "--write", "--duration", "50s") // a failover takes Patroni's ttl
	d.runDrill(c, "region-loss", region(), "--write", "--duration", "50s")
	d.runDrill(c, "partition", region(), "--write", "--duration", "50s")
	for _, name := range []string{"dns-loss", "api-loss", "failover-failback"} {
		d.runDrill(c, name, region(), "--write")
	}
	c.beginPhase("full-restart")
	d.mustRunAndLog("drill", "run", "full-restart", "--expect-unavailable", "--skip-backup-check", "--observe", "2s", "--auto-approve")
	d.expectEmptyPlan()
	expectNoLostCommit(c)
}

func (d *postgresDeployment) regionOf(cluster string) string {
	return lists.Filter(d.settings.Clusters, func(c clusterSettings) bool { return c.Name == cluster })[0].Region
}

// isolate cuts a cluster off from the other clusters, and from these client hosts.
func (d *postgresDeployment) isolate(cluster string, hosts ...string) {
	d.t.Helper()
	d.t.Cleanup(func() { d.sandbox.mustRunSandboxCLI(d.t, "heal") })
	for _, other := range append(lists.Difference(d.clusters(), []string{cluster}), hosts...) {
		d.sandbox.mustRunSandboxCLI(d.t, "partition", cluster, other)
	}
}

// One client reaches only the isolated primary, and the other only the rest. The monitor reports the loss.
func TestPostgresPartitionedPrimary(t *testing.T) {
	d := newPostgresDeployment(t, "split")
	d.install()
	near, far := d.startClient("near"), d.startClient("far")
	waitForSamples := d.startMonitor()
	waitForSamples(`result="met".* 1`)

	d.sandbox.mustRunSandboxCLI(t, "partition", "near", "us1")
	d.sandbox.mustRunSandboxCLI(t, "partition", "near", "ap1")
	d.isolate("eu1", "far")
	near.beginPhase("isolated")
	far.waitForWrites(100)
	assert.Equal(t, d.query("eu1", "select pg_is_in_recovery()") == "f", false)
	waitForSamples(`result="not-met".* 1`)
	near.beginPhase("healed")
	d.sandbox.mustRunSandboxCLI(t, "heal")

	d.waitUntilHealthy()
	waitForSamples(`result="met".* 1`)
	expectNoLostCommit(near, far)
	for _, phase := range near.readResults() {
		assert.Assert(t, phase.Name != "isolated" || phase.Acknowledged == 0, "the isolated primary acknowledged commits: %+v", phase)
	}
}

// In Patroni's quorum mode, this sequence clears synchronous_standby_names. etcd keeps its quorum throughout.
func TestPostgresRestartedPrimaryWaitsForStandby(t *testing.T) {
	d := newPostgresDeployment(t, "alone")
	d.install()
	standbys := []string{"us1", "ap1"}
	for _, cluster := range standbys {
		d.mustRunInPod(cluster, "chmod 0 /data/pgdata/global/pg_control; "+killServer)
	}
	before := d.podUIDs()[0]
	d.mustKubectl("eu1", "-n", d.settings.Name, "delete", "pod", d.firstPodName())
	assert.Equal(t, d.primaryCluster(), "eu1")
	assert.Assert(t, d.podUIDs()[0] != before)

	// The attempts cover several of Patroni's cycles. A commit that waits is ended by the timeout.
	const insert = `timeout 2 psql -U postgres -c "insert into commits values (2)"`
	for range 8 {
		assert.Equal(t, d.inPod("eu1", insert).Code, 124)
	}
	assert.Assert(t, d.query("eu1", "show synchronous_standby_names") != "")
	assert.Assert(t, d.run("status", "--check").Code != 0)

	for _, cluster := range standbys {
		d.mustRunInPod(cluster, "chmod 600 /data/pgdata/global/pg_control")
	}
	d.waitUntilHealthy()
	d.mustRunInPod("eu1", insert)
}

// The first half has a longer failover timeout than the default.
func TestPostgresRandomFaultsFirstHalf(t *testing.T)  { runRandomRounds(t, 1, "30s") }
func TestPostgresRandomFaultsSecondHalf(t *testing.T) { runRandomRounds(t, 11, "") }

// runRandomRounds runs ten rounds. A round's seed selects a run, a fault during that run, and their timing.
func runRandomRounds(t *testing.T, firstSeed uint64, failoverTimeout string) {
	d := newPostgresDeployment(t, fmt.Sprint("random", firstSeed))
	d.writeTopology(func(s *topologySettings) { s.FailoverTimeout = failoverTimeout })
	d.install()
	d.addDistances("100mbit")
	c := d.startClient("application")
	for seed := firstSeed; seed < firstSeed+10; seed++ {
		random := rand.New(rand.NewPCG(seed, seed))
		args := d.randomCommand(random, seed)
		victim := d.primaryCluster()
		if other := d.clusters()[random.IntN(3)]; random.IntN(2) == 0 {
			victim = other
		}
		fault := []string{"partition", "region", "server", "pod"}[seed%4]
		delay, duration := time.Duration(random.IntN(8000))*time.Millisecond, time.Duration(5+random.IntN(40))*time.Second
		killsRun := random.IntN(2) == 0
		c.beginPhase(fmt.Sprintf("%d: %s, %s %s", seed, args[0], fault, victim))
		t.Logf("seed %d: %v; after %s: %s in %s for %s; the run is killed: %t", seed, args, delay, fault, victim, duration, killsRun)

		run := subprocess.Start(t, d.quorateCommand(args...))
		run.WaitForSubmatch(t, regexp.MustCompile(`(; journal )`))
		time.Sleep(delay)
		d.injectFault(fault, victim, duration)
		if killsRun {
			_ = run.Signal(syscall.SIGKILL) // it may have finished
		}
		if code := run.Wait(); code != 0 {
			t.Logf("exit code %d:\n%s", code, run.Output())
			eventually(t, "the same command succeeds", func() string { return failureOf(d.run(args...)) })
		}
		d.waitUntilHealthy()
		c.waitForWrites(5)
	}
	expectNoLostCommit(c)
}

// Each round has one fault, which lasts until commits have resumed. No run of quorate helps.
func TestPostgresRandomFaultsUnderLoad(t *testing.T) {
	d := newPostgresDeployment(t, "loaded")
	d.useRevision2()
	d.writeTopology(func(s *topologySettings) { s.Storage = "4Gi" })
	d.install()
	d.addDistances("100mbit")
	c := d.startClient("application")
	for seed := range uint64(10) {
		random, primary := rand.New(rand.NewPCG(seed, seed)), d.primaryCluster()
		fault, load := []string{"full", "region", "partition", "server", "pod"}[seed%5], []string{"bulk", "clone"}[seed%2]
		victim := []string{primary, primary, d.clusters()[random.IntN(3)]}[random.IntN(3)]
		c.beginPhase(fmt.Sprintf("%d: %s, %s %s", seed, load, fault, victim))
		t.Logf("seed %d: %s in %s during a %s; the primary is in %s", seed, fault, victim, load, primary)
		d.startLoad(load, primary)
		time.Sleep(time.Duration(1000+random.IntN(4000)) * time.Millisecond)
		end := d.beginFault(fault, victim)
		c.waitForWrites(20)
		end()
		d.waitUntilHealthy()
	}
	expectNoLostCommit(c)
}

// startLoad starts an insert of 150 MB, or has the asynchronous standby copy the primary again.
func (d *postgresDeployment) startLoad(load, primary string) {
	d.t.Helper()
	command := `psql -U postgres -c "drop table if exists bulk" -c "create table bulk as select repeat('x', 1000)
		from generate_series(1, 150000)"`
	if load == "clone" {
		command = "patronictl reinit --force postgres " + d.query(primary, "select application_name from pg_stat_replication "+
			"where sync_state = 'async'")
	}
	d.mustRunInPod(primary, command+" > /dev/null 2>&1 &")
}

func (d *postgresDeployment) randomCommand(random *rand.Rand, seed uint64) []string {
	standby := lists.Difference(d.clusters(), []string{d.primaryCluster()})[random.IntN(2)]
	commands := [][]string{
		{"apply"}, {"restart"}, {"switchover", d.regionOf(standby)}, {"replace", d.clusters()[random.IntN(3)] + "/" + d.firstPodName()},
	}
	args := commands[random.IntN(len(commands))]
	if args[0] == "apply" {
		d.writeTopology(func(s *topologySettings) { s.Parameters = fmt.Sprint("max_connections: ", 50+seed*37%100) })
	}
	return append(args, "--auto-approve")
}

// injectFault returns once the fault has ended.
func (d *postgresDeployment) injectFault(fault, cluster string, duration time.Duration) {
	defer d.beginFault(fault, cluster)()
	if fault == "partition" || fault == "region" {
		time.Sleep(duration)
	}
}

func (d *postgresDeployment) beginFault(fault, cluster string) (end func()) {
	switch fault {
	case "partition":
		d.isolate(cluster)
		return func() { d.sandbox.mustRunSandboxCLI(d.t, "heal") }
	case "region":
		d.stopClusters(cluster)
		return func() { d.startClusters(cluster) }
	case "full":
		d.fillVolume(cluster)
		eventually(d.t, "the replica is not the primary", func() string {
			d.inPod(cluster, "cat /dev/zero >> /data/filler") // an insert that fails frees its space
			return strings.Trim(d.query(cluster, "select pg_is_in_recovery()"), "t")
		})
		return func() { d.mustRunInPod(cluster, "rm /data/filler") }
	case "server":
		d.inPod(cluster, killServer) // the run may have stopped it
	case "pod":
		d.sandbox.kubectl(d.t, cluster, "-n", d.settings.Name, "delete", "pod", d.firstPodName(), "--grace-period=1", "--wait=false")
	}
	return func() {}
}
