//go:build soak

package containers

import (
	"encoding/json"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
)

// The commits of the first release with the postgres profile, and of the last one whose scripts are not packed.
const firstPostgresRelease, lastUnpackedRelease = "7c8976ed", "1fcec4ee"

func (d *postgresDeployment) asRelease() *postgresDeployment { return d.asCommit(firstPostgresRelease) }

// asCommit returns the deployment for a user of a release, which it builds from the repository's history.
func (d *postgresDeployment) asCommit(commit string) *postgresDeployment {
	d.t.Helper()
	dir := d.t.TempDir()
	r := subprocess.Run(d.t, exec.CommandContext(d.t.Context(), "sh", "-ec",
		`git -C ../../../.. archive "$0" | tar -xC "$1"; cd "$1"; go build -o quorate ./cmd/quorate`, commit, dir))
	assert.Equal(d.t, r.Code, 0, r.Stderr)
	released, inner := *d, *d.etcdDeployment
	inner.program, released.etcdDeployment = filepath.Join(dir, "quorate"), &inner
	return &released
}

// processes identifies each replica's pod, container and server.
func (d *postgresDeployment) processes() []string {
	return lists.Map(d.clusters(), func(cluster string) string {
		return d.mustKubectl(cluster, "-n", d.settings.Name, "get", "pod", d.firstPodName(), "-o",
			"jsonpath={.status.containerStatuses[0].containerID}") + d.query(cluster, "select pg_postmaster_start_time()")
	})
}

func (d *postgresDeployment) scriptsVersions() []string {
	return lists.Map(d.clusters(), func(cluster string) string {
		return d.mustKubectl(cluster, "-n", d.settings.Name, "get", "configmap", d.settings.Name+"-scripts", "-o",
			"jsonpath={.metadata.resourceVersion}")
	})
}

func (s diagnosedStatus) isWellAndRestarted() bool {
	return s.State == "well" && !s.hasWarning("restart-pending")
}

// templates returns the revision of each cluster's pod template.
func (d *postgresDeployment) templates() []string {
	return lists.Map(d.clusters(), func(cluster string) string {
		return d.mustKubectl(cluster, "-n", d.settings.Name, "get", "statefulset", d.settings.Name, "-o",
			"jsonpath={.status.updateRevision}")
	})
}

// applyRestartingEachOnce expects one step of that kind for each member, and no other restart.
func (d *postgresDeployment) applyRestartingEachOnce(operator *postgresDeployment, kind string) {
	d.t.Helper()
	var plan planner.Plan
	assert.NilError(d.t, json.Unmarshal([]byte(operator.expectExit(0, "plan", "--output", "json").Stdout), &plan))
	got := lists.Map(lists.Filter(plan.Steps, planner.Step.Disruptive), func(s planner.Step) string {
		return string(s.Kind) + " " + s.Cluster
	})
	want := lists.Map(d.clusters(), func(cluster string) string { return kind + " " + cluster })
	assert.DeepEqual(d.t, slices.Sorted(slices.Values(got)), slices.Sorted(slices.Values(want)))
	before := d.processes()
	operator.mustRunAndLog("apply", "--auto-approve")
	for i, after := range d.processes() {
		restarts := d.mustKubectl(d.clusters()[i], "-n", d.settings.Name, "get", "pod", d.firstPodName(), "-o",
			"jsonpath={.status.containerStatuses[*].restartCount}")
		assert.Assert(d.t, after != before[i] && strings.Trim(restarts, "0 ") == "", "%s: %s", after, restarts)
	}
	operator.expectEmptyPlan()
}

// The release installs the database with its defaults, takes a backup, prints the operator's role, and saves a plan.
func TestPostgresReleaseIsUpgraded(t *testing.T) {
	admin := newPostgresDeployment(t, "aged")
	admin.useRepository(admin.startRepository(), "uploader")
	released := admin.asCommit(lastReleaseWithoutModule)
	released.restrictNamespaces("apply")
	released.install()
	admin.connectionString = released.connectionString
	backup := released.archiveResult("backup", "create").Backup
	d, c := &postgresDeployment{etcdDeployment: admin.withRoles("apply")}, admin.startClient("application")
	before, templates := admin.processes(), admin.templates()

	c.beginPhase("the previous scripts")
	d.waitForDiagnosis("the database is healthy", func(s diagnosedStatus) bool { return s.State == "well" && s.exitCode == 0 })
	assert.Assert(t, cmp.Contains(admin.refusalCodes("recover", "--lost", "us-east,ap-south", "--auto-approve"), "has-quorum"))
	plan := filepath.Join(t.TempDir(), "plan.json")
	admin.writeTopology(func(s *topologySettings) { s.Parameters = "work_mem: 5MB" })
	d.settings = admin.settings
	released.expectExit(0, "plan", "--out", plan)
	d.expectExit(16, "apply", plan, "--auto-approve")

	c.beginPhase("a member is down")
	const control = "/data/pgdata/global/pg_control"
	admin.mustRunInPod("ap1", "chmod 0 "+control+"; "+killServer)
	admin.mustKubectl("ap1", "-n", "aged", "wait", "pod/"+admin.firstPodName(), "--for=condition=Ready=false", "--timeout=2m")
	admin.checkBrokenScriptStopsAtFirstCluster(d)
	r := d.expectExit(17, "apply", "--auto-approve")
	t.Log(r.Stdout, r.Stderr)
	admin.expectPackedScripts()
	admin.mustRunInPod("ap1", "test -e /scripts/restart-version.txt && chmod 600 "+control)
	assert.DeepEqual(t, admin.processes()[:2], before[:2])
	assert.DeepEqual(t, admin.templates(), templates)
	admin.waitUntilHealthy()
	d.waitForDiagnosis("a restart is pending", func(s diagnosedStatus) bool { return s.hasWarning("restart-pending") && s.exitCode == 0 })
	admin.expectSetting("work_mem", "5MB")

	c.beginPhase("the upgrade")
	admin.applyRestartingEachOnce(d, "partition")
	d.waitForDiagnosis("no restart is pending", diagnosedStatus.isWellAndRestarted)
	admin.mustRunInPod("us1", "patronictl show-config | grep -x 'ttl: 20'")
	admin.expectSetting("client_connection_check_interval", "10s")
	assert.Equal(t, admin.mustKubectl("us1", "-n", "aged", "get", "pod", admin.firstPodName(), "-o",
		"jsonpath={.spec.containers[?(@.name=='postgres')].readinessProbe.httpGet.path}"), "/health")
	admin.archiveNow()
	assert.Equal(t, admin.archiveResult("backup", "verify").Backup, backup)
	expectNoLostCommit(c)
}

