//go:build soak

package containers

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"
)

// The installation is killed before, during and after the bootstrap. The images then change under load.
func TestPostgresUpgrades(t *testing.T) {
	d := newPostgresDeployment(t, "upgraded")
	d.loadImage("17.6", postgresRoot(t, "17.6"))
	d.writeTopology(func(s *topologySettings) { s.Tag = "17.6" })
	for _, step := range []string{"Start 1 replica", "Initialise the database", "Wait for all replicas to become ready"} {
		d.killAtStep(step, "apply", "--auto-approve")
	}
	d.install()
	c := d.startClient("application")

	d.checkUnsupportedImagesRestartNothing()

	c.beginPhase("minor upgrade")
	d.writeTopology(func(s *topologySettings) { s.Tag = "17" })
	d.mustRunAndLog("apply", "--auto-approve")
	assert.Assert(t, d.query("us1", "show server_version_num") > "170006")

	c.beginPhase("rollback")
	d.mustRunAndLog("rollback", "--auto-approve")
	d.expectSetting("server_version_num", "170006")

	c.beginPhase("sidecar upgrade")
	d.writeTopology(func(s *topologySettings) { s.Tag, s.Version = "17.6", "v3.7.3" })
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectEmptyPlan()
	d.writeTopology(func(s *topologySettings) { s.Version = "v3.6.16" })
	assert.DeepEqual(t, d.refusalCodes("apply", "--auto-approve"), []string{"sidecar-downgrade"})
	expectNoLostCommit(c)
}

// The tags hide the difference, so that only the images themselves can show it.
func (d *postgresDeployment) checkUnsupportedImagesRestartNothing() {
	d.t.Helper()
	withoutPatroni := filepath.Join(filepath.Dir(d.rootfs), d.sandbox.name+"-without-patroni") // hard links need the same file system
	d.t.Cleanup(func() { assert.NilError(d.t, os.RemoveAll(withoutPatroni)) })
	assert.NilError(d.t, exec.CommandContext(d.t.Context(), "cp", "-al", d.rootfs, withoutPatroni).Run())
	assert.NilError(d.t, os.Remove(filepath.Join(withoutPatroni, "usr/bin/patroni")))
	before, tag := d.podUIDs(), d.settings.Tag
	for other, rootfs := range map[string]string{"17.98": postgresRoot(d.t, "18.6"), "17.99": withoutPatroni} {
		d.loadImage(other, rootfs)
		d.writeTopology(func(s *topologySettings) { s.Tag = other })
		assert.Assert(d.t, cmp.Contains(d.expectExit(1, "apply", "--auto-approve").Stderr, "[unsupported-image]"))
	}
	d.writeTopology(func(s *topologySettings) { s.Tag = tag })
	d.mustApply()
	assert.DeepEqual(d.t, d.podUIDs(), before)
}

func TestPostgresConfiguration(t *testing.T) {
	d := newPostgresDeployment(t, "configured")
	d.install()
	c, pods := d.startClient("application"), d.podUIDs()
	set := func(parameters string) { d.writeTopology(func(s *topologySettings) { s.Parameters = parameters }) }

	for _, invalid := range []string{
		"work_mem: lots", "no_such_parameter: 1", "shared_preload_libraries: missing", "shared_buffers: 2GB", "min_wal_size: 16MB",
	} {
		set(invalid)
		assert.DeepEqual(t, d.refusalCodes("apply", "--auto-approve"), []string{"invalid-configuration"})
	}

	d.writeTopology(func(s *topologySettings) { s.Parameters, s.MemoryLimit = "shared_buffers: 400MB", "300Mi" })
	assert.DeepEqual(t, d.refusalCodes("apply", "--auto-approve"), []string{"invalid-configuration"})

	c.beginPhase("reload")
	d.writeTopology(func(s *topologySettings) { s.Parameters, s.MemoryLimit = "work_mem: 8MB", "" })
	assert.Equal(t, len(d.plannedRestarts()), 0)
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectSetting("work_mem", "8MB")

	c.beginPhase("one limit is raised, and another lowered")
	set("max_connections: 60, max_worker_processes: 12")
	assert.DeepEqual(t, d.plannedRestarts(), []string{"us1", "ap1", "eu1", "us1", "ap1"})
	d.killAtStep("Restart the database server in eu1", "apply", "--auto-approve")
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectSetting("max_connections", "60")
	d.expectSetting("max_worker_processes", "12")
	d.expectSetting("work_mem", "4MB")
	assert.DeepEqual(t, d.podUIDs(), pods)

	// The check expects the server to create this directory, but a dangling link is in its way.
	c.beginPhase("a parameter stops every server")
	for _, cluster := range d.clusters() {
		d.mustRunInPod(cluster, "ln -s /nowhere /tmp/logs")
	}
	d.writeTopology(func(s *topologySettings) {
		s.Parameters, s.Timeout = s.Parameters+", logging_collector: on, log_directory: /tmp/logs", "30s"
	})
	assert.Assert(t, d.run("apply", "--auto-approve").Code != 0)
	c.waitForWrites(5)
	for _, cluster := range []string{"ap1", "eu1"} {
		d.mustRunInPod(cluster, killServer)
	}
	assert.Assert(t, !slices.ContainsFunc(d.clusters(), func(cluster string) bool { return d.query(cluster, "select 1") != "" }))
	d.mustRunAndLog("rollback", "--auto-approve")
	d.expectSetting("logging_collector", "off")
	d.waitUntilHealthy()
	expectNoLostCommit(c)
}

