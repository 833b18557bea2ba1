//go:build soak

package containers

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
)

// repository is an S3 server with TLS, which pgBackRest requires.
type repository struct {
	objectStore
	caFile string
}

// s3Identities has a user who can only read, in addition to the server's administrator.
const s3Identities = `{"identities": [
{"name": "uploader", "credentials": [{"accessKey": "uploader", "secretKey": "test-key"}], "actions": ["Admin", "Read", "List", "Write"]},
{"name": "reader", "credentials": [{"accessKey": "reader", "secretKey": "test-key"}], "actions": ["Read", "List"]}]}`

func (d *postgresDeployment) startRepository() repository {
	d.t.Helper()
	dir := d.t.TempDir()
	r, key := repository{caFile: filepath.Join(dir, "ca.crt")}, filepath.Join(dir, "key")
	r.objectStore = d.startObjectStore(func(address string) []string {
		assert.NilError(d.t, exec.CommandContext(d.t.Context(), "openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", key,
			"-out", r.caFile, "-subj", "/CN="+address, "-addext", "subjectAltName=IP:"+address).Run())
		return []string{
			"-s3.port.https=8443", "-s3.cert.file=" + r.caFile, "-s3.key.file=" + key, "-s3.config=" + d.writeScratchFile(s3Identities),
		}
	})
	d.t.Cleanup(d.deleteNamespaces) // before the server stops, because a primary that cannot archive is slow to stop
	return r
}

// useRepository writes the topology and the Secrets as the guide does.
func (d *postgresDeployment) useRepository(r repository, user string) {
	d.t.Helper()
	d.writeTopology(func(s *topologySettings) {
		s.Archive = fmt.Sprintf("{secret: archive, retentionDays: 7, repository: {type: s3, path: /shop, s3-bucket: backups, "+
			"s3-region: us-east-1, s3-uri-style: path, s3-endpoint: '%s:8443'}}", r.address)
	})
	d.createRepositorySecret(r, user)
}

func (d *postgresDeployment) createRepositorySecret(r repository, user string) {
	d.t.Helper()
	d.restrictNamespaces()
	for _, cluster := range d.clusters() {
		secret := d.mustKubectl(cluster, "create", "secret", "generic", "archive", "--dry-run=client", "--output=yaml",
			"--from-literal=s3-key="+user, "--from-literal=s3-key-secret=test-key", "--from-literal=cipher-pass=test-passphrase",
			"--from-file=ca.crt="+r.caFile)
		d.mustKubectl(cluster, "apply", "-f", d.writeScratchFile(secret))
	}
}

func (d *postgresDeployment) sql(statement string) string {
	d.t.Helper()
	return strings.TrimSpace(d.expectExit(0, "sql", "--execute", statement).Stdout)
}

// archiveNow waits until the primary has archived every commit so far, and returns the last segment's name.
func (d *postgresDeployment) archiveNow() string {
	d.t.Helper()
	primary := d.primaryCluster()
	segment := d.query(primary, "select pg_walfile_name(pg_switch_wal() - 1)")
	eventually(d.t, "segment "+segment+" is archived", func() string {
		return failureOf(d.inPod(primary, "test ! -e /data/pgdata/pg_wal/archive_status/"+segment+".ready"))
	})
	return segment
}

// takeDamagedBackup backs up a page that is damaged on the primary's volume, so that the repository's own checksums are right.
func (d *postgresDeployment) takeDamagedBackup() {
	primary := d.primaryCluster()
	d.sql("create table damaged as select 1")
	d.sql("checkpoint")
	file := "/data/pgdata/" + d.query(primary, "select pg_relation_filepath('damaged')")
	d.mustRunInPod(primary, "printf damage | dd of="+file+" bs=1 seek=4000 conv=notrunc")
	d.expectExit(1, "backup", "create")
}