func (d *postgresDeployment) checkBrokenScriptStopsAtFirstCluster(operator *postgresDeployment) {
	d.t.Helper()
	defer d.writeTopology(func(*topologySettings) {})
	d.editFile("topology.yaml", "  locality:", "  patches: [{target: {kind: ConfigMap, name: "+d.settings.Name+"-scripts}, "+
		"patch: '- {op: add, path: /data/restore.py, value: \"def (\"}'}]\n  locality:")
	before := d.scriptsVersions()
	r := operator.expectExit(1, "apply", "--auto-approve")
	d.t.Log(r.Stdout, r.Stderr)
	assert.Assert(d.t, cmp.Contains(r.Stderr, "[scripts-failed]"))
	after := d.scriptsVersions()
	assert.Assert(d.t, after[0] == before[0] && after[1] != before[1] && after[2] == before[2], "only us1 changes: %v, %v", before, after)
	d.mustRunInPod("us1", "test ! -e /scripts/restart-version.txt && python3 /scripts/admin.py self-test")
}

// Packed and plain scripts replace each other under writes, and the release that installed the database can still operate it.
func TestPostgresPackedScripts(t *testing.T) {
	d := newPostgresDeployment(t, "packed")
	d.loadImage("17.98", postgresRoot(t, newestPostgres))
	d.writeTopology(func(s *topologySettings) { s.Revision, s.Parameters = 2, "work_mem: 5MB" })
	released := d.asCommit(lastUnpackedRelease)
	released.install()
	d.connectionString = released.connectionString
	c := d.startClient("application")

	c.beginPhase("the scripts are packed")
	d.writeTopology(func(s *topologySettings) { s.Parameters = "work_mem: 6MB" })
	plan := d.expectExit(0, "plan").Stdout
	assert.Assert(t, strings.Count(plan, "built-in scripts") == 1 && !strings.Contains(plan, ".py"), plan)
	d.applyRestartingEachOnce(d, "restart-pod")
	d.expectPackedScripts()
	d.expectSetting("work_mem", "6MB")

	c.beginPhase("an image is checked")
	d.writeTopology(func(s *topologySettings) { s.Tag = "17.98" })
	assert.Assert(t, cmp.Contains(d.expectExit(1, "apply", "--auto-approve").Stderr, "[unsupported-image]"))
	d.writeTopology(func(s *topologySettings) { s.Tag = "17" })
	d.expectPackedScripts()

	c.beginPhase("the primary's region is killed")
	assert.Equal(t, d.primaryCluster(), "eu1")
	d.stopClusters("eu1")
	c.waitForWrites(50)

	c.beginPhase("the region rejoins with packed scripts")
	d.startClusters("eu1")
	d.waitUntilHealthy()
	expectNoLostCommit(c)
}

// expectPackedScripts checks that no pod has a mixture of both forms.
func (d *postgresDeployment) expectPackedScripts() {
	d.t.Helper()
	const check = `test "$(grep -L _packed *.py | xargs)" = "admin.py run_patroni.py"`
	for _, cluster := range d.clusters() {
		d.mustRunInPod(cluster, "cd /scripts && "+check+" && python3 /scripts/admin.py self-test")
	}
}

// The test reports how far archiving falls behind a bulk load if the repository is 100 ms away.
func TestPostgresArchivingRate(t *testing.T) {
	d := newPostgresDeployment(t, "distant")
	d.writeTopology(func(s *topologySettings) { s.Storage = "8Gi" })
	d.useRepository(d.startRepository(), "uploader")
	d.install()
	for _, cluster := range d.clusters() {
		d.sandbox.setLink(t, cluster, "s3", 100*time.Millisecond, "unlimited")
	}
	d.archiveNow()
	primary := d.primaryCluster()
	began, start := time.Now(), d.query(primary, "select pg_current_wal_lsn()")
	d.sql("create table bulk as select n, md5(n::text), repeat('x', 200) from generate_series(1, 2500000) n")
	loaded := time.Since(began)
	waiting := d.query(primary, "select count(*) from pg_ls_archive_statusdir() where name ~ 'ready'")
	size, err := strconv.Atoi(d.query(primary, "select div(pg_current_wal_lsn() - '"+start+"', 1 << 20)"))
	assert.NilError(t, err)
	d.archiveNow()
	t.Logf("%d MiB of WAL in %s, with %s segments then waiting; archived after %s", size, loaded.Round(time.Second), waiting,
		time.Since(began).Round(time.Second))
	assert.Assert(t, cmp.Contains(d.inPod(primary, "find /tmp/pgbackrest/spool -name '*.ok'").Stdout, ".ok"))
	d.sql("drop table bulk")
	d.archiveNow()
	d.archiveResult("backup", "verify")
}
