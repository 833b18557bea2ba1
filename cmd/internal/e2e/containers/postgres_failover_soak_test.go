//go:build soak

package containers

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/regions"
)

// newestPostgres selects PostgreSQL 18 with Patroni 4.1.
const newestPostgres = "newest"

func TestPatroniFailover(t *testing.T) { runPatroniTests(t, "testdata/patroni_failover.py", "") }
func TestPatroniNewestFailover(t *testing.T) {
	runPatroniTests(t, "testdata/patroni_failover.py", newestPostgres)
}
func TestPatroniDistance(t *testing.T) { runPatroniTests(t, "testdata/patroni_distance.py", "") }
func TestPatroniNewestDistance(t *testing.T) {
	runPatroniTests(t, "testdata/patroni_distance.py", newestPostgres)
}
func TestPatroniInputs(t *testing.T) { runPatroniTests(t, "testdata/patroni_inputs.py", "") }
func TestPatroniNewestInputs(t *testing.T) {
	runPatroniTests(t, "testdata/patroni_inputs.py", newestPostgres)
}
func TestPatroniEligibility(t *testing.T) { runPatroniTests(t, "testdata/patroni_eligibility.py", "") }
func TestPatroniNewestEligibility(t *testing.T) {
	runPatroniTests(t, "testdata/patroni_eligibility.py", newestPostgres)
}
func TestPatroniStalls(t *testing.T) { runPatroniTests(t, "testdata/patroni_stalls.py", "") }
func TestPatroniNewestStalls(t *testing.T) {
	runPatroniTests(t, "testdata/patroni_stalls.py", newestPostgres)
}
func TestPatroniRejoin(t *testing.T) { runPatroniTests(t, "testdata/patroni_rejoin.py", "") }
func TestPatroniNewestRejoin(t *testing.T) {
	runPatroniTests(t, "testdata/patroni_rejoin.py", newestPostgres)
}
func TestPatroniLoad(t *testing.T) { runPatroniTests(t, "testdata/patroni_load.py", "") }

func TestPatroniHangs(t *testing.T)       { runHangTests(t, "") }
func TestPatroniNewestHangs(t *testing.T) { runHangTests(t, newestPostgres) }

func runHangTests(t *testing.T, version string) {
	skipUnlessConfigured(t)
	runPatroniTests(t, "testdata/patroni_hangs.py", version, proxyVariable(t))
}

func TestPatroniCancels(t *testing.T)       { runCancelTests(t, "") }
func TestPatroniNewestCancels(t *testing.T) { runCancelTests(t, newestPostgres) }

func runCancelTests(t *testing.T, version string) {
	skipUnlessConfigured(t)
	runPatroniTests(t, "testdata/patroni_cancels.py", version, proxyVariable(t), "CLIENTS_ROOTFS="+debianRoot(t, "clients"),
		"DRIVERS="+buildDrivers(t))
}

func proxyVariable(t *testing.T) string { return "PROXY_ROOTFS=" + debianRoot(t, "proxy") }

func TestPatroniMatrixPrimary(t *testing.T)      { runPatroniMatrix(t, "primary") }
func TestPatroniMatrixSynchronous(t *testing.T)  { runPatroniMatrix(t, "synchronous") }
func TestPatroniMatrixAsynchronous(t *testing.T) { runPatroniMatrix(t, "other") }
func TestPatroniMatrixRandom(t *testing.T)       { runPatroniMatrix(t, "random") }

// The release check's sample has each role, and each kind of fault.
func TestPatroniMatrixSample(t *testing.T) {
	runPatroniMatrix(t, "primary-network-killed", "primary-data_volume-frozen", "primary-8008-cut_inbound", "synchronous-network-slow",
		"synchronous-startup-hung", "other-etcd-hung")
}