// newMovingDeployment installs a database with endpoints. expectData checks that every replica of the current topology has its rows.
func newMovingDeployment(t *testing.T, name string) (d *postgresDeployment, expectData func()) {
	d = newPostgresDeployment(t, name)
	d.useEndpoints()
	d.install()
	d.mustRunInPod("eu1", `psql -U postgres -c "insert into commits select generate_series(2, 1000)"`)
	return d, func() {
		t.Helper()
		for _, cluster := range d.clusters() {
			assert.Equal(t, d.query(cluster, "select count(*) from commits where n <= 1000"), "1000", cluster)
		}
		d.waitUntilHealthy()
	}
}

func (d *postgresDeployment) replaceCluster(index int, with func(*topologySettings) clusterSettings) {
	d.writeTopology(func(s *topologySettings) {
		s.Clusters = slices.Clone(s.Clusters)
		s.Clusters[index] = with(s)
		s.LeaderRegion = s.Clusters[0].Region
	})
	d.loadImage("17", d.rootfs)
}

// A region is moved, and a replica moves to another cluster of its region.
func TestPostgresRegionChanges(t *testing.T) {
	d, expectData := newMovingDeployment(t, "moving")
	first, c := d.settings.Clusters[0], d.startEndpointClient("ap1")
	c.beginPhase("a region is added")
	d.writeTopology(func(s *topologySettings) { s.Clusters = append(s.Clusters, d.startSpareCluster(s, 0)) })
	d.loadImage("17", d.rootfs)
	d.applyAndReadConnectionString()
	c.beginPhase("the primary's region is removed")
	d.writeTopology(func(s *topologySettings) {
		s.Clusters, s.LeaderRegion = append(s.Clusters[3:], s.Clusters[1:3]...), "us-west"
	})
	d.applyAndReadConnectionString("--allow-removal", "eu1")
	assert.Equal(t, d.primaryCluster(), "us2")
	expectData()

	d.replaceCluster(1, func(s *topologySettings) clusterSettings { first.Region, s.Survives = "us-east", "none"; return first })
	d.applyAndReadConnectionString("--allow-removal", "us1")
	expectData()
	expectNoLostCommit(c)
	c.expectNoErrorIn("a region is added")
}

func TestPostgresLostRegionIsReplaced(t *testing.T) {
	d, expectData := newMovingDeployment(t, "replaced")
	d.stopClusters("ap1")
	d.replaceCluster(2, func(s *topologySettings) clusterSettings { return d.startSpareCluster(s, 1) })
	d.applyAndReadConnectionString("--exclude-region", "ap-south", "--allow-removal", "ap1")
	d.startClusters("ap1")
	eventually(t, "the kubelet in ap1 reports that the removed replica is not ready", func() string {
		return failureOf(d.sandbox.kubectl(t, "ap1", "-n", d.settings.Name, "wait", "--for=condition=Ready=false", "pod/replaced-0"))
	})
	d.mustRunAndLog("apply", "--clean-up", "ap1", "--auto-approve")
	d.expectCleanedUp("ap1", 2)
	expectData()
	expectNoLostCommit(d.startEndpointClient("ap2"))
}

func TestPostgresCertificateRotation(t *testing.T) {
	d := newPostgresDeployment(t, "rotated")
	d.useEndpoints()
	d.install()
	c, pods := d.startEndpointClient("us1"), d.podUIDs()
	c.beginPhase("certificates")
	d.mustRunAndLog("certs", "rotate", "--auto-approve")
	assert.DeepEqual(t, d.podUIDs(), pods)
	c.beginPhase("the next CA is trusted")
	d.mustRunAndLog("certs", "rotate", "--ca", "--auto-approve")
	expectNoLostCommit(c)
	c.expectNoErrorIn("certificates")

	c = d.startEndpointClient("ap1")
	c.beginPhase("the next CA takes over")
	d.mustRunAndLog("certs", "rotate", "--finish", "--auto-approve")
	d.expectEmptyPlan()
	d.expectExit(0, "certs", "check")
	expectNoLostCommit(c)
}

func TestPostgresProfileTest(t *testing.T) {
	newPostgresDeployment(t, "tested").runProfileTest(0)
}
