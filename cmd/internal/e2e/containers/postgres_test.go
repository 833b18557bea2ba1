package containers

import (
	"testing"

	"gotest.tools/v3/assert"
)

// Real PostgreSQL runs under restricted Pod Security and least-privilege roles, while an independent client commits continuously.
func TestPostgresLifecycle(t *testing.T) {
	admin := newPostgresDeployment(t, "shop")
	admin.restrictNamespaces("apply", "volumes", "sql")
	d := &postgresDeployment{etcdDeployment: admin.withRoles("apply", "volumes"), rootfs: admin.rootfs}
	d.applyAndReadConnectionString()
	(&postgresDeployment{etcdDeployment: admin.withRoles("sql")}).createClientUser()
	admin.connectionString = d.connectionString
	c := admin.startClient("application")

	c.beginPhase("a parameter needs a restart")
	d.writeTopology(func(s *topologySettings) { s.Parameters = "max_connections: 120" })
	assert.DeepEqual(t, d.plannedRestarts(), []string{"us1", "ap1", "eu1"})
	d.mustRunAndLog("apply", "--auto-approve")
	admin.expectSetting("max_connections", "120")

	c.beginPhase("the primary's region is killed")
	assert.Equal(t, admin.primaryCluster(), "eu1")
	d.stopClusters("eu1")
	c.waitForWrites(50)

	c.beginPhase("the region rejoins")
	d.startClusters("eu1")
	admin.waitUntilHealthy()

	c.beginPhase("the primary is replaced")
	d.mustRunAndLog("replace", admin.primaryCluster()+"/shop-0", "--auto-approve")
	d.expectEmptyPlan()
	expectNoLostCommit(c)
}