func runPatroniMatrix(t *testing.T, prefixes ...string) {
	skipUnlessConfigured(t)
	const file = "testdata/patroni_matrix.py"
	env := patroniEnvironment(t, "", proxyVariable(t))
	list := runPatroniTest(t, file, "test_list", env)
	tests := regexp.MustCompile(`test_(`+strings.Join(prefixes, "|")+`)\S*`).FindAllString(list.Stdout, -1)
	assert.Assert(t, len(tests) >= len(prefixes), list.Stdout)
	runNamedPatroniTests(t, file, tests, env)
}

// runPatroniTests runs each test of a file in namespaces of its own, without Kubernetes.
func runPatroniTests(t *testing.T, file, version string, variables ...string) {
	skipUnlessConfigured(t)
	matches := regexp.MustCompile(`def (test_\w+)`).FindAllStringSubmatch(mustReadFile(t, file), -1)
	runNamedPatroniTests(t, file, lists.Map(matches, func(match []string) string { return match[1] }),
		patroniEnvironment(t, version, variables...))
}

func patroniEnvironment(t *testing.T, version string, variables ...string) []string {
	scripts, err := filepath.Abs("../../../../internal/profiles/postgres/base")
	assert.NilError(t, err)
	env := append(os.Environ(), "ROOTFS="+postgresRoot(t, version), "SCRIPTS="+scripts, "QUORATE="+binaryPaths.quorate,
		"ETCD="+filepath.Join(os.Getenv("QUORATE_CONTAINER_TOOLS"), "etcd-v3.6.16", "etcd"))
	return append(env, variables...)
}

func runNamedPatroniTests(t *testing.T, file string, tests, env []string) {
	assert.Assert(t, len(tests) > 0)
	for _, test := range tests {
		t.Run(test, func(t *testing.T) {
			t.Parallel()
			t.Log(runPatroniTest(t, file, test, env).Stderr) // it has the write gaps
		})
	}
}

func runPatroniTest(t *testing.T, file, test string, env []string) subprocess.Result {
	cmd := exec.CommandContext(t.Context(), "unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc",
		"sh", "-ec", `mount -t tmpfs run /run; python3 -B "$1" -k "*.$0"`, test, file)
	cmd.Env = env
	r := subprocess.Run(t, cmd)
	assert.Assert(t, r.Code == 0 && strings.Contains(r.Stderr, "Ran 1 test"), r.Stderr)
	return r
}

func TestPatroniNewestRestoreHistories(t *testing.T) { runArchiveHistories(t, newestPostgres) }

// useRevision2 writes what `quorate init` does, and gives the volumes their real size.
func (d *postgresDeployment) useRevision2() {
	d.writeTopology(func(s *topologySettings) {
		s.Revision, s.Class, s.Parameters = 2, sizedStorageClass, "max_wal_size: 102MB, min_wal_size: 48MB"
		s.FailoverTimeout = "20s"
	})
}

// fillVolume leaves less space than a WAL segment needs.
func (d *postgresDeployment) fillVolume(cluster string) {
	d.t.Helper()
	d.mustRunInPod(cluster, "until fallocate -l $(($(df --output=avail -B1 /data | tail -1) - 262144)) /data/filler; do "+
		"rm /data/filler; done") // the server may write at the same time
}

type diagnosedStatus struct {
	State     string                 `json:"state"`
	Cause     *diagnosis.Finding     `json:"not_writable_cause"`
	Warnings  []diagnosis.Finding    `json:"warnings"`
	Usage     diskusage.Report       `json:"fullness"`
	Followers []diagnosis.Follower   `json:"followers"`
	Tolerance regions.FaultTolerance `json:"exposure"`
	exitCode  int
	text      string
}

func (s diagnosedStatus) hasWarning(code string) bool {
	return slices.ContainsFunc(s.Warnings, func(f diagnosis.Finding) bool { return f.Code == code })
}

func (d *postgresDeployment) waitForDiagnosis(what string, holds func(diagnosedStatus) bool) (status diagnosedStatus) {
	d.t.Helper()
	eventually(d.t, what, func() string {
		r := d.run("status", "--check", "--output", "json", "--timeout", "20s")
		status = diagnosedStatus{exitCode: r.Code, text: r.Stdout}
		if json.Unmarshal([]byte(r.Stdout), &status) != nil || !holds(status) {
			return r.Stdout + r.Stderr
		}
		return ""
	})
	d.t.Log(d.run("status").Stdout)
	return status
}

