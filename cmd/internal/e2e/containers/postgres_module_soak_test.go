//go:build soak

package containers

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"
)

// lastReleaseWithoutModule has no quorate_commit.c.
const lastReleaseWithoutModule = "ae066ec9"

// The release installs the database with the settings of its `init`. This version then operates it with the least role, under writes
// through the endpoint.
func TestPostgresModuleIsRolledOut(t *testing.T) {
	admin := newPostgresDeployment(t, "module")
	admin.loadImage("17.0", postgresRoot(t, "without-module"))
	admin.useEndpoints()
	admin.writeTopology(func(s *topologySettings) {
		s.Tag, s.Revision, s.FailoverTimeout, s.Parameters = "17.0", 2, "20s", "shared_preload_libraries: pg_stat_statements"
	})
	admin.restrictNamespaces("apply")
	assert.Assert(t, cmp.Contains(admin.expectExit(1, "apply", "--auto-approve").Stderr, "[unsupported-image]"))
	released := admin.asCommit(lastReleaseWithoutModule)
	released.install()
	admin.serviceConnectionString = released.serviceConnectionString
	d, c := &postgresDeployment{etcdDeployment: admin.withRoles("apply")}, admin.startEndpointClient("us1")
	expectModule := func(isLoaded bool) {
		t.Helper()
		d.waitForDiagnosis("the status shows whether the guarantee holds", func(s diagnosedStatus) bool {
			return s.exitCode == 0 && s.hasWarning("commit-module-missing") != isLoaded
		})
		d.expectEmptyPlan()
	}

	c.beginPhase("the new scripts")
	templates := admin.templates()
	admin.applyRestartingEachOnce(d, "restart-pod")
	assert.DeepEqual(t, admin.templates(), templates)
	expectModule(false)

	c.beginPhase("the new image")
	admin.writeTopology(func(s *topologySettings) { s.Tag = "17" })
	d.settings = admin.settings
	d.mustRunAndLog("apply", "--auto-approve")
	expectModule(true)
	admin.expectSetting("shared_preload_libraries", "pg_stat_statements,$libdir/quorate_commit")

	c.beginPhase("a standby's replay hangs")
	admin.checkStatusOfHungProcess(d, "replay-hung", "us1", "backend_type = 'startup'")
	d.waitUntilHealthy()

	c.beginPhase("a WAL sender hangs")
	primary := admin.primaryCluster()
	pid := admin.checkStatusOfHungProcess(d, "wal-sender-hung", primary, "backend_type = 'walsender'")
	admin.mustRunInPod(primary, "kill -KILL "+pid)
	d.waitUntilHealthy()

	c.beginPhase("the rollback to the old image")
	admin.writeTopology(func(s *topologySettings) { s.Tag = "17.0" })
	d.settings = admin.settings
	d.mustRunAndLog("apply", "--auto-approve")
	expectModule(false)
	expectNoLostCommit(c)
}

// checkStatusOfHungProcess stops a process that pg_stat_activity lists. The status must name its replica, and tolerate no further failure.
func (d *postgresDeployment) checkStatusOfHungProcess(operator *postgresDeployment, code, cluster, condition string) (pid string) {
	d.t.Helper()
	pid = d.query(cluster, "select min(pid) from pg_stat_activity where "+condition)
	d.mustRunInPod(cluster, "kill -STOP "+pid)
	status := operator.waitForDiagnosis("the status reports "+code, func(s diagnosedStatus) bool {
		return s.hasWarning(code) && s.Tolerance.QuorumMargin == 0 && s.exitCode != 0 && s.State != "well"
	})
	for _, f := range status.Warnings {
		assert.Assert(d.t, f.Code != code || strings.Contains(f.Summary(), cluster+"/"), f)
	}
	return pid
}