func (r repository) deleteSegment(generation, segment string) {
	assert.Equal(r.t, failureOf(r.rclone("delete", "--include", segment+"-*", "store:backups/shop/"+generation)), "")
}

type postgresStatus struct {
	DatabaseID string              `json:"database_id"`
	Archive    *view.ArchiveStatus `json:"archive"`
	SingleCopy string              `json:"single_copy"`
}

func (d *postgresDeployment) waitForStatus(what string, holds func(postgresStatus) bool) (status postgresStatus) {
	d.t.Helper()
	eventually(d.t, what, func() string {
		r := d.run("status", "--output", "json")
		if status = (postgresStatus{}); json.Unmarshal([]byte(r.Stdout), &status) != nil || !holds(status) {
			return r.Stdout + r.Stderr
		}
		return ""
	})
	return status
}

func (d *postgresDeployment) waitUntilRecoverable() postgresStatus {
	d.t.Helper()
	return d.waitForStatus("archiving works", func(s postgresStatus) bool {
		return s.Archive != nil && len(s.Archive.Ranges) > 0 && !s.Archive.Gap && !s.Archive.Failing
	})
}

func (d *workspace) archiveResult(args ...string) (report view.ArchiveReport) {
	d.t.Helper()
	r := d.expectExit(0, append(args, "--output", "json")...)
	d.t.Log(r.Stderr, r.Stdout)
	assert.NilError(d.t, json.Unmarshal([]byte(r.Stdout), &report))
	return report
}

func (r repository) files(generation string) string {
	listed := r.rclone("lsf", "--recursive", "--files-only", "--format=pst", "store:backups/shop/"+generation)
	assert.Equal(r.t, failureOf(listed), "")
	return listed.Stdout
}

// suspendRepository makes the server hang until the test ends or calls resume.
func (d *postgresDeployment) suspendRepository(r repository) (resume func()) {
	signal := func(name string) {
		d.sandbox.mustRunSandboxCLI(d.t, "run", "--at", "s3", "--", "busybox", "kill", name, r.pid)
	}
	signal("-STOP")
	resume = func() { signal("-CONT") }
	d.t.Cleanup(resume)
	return resume
}

// checkWrongKeyInStandby gives a standby's region a key that can read, but not write.
func (d *postgresDeployment) checkWrongKeyInStandby() {
	d.t.Helper()
	started := func() []string {
		return lists.Map(d.clusters(), func(cluster string) string { return d.query(cluster, "select pg_postmaster_start_time()") })
	}
	before := started()
	d.mustKubectl("us1", "-n", d.settings.Name, "patch", "secret", "archive", "--patch", `{"stringData": {"s3-key": "reader"}}`)
	r := d.expectExit(1, "apply", "--auto-approve")
	d.t.Log(r.Stderr)
	assert.Assert(d.t, cmp.Contains(r.Stderr, "[unusable-repository]"))
	assert.DeepEqual(d.t, started(), before)
	assert.Equal(d.t, d.query("eu1", "show archive_command"), "true")
	d.mustKubectl("us1", "-n", d.settings.Name, "delete", "secret", "archive")
}

// checkImageThatCannotArchive uses a pgBackRest that only prints its version, and so passes the image check.
func (d *postgresDeployment) checkImageThatCannotArchive() {
	d.t.Helper()
	rootfs, before, tag := filepath.Join(d.t.TempDir(), "root"), d.podUIDs(), d.settings.Tag
	assert.NilError(d.t, exec.CommandContext(d.t.Context(), "cp", "--archive", d.rootfs, rootfs).Run())
	assert.NilError(d.t, os.WriteFile(filepath.Join(rootfs, "usr/bin/pgbackrest"), []byte("#!/bin/sh\n[ $1 = version ]\n"), 0o755))
	d.loadImage("17.97", rootfs)
	d.writeTopology(func(s *topologySettings) { s.Tag = "17.97" })
	for range 2 {
		assert.Assert(d.t, cmp.Contains(d.expectExit(1, "apply", "--auto-approve").Stderr, "[unusable-repository]"))
	}
	skipped := d.expectExit(0, "rollback", "--auto-approve", "--skip-preflight", "--output", "json")
	assert.Assert(d.t, cmp.Contains(skipped.Stdout, `"repository-unchecked"`))
	d.writeTopology(func(s *topologySettings) { s.Tag = tag })
	d.mustApply()
	assert.DeepEqual(d.t, d.podUIDs(), before)
}

