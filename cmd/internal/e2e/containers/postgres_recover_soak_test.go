//go:build soak

package containers

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
)

// The survivor is a standby that has fallen behind, so the archive has commits that it lacks.
func TestPostgresRecoverWithoutPrimary(t *testing.T) {
	d, store := newPostgresForRecovery(t, "stale", "us-east", (*postgresDeployment).useEndpoints)
	d.isolate("eu1")
	d.sql("insert into commits select generate_series(2, 100)")
	d.archiveNow()
	d.stopClusters("us1", "ap1")
	d.sandbox.mustRunSandboxCLI(t, "heal")
	d.recoverInEurope("100")
	assert.Equal(t, d.inPod("eu1", `timeout 3 psql -U postgres -c "create table waiting ()"`).Code, 124)
	d.waitForStatus("commits are blocked", func(s postgresStatus) bool { return s.SingleCopy == "blocked" })
	assert.DeepEqual(t, d.proxiedReplicas("eu1"), []string{"stale-0.eu1"})
	d.growBack(store)
	d.checkOldSideIsKeptApart()
}

// The survivor is the primary, the repository hangs, and Flux reconciles the deployment. The new regions are then lost too.
func TestPostgresRecoverWithPrimary(t *testing.T) {
	d, store := newPostgresForRecovery(t, "lonely", "eu-central")
	g := d.underFlux()
	g.commitAndResume()
	resume := d.suspendRepository(store) // before Patroni demotes the primary, so that its shutdown waits for the archiver
	d.sql("insert into commits select generate_series(2, 50)")
	d.stopClusters("us1", "ap1")
	g.connected = []string{"eu1"}
	d.waitForNoPrimary()
	assert.DeepEqual(t, d.refusalCodes(recoverTwoRegions("--skip-archive")...), []string{"gitops-not-suspended"})
	g.suspend(clusterNames...)
	assert.DeepEqual(t, d.refusalCodes(recoverTwoRegions("--gitops-suspended")...), []string{"repository-unreachable"})
	args := recoverTwoRegions("--gitops-suspended", "--skip-archive", "--allow-single-copy")
	operator := d.withRoles("restore")
	first, second := subprocess.Start(t, operator.quorateCommand(args...)), subprocess.Start(t, operator.quorateCommand(args...))
	codes := []int{first.Wait(), second.Wait()}
	t.Log(first.Output(), second.Output())
	assert.Check(t, slices.Contains(codes, 0) && slices.Contains(codes, exitLocked), codes)
	d.mustRunInPod("eu1", `timeout 10 psql -U postgres -c "insert into commits values (51)"`)
	d.waitForStatus("commits are accepted", func(s postgresStatus) bool { return s.SingleCopy == "accepted" })
	resume()
	d.growBack(store, "--gitops-suspended", "--force-manager", "kustomize-controller")

	d.stopClusters("us2", "ap2")
	d.waitForNoPrimary()
	d.mustRunAndLog("recover", "--lost", "us-west,ap-east", "--confirm-unfenced", "us2,ap2", "--gitops-suspended", "--auto-approve")
	assert.Equal(t, d.query("eu1", "select count(*), (table grown) from commits"), "51|1")
	assert.Equal(t, d.waitUntilRecoverable().SingleCopy, "blocked")
}

// The isolated primary misses a failover, and is then the only survivor.
func TestPostgresRecoverDiverged(t *testing.T) {
	d, _ := newPostgresForRecovery(t, "forked", "eu-central")
	original := d.mustRunInPod("eu1", "python3 /scripts/admin.py database-id")
	d.isolate("eu1")
	d.inPod("eu1", `timeout 2 psql -U postgres -c "insert into commits values (-1)"`)
	eventually(t, "the others have failed over", func() string {
		if d.query("eu1", "select pg_is_in_recovery()") != "t" {
			return "eu1 has not stepped down"
		}
		return ""
	})
	d.mustRunInPod(d.primaryCluster(), `psql -U postgres -c "insert into commits select generate_series(2, 30)"`)
	d.archiveNow()
	d.stopClusters("us1", "ap1")
	assert.DeepEqual(t, d.refusalCodes(recoverTwoRegions()...), []string{"diverged"})
	d.recoverInEurope("30", "--prefer", "archive")
	d.mustRunAndLog(recoverTwoRegions("--allow-single-copy")...)
	d.mustRunInPod("eu1", `timeout 20 psql -U postgres -c "create table accepted ()"`)

	// The undo returns to the survivor's own timeline.
	d.mustRunAndLog("backup", "restore", "--undo", "--lost", "us-east,ap-south", "--overwrite", d.settings.Name, "--auto-approve")
	eventually(t, "the previous volume is mounted", func() string {
		return failureOf(d.inPod("eu1", "python3 /scripts/admin.py database-id | grep "+original))
	})
}