// PostgreSQL 18 and Patroni 4.1 run on volumes of a real size, under least-privilege roles.
func TestPostgresSickPrimary(t *testing.T) {
	admin := newPostgresDeployment(t, "sick")
	admin.loadImage("18", postgresRoot(t, newestPostgres))
	admin.useRevision2()
	admin.writeTopology(func(s *topologySettings) { s.Tag = "18" })
	admin.restrictNamespaces("apply", "resize")
	admin.install()
	d, c := &postgresDeployment{etcdDeployment: admin.withRoles("apply", "resize")}, admin.startClient("application")
	waitForSamples := admin.startMonitor()

	c.beginPhase("warnings")
	admin.mustRunInPod("ap1", "fallocate -l 800M /data/filler")
	d.waitForDiagnosis("a volume is filling", func(s diagnosedStatus) bool { return s.State == "filling" && s.exitCode == 0 })
	admin.mustRunInPod("ap1", "rm /data/filler")
	admin.mustRunInPod("eu1", "kill -9 "+admin.query("eu1", "select pid from pg_stat_activity where backend_type = 'checkpointer'"))
	d.waitForDiagnosis("a crash is reported", func(s diagnosedStatus) bool { return s.hasWarning("recent-crash") && s.exitCode == 0 })
	waitForSamples(`quorate_replica_warning.*code="recent-crash".* 1`)

	c.beginPhase("switchover while the primary is down")
	admin.checkSwitchoverDuringCrashRecovery(d)
	c.waitForWrites(5)
	d.waitUntilHealthy()

	c.beginPhase("all volumes are full")
	primary := admin.primaryCluster()
	for _, cluster := range append(slices.DeleteFunc(d.clusters(), func(c string) bool { return c == primary }), primary) {
		admin.fillVolume(cluster)
	}
	status := d.waitForDiagnosis("the database is unavailable", func(s diagnosedStatus) bool {
		return s.Cause != nil && s.Cause.Code == "volume-full" && s.exitCode == 19
	})
	assert.Assert(t, !strings.Contains(status.text, "quorate replace"), status.text)
	waitForSamples(`quorate_database_writable.* 0`)

	c.beginPhase("the volumes are expanded")
	d.writeTopology(func(s *topologySettings) { s.Storage = "2Gi" })
	d.mustRunAndLog("apply", "--auto-approve")
	d.waitUntilHealthy()
	expectNoLostCommit(c)
}

// checkSwitchoverDuringCrashRecovery stops the primary's startup process, so that its crash recovery never ends.
func (d *postgresDeployment) checkSwitchoverDuringCrashRecovery(operator *postgresDeployment) {
	d.t.Helper()
	standby := func(state string) string {
		return strings.TrimPrefix(d.query("eu1", "select application_name from pg_stat_replication where sync_state = '"+state+"'"),
			d.firstPodName()+".")
	}
	synchronous, other := standby("sync"), standby("async")
	checkpointer := d.query("eu1", "select pid from pg_stat_activity where backend_type = 'checkpointer'")
	d.mustRunInPod("eu1", `psql -U postgres -c "create table ballast as select generate_series(1, 1000000)"; kill -9 `+checkpointer+
		`; until kill -STOP $(grep -l 'postgres: startu[p]' /proc/*/cmdline | cut -d/ -f3); do :; done 2> /dev/null`)
	assert.Assert(d.t, cmp.Contains(operator.refusalCodes("switchover", d.regionOf(other), "--auto-approve"), "leader-unknown"))
	r := operator.expectExit(0, "switchover", d.regionOf(synchronous), "--auto-approve")
	d.t.Log(r.Stdout, r.Stderr)
	assert.Equal(d.t, d.primaryCluster(), synchronous)
	assert.Assert(d.t, cmp.Contains(d.mustKubectl("eu1", "-n", d.settings.Name, "logs", d.firstPodName()), "a switchover to"))
}