// Archiving is enabled on a running database. The repository then hangs during a failover, and later loses a segment.
func TestPostgresBackups(t *testing.T) {
	d := newPostgresDeployment(t, "archived")
	d.install()
	store, c := d.startRepository(), d.startClient("application")
	d.useRepository(store, "uploader")
	d.checkWrongKeyInStandby()
	d.useRepository(store, "uploader")
	c.beginPhase("archiving is enabled")
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectEmptyPlan()
	generation := d.waitUntilRecoverable().DatabaseID
	d.checkImageThatCannotArchive()
	d.checkBackupOutlivesConnection()
	d.checkRequiredBackup()

	c.beginPhase("the repository hangs")
	waitForAlerts, resume := d.startAlerting("Archiv"), d.suspendRepository(store)
	for range 2 {
		c.waitForWrites(20)
		d.query("eu1", "select pg_switch_wal()")
	}
	waitForAlerts("ArchivingFails")
	d.query("eu1", "select pg_switch_wal()")
	c.waitForWrites(20)
	d.stopClusters("eu1")
	c.waitForWrites(50)

	c.beginPhase("the repository responds again")
	resume()
	missing := d.archiveNow()
	assert.Equal(t, len(d.waitUntilRecoverable().Archive.Ranges), 1)
	store.deleteSegment(generation, missing)
	d.archiveNow()
	waitForAlerts("ArchiveGap")
	inGap := d.query(d.primaryCluster(), "select now()")
	assert.Assert(t, cmp.Contains(d.expectExit(1, "backup", "verify", "--time", inGap).Stderr, "[unrecoverable-time]"))
	assert.Equal(t, d.archiveResult("backup", "create").Generation, generation)
	waitForAlerts()
	assert.Equal(t, len(d.waitUntilRecoverable().Archive.Ranges), 2)
	d.startClusters("eu1")
	d.waitUntilHealthy()
	expectNoLostCommit(c)
}

// checkBackupOutlivesConnection cuts the command off from the primary's API server until the backup has finished.
func (d *postgresDeployment) checkBackupOutlivesConnection() {
	d.mustRunInPod("eu1", "head -c 200M /dev/urandom | split -b 5M - /data/pgdata/ballast")
	remote, before := d.workspace, d.waitUntilRecoverable()
	remote.clientHost = "laptop"
	run := subprocess.Start(d.t, remote.quorateCommand("backup", "create"))
	run.WaitForOutput(d.t, "", "% of the ")
	d.sandbox.mustRunSandboxCLI(d.t, "partition", "laptop", "eu1")
	d.waitForStatus("the backup has finished", func(s postgresStatus) bool { return s.Archive.LastBackup.After(before.Archive.LastBackup) })
	assert.Assert(d.t, !run.HasExited(), run.Output())
	d.sandbox.mustRunSandboxCLI(d.t, "heal")
	assert.Equal(d.t, run.Wait(), 0, run.Output())
	d.t.Log(run.Output())
	d.mustRunInPod("eu1", "rm /data/pgdata/ballast*")
}