// etcd keeps its quorum, but the synchronous standby has lost its data, so Patroni promotes nothing.
func TestPostgresRecoverStaleStandby(t *testing.T) {
	d := newPostgresDeployment(t, "behind")
	d.writeTopology(func(s *topologySettings) { s.LeaderRegion = "us-east" })
	d.install()
	const stop = "chmod 0 /data/pgdata/global/pg_control; " + killServer
	eventually(t, "eu1 has the first row", func() string {
		return failureOf(d.inPod("eu1", `psql -U postgres -Atc "table commits" | grep 1`))
	})
	d.mustRunInPod("eu1", stop)
	d.sql("insert into commits values (2)")
	d.mustRunInPod("ap1", stop)
	d.stopClusters("us1")
	d.mustRunInPod("ap1", "mv /data/pgdata /data/lost")
	d.mustRunInPod("eu1", "chmod 600 /data/pgdata/global/pg_control")
	d.waitForNoPrimary()
	d.mustRunAndLog("recover", "--lost", "us-east", "--confirm-unfenced", "us1", "--auto-approve")
	d.mustRunInPod("eu1", `timeout 10 psql -U postgres -c "insert into commits values (3)"`)
	assert.Equal(t, d.query("eu1", "select sum(n), (select sync_state from pg_stat_replication) from commits"), "4|sync")
}

func (d *postgresDeployment) waitForNoPrimary() {
	d.t.Helper()
	eventually(d.t, "eu1 has noticed the loss", func() string {
		return failureOf(d.inPod("eu1", "python3 /scripts/admin.py no-quorum | grep primary"))
	})
}

func recoverTwoRegions(flags ...string) []string {
	return slices.Concat([]string{"recover", "--lost", "us-east,ap-south", "--confirm-unfenced", "us1,ap1", "--auto-approve"}, flags)
}

func newPostgresForRecovery(t *testing.T, name, primary string, options ...func(*postgresDeployment)) (*postgresDeployment, repository) {
	d := newPostgresDeployment(t, name)
	for _, option := range options {
		option(d)
	}
	// Use quorate's default timeout, because a primary that cannot archive may need its pod's whole grace period of five minutes.
	d.writeTopology(func(s *topologySettings) { s.LeaderRegion, s.Timeout = primary, "15m" })
	store := d.startRepository()
	d.useRepository(store, "uploader")
	d.install()
	d.restrictNamespaces("restore")
	return d, store
}

func (d *postgresDeployment) recoverInEurope(rows string, flags ...string) {
	d.t.Helper()
	before := d.mustRunInPod("eu1", "python3 /scripts/admin.py database-id")
	d.waitForNoPrimary()
	args := recoverTwoRegions(flags...)
	d.t.Log(d.expectExit(0, append(args, "--dry-run")...).Stdout)
	d.withRoles("restore").killAtStep("Replay the log", args...)
	d.withRoles("restore").runGuideCommand(recoveryGuide, "quorate recover --lost", "ap-south", "ap-south "+strings.Join(args[3:], " "))
	assert.Equal(d.t, d.query("eu1", "select count(*) from commits"), rows)
	assert.Assert(d.t, d.waitUntilRecoverable().DatabaseID != before)
	assert.Equal(d.t, strings.Count(d.mustKubectl("eu1", "get", "pvc", "-o", "name"), "/kept-"), 2)
}