func (d *postgresDeployment) checkRequiredBackup() {
	defer d.writeTopology(func(*topologySettings) {})
	d.editFile("topology.yaml", "cpu: 300m", "cpu: 310m")
	d.editFile("topology.yaml", "rollout: {", "rollout: {requireBackup: 1h, ")
	d.expectExit(0, "apply", "--dry-run")
	d.editFile("topology.yaml", "requireBackup: 1h", "requireBackup: 1m")
	d.waitForStatus("the backup is too old", func(s postgresStatus) bool { return time.Since(s.Archive.LastBackup) > time.Minute })
	assert.DeepEqual(d.t, d.refusalCodes("apply", "--auto-approve"), []string{"no-backup"})
}

// A table is dropped after a failover. It is restored beside the original, and its rows are copied back.
func TestPostgresRestore(t *testing.T) {
	d, declareRole := newPostgresDeployment(t, "original"), func(s *topologySettings) { s.ExtraSpec = "roles: [{name: shop}]" }
	d.writeTopology(declareRole)
	store := d.startRepository()
	d.useRepository(store, "uploader")
	d.install()
	source := d.waitUntilRecoverable().DatabaseID
	d.sql("insert into commits select generate_series(2, 500); create schema cron; create table cron.job as select true as active; " +
		"create subscription feed connection 'host=/nowhere' publication p with (connect = false); alter subscription feed enable")
	d.mustRunAndLog("switchover", "us-east", "--auto-approve")
	d.sql("insert into commits select generate_series(501, 803)")
	target := d.query("us1", "select now()")
	d.sql("insert into commits values (804)")
	d.sql("drop table commits; create table later as select 1")
	d.archiveNow()
	afterLastCommit := d.query("us1", "select now()")
	assert.DeepEqual(t, d.refusalCodes("backup", "restore", "--auto-approve"), []string{"has-data"})

	d.useRepository(store, "reader")
	d.restrictNamespaces("backup-verify")
	verified := d.withRoles("backup-verify").archiveResult("backup", "verify", "--time", target)
	assert.Assert(t, verified.Generation == source && len(verified.Disabled) == 2, "%+v", verified)
	d.useRepository(store, "uploader")

	c := newPostgresDeployment(t, "copy")
	c.writeTopology(declareRole)
	c.useRepository(store, "reader")
	restore := []string{"backup", "restore", "--auto-approve", "--time"}
	c.expectExit(exitInvalidInput, append(restore, "2020-01-01 00:00:00")...)
	for at, code := range map[string]string{"2020-01-01T00:00:00Z": "[unrecoverable-time]", afterLastCommit: "[target-not-reached]"} {
		assert.Assert(t, cmp.Contains(c.expectExit(1, append(restore, at)...).Stderr, code))
	}
	assert.Assert(t, c.run("apply", "--auto-approve").Code != 0)
	c.killAtStep("Restore the state", append(restore, target)...)
	t.Log(c.expectExit(1, append(restore, target)...).Stderr) // only the new generation's backup needs to write
	assert.Equal(t, c.query("us1", "select count(*), max(n), (select bool_or(subenabled) from pg_subscription), "+
		"(select bool_or(active) from cron.job) from commits"), "803|803|f|f")

	c.useRepository(store, "uploader")
	assert.NilError(t, os.Symlink(c.topologyPath(), filepath.Join(d.dir, "restored.yaml")))
	c.restrictNamespaces("apply")
	c.waitForSecret("uploader")
	d.withRoles("apply").runGuideCommand(backupGuide, "quorate backup restore", "2026-03-02T04:00:00Z", "'"+target+"' --auto-approve")
	c.expectEmptyPlan()
	uri := c.mustKubectl("ap1", "get", "secret", "copy-role-shop", "-o", "go-template={{.data.uri | base64decode}}")
	c.mustRunInPod("ap1", "psql -c 'select 1' '"+strings.Replace(uri, "/etc/database/", "/etc/quorate/certificates/", 1)+"'")
	own := c.waitUntilRecoverable().DatabaseID
	assert.Assert(t, own != source && store.files(own) != "")

	d.runGuideCommand(backupGuide, "kubectl --context use1 -n restored", "use1", "us1", "restored", "copy",
		"orders shop", "commits postgres")
	d.runGuideCommand(backupGuide, "quorate sql", "shop", "postgres")
	assert.Equal(t, d.query("us1", "select count(*), max(n), (table later) from commits"), "803|803|1")
	assert.Equal(t, d.waitUntilRecoverable().DatabaseID, source)
}

// waitForSecret waits until the kubelets have updated the mounted credentials.
func (d *postgresDeployment) waitForSecret(user string) {
	for _, cluster := range d.clusters() {
		eventually(d.t, cluster+" has the new Secret", func() string {
			return failureOf(d.inPod(cluster, "grep "+user+" /etc/quorate/archive/s3-key"))
		})
	}
}

// All clusters are replaced with new ones, twice. Only the topology, the repository's Secret and the saved CA remain. The latest backup is
// damaged the first time, and the archive has a gap the second time.
func TestPostgresTotalLoss(t *testing.T) {
	t.Cleanup(stopSharedSandbox) // the other tests need the images that the rebuilt clusters lack
	d := newPostgresDeployment(t, "risen")
	store := d.startRepository()
	d.useRepository(store, "uploader")
	d.install()
	source, clientDir := d.waitUntilRecoverable().DatabaseID, t.TempDir()
	d.expectExit(0, "certs", "client", "before", "--output-dir", clientDir)
	certificate, key := d.saveCAFile("tls.crt"), d.saveCAFile("tls.key")
	loseClusters := func(lastRow int) {
		d.sql(fmt.Sprintf("insert into commits select generate_series((select max(n) + 1 from commits), %d)", lastRow))
		d.archiveNow()
		for _, cluster := range clusterNames {
			d.sandbox.mustRunSandboxCLI(t, "rebuild", cluster)
		}
		d.sandbox.mustRunSandboxCLI(t, "load-image", "quorate.test/quorate:test", binaryPaths.quorate)
		d.loadImage("17", d.rootfs)
		d.useRepository(store, "uploader")
	}

	d.takeDamagedBackup()
	assert.Equal(t, d.reportOf(1, "backup", "verify").Restore.Problems[0].Code, "damaged-pages")
	loseClusters(300)
	files := store.files(source)
	d.mustRunAndLog("backup", "restore", "--ca-certificate", certificate, "--ca-key", key, "--auto-approve")
	assert.Equal(t, d.query("ap1", "select count(*), max(n) from commits"), "300|300")
	assert.Equal(t, d.query("ap1", "table damaged"), "1")
	restored := d.waitUntilRecoverable().DatabaseID
	// pg_basebackup verifies the checksum of every page.
	d.mustRunInPod(d.primaryCluster(), "pg_basebackup -h /tmp -t blackhole -X none -c fast -U replicator_"+restored[len(restored)-8:])
	d.expectExit(0, "certs", "client", "after", "--output-dir", clientDir) // refused if ca.crt differs

	d.sql("insert into commits select generate_series(301, 400)")
	d.archiveNow()
	d.sql("create table unrelated ()")
	missing := d.archiveNow()
	loseClusters(500)
	store.deleteSegment(restored, missing)
	assert.Equal(t, store.files(source), files)
	assert.Assert(t, cmp.Contains(d.expectExit(1, "backup", "restore", "--auto-approve").Stderr, "[ambiguous-generation]"))
	restore := []string{"backup", "restore", "--generation", restored, "--auto-approve"}
	d.killAtStep("Take a backup", restore...)
	r := d.expectExit(1, append(restore, "--output", "json")...)
	t.Log(r.Stderr)
	assert.Assert(t, strings.Contains(r.Stdout, `"code":"wal-missing"`) && strings.Contains(r.Stderr, missing), r.Stdout)
	assert.Equal(t, d.query("ap1", "select count(*), max(n) from commits"), "400|400")
	d.expectEmptyPlan()
}