// growBack also checks that strict mode returns by itself.
func (d *postgresDeployment) growBack(store repository, flags ...string) {
	d.t.Helper()
	d.replaceLostRegions()
	d.writeTopology(func(s *topologySettings) { s.LeaderRegion = "eu-central" })
	d.loadImage("17", d.rootfs)
	d.useRepository(store, "uploader")
	d.mustRunAndLog(append([]string{"apply", "--auto-approve"}, flags...)...)
	d.waitUntilHealthy()
	assert.Equal(d.t, d.waitUntilRecoverable().SingleCopy, "")
	d.mustRunInPod("us2", "patronictl show-config | grep 'synchronous_mode_strict: true'")
	d.sql("create table grown as select 1")
}

// checkOldSideIsKeptApart brings the lost regions back. They have a quorum, and their own primary.
func (d *postgresDeployment) checkOldSideIsKeptApart() {
	t, lost, c := d.t, []string{"us1", "ap1"}, d.startEndpointClient("eu1")
	d.startClusters(lost...)
	eventually(t, "the old side accepts writes", func() string {
		const write = `timeout 5 psql -U postgres -c "insert into commits values (-1)"`
		if d.inPod("us1", write).Code == 0 {
			return ""
		}
		return failureOf(d.inPod("ap1", write))
	})
	d.checkLostMemberIsRejected("us1")
	assert.Equal(t, d.query("eu1", "select count(*), (select count(*) from pg_stat_replication) from commits where n < 0"), "0|2")
	assert.Equal(t, len(strings.Fields(d.mustRunInPod("eu1", "patronictl list --format tsv | tail -n +2 | cut -f2"))), 3)
	d.waitForState("split-brain")
	expectNoLostCommit(c)
	assert.Equal(t, d.query("us1", "select count(*) from commits where n > 100"), "0")
	assert.DeepEqual(t, d.proxiedReplicas("eu1"), []string{"stale-0.ap2", "stale-0.eu1", "stale-0.us2"})
	assert.DeepEqual(t, d.proxiedReplicas("us1"), []string{"stale-0.ap1", "stale-0.eu1", "stale-0.us1"})
	d.runGuideCommand(recoveryGuide, "quorate recover --keep", "--keep", "--auto-approve --keep")
	d.runGuideCommand(recoveryGuide, "quorate apply --clean-up", "apply", "apply --auto-approve")
	for _, cluster := range lost {
		d.expectCleanedUp(cluster, 2)
	}
	d.waitUntilHealthy()
}

// checkLostMemberIsRejected uses the survivor's address, which the old side's DNS server may no longer know.
func (d *postgresDeployment) checkLostMemberIsRejected(cluster string) {
	address := d.mustKubectl("eu1", "get", "pod", d.firstPodName(), "-o", "jsonpath={.status.podIP}")
	python := func(cluster, code string) subprocess.Result {
		return d.inPod(cluster, fmt.Sprintf(`cd /scripts; PGHOSTADDR=%s python3 -c "import socket; from clients import *; host = '%s'
resolve = socket.getaddrinfo; socket.getaddrinfo = lambda name, *rest: resolve('%[1]s' if name == host else name, *rest)
%[3]s"`, address, d.firstReplicaDNSName("eu1"), code))
	}
	for _, role := range []string{"role('replicator')", "role('rewinder')", "role('quorate')", "'postgres'"} {
		assert.Check(d.t, cmp.Contains(python(cluster, "connect("+role+", host)").Stderr, "pg_hba.conf rejects"))
	}
	assert.Check(d.t, cmp.Contains(python(cluster, "patroni('/failsafe', {}, host)").Stderr, "status 401"))
	// etcd's peers reject messages with another cluster ID.
	const clusterID = "print(etcd('maintenance/status', {})['header']['cluster_id'])"
	old, recovered := python(cluster, clusterID).Stdout, python("eu1", clusterID).Stdout
	assert.Check(d.t, old != "" && recovered != "" && old != recovered, "%s, %s", old, recovered)
}
