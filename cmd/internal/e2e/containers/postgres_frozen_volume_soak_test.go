//go:build soak

package containers

import (
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner/database/diagnosis"
)

// The primary's file system is frozen while applications write through the endpoints. quorate has least-privilege roles.
func TestPostgresFrozenVolume(t *testing.T) {
	admin := newPostgresDeployment(t, "stalled")
	admin.useRevision2()
	admin.useEndpoints()
	admin.restrictNamespaces("apply", "monitor", "monitor-exec")
	admin.install()
	d := &postgresDeployment{etcdDeployment: admin.withRoles("apply")}
	waitForSamples := admin.withRoles("monitor", "monitor-exec").startMonitor()
	waitForAlerts := admin.withRoles("monitor", "monitor-exec").startAlerting("NotWritable")
	const nextTransaction = "select pg_snapshot_xmax(pg_current_snapshot())"
	admin.query("eu1", "analyze") // otherwise, autovacuum may commit
	idle := admin.query("eu1", nextTransaction)
	d.waitUntilHealthy()
	waitForSamples(`quorate_database_writable.* 1`)
	assert.Equal(t, admin.query("eu1", nextTransaction), idle, "a probe has committed")

	clients := []*workloadClient{admin.startEndpointClient("eu1"), admin.startEndpointClient("us1")}
	beginPhase := func(name string) {
		for _, c := range clients {
			c.waitForWrites(5)
			c.beginPhase(name)
		}
	}
	whileFrozen := func(phase string, then func(primary, synchronous, other string)) {
		d.waitUntilHealthy()
		primary := admin.primaryCluster()
		standby := func(state string) string {
			return strings.TrimPrefix(admin.query(primary, "select application_name from pg_stat_replication where sync_state = '"+
				state+"'"), d.firstPodName()+".")
		}
		const identifyData = "stat --format='%i %w' /data/pgdata/base" // a clone creates it again
		data, synchronous, other := admin.mustRunInPod(primary, identifyData), standby("sync"), standby("async")
		beginPhase(phase)
		thaw := admin.freezeVolume(primary)
		time.Sleep(5 * time.Second) // a shorter stall is only a slow flush
		d.waitForStalledStatus(func(s stalledStatus) bool {
			return slices.ContainsFunc(append(s.Warnings, s.Cause), func(f diagnosis.Finding) bool {
				return f.Code == "volume-stalled" && f.Replica.Cluster == primary
			})
		})
		waitForSamples(`quorate_replica_warning.*cluster="`+primary+`".*code="volume-stalled".* 1`, `result="met".* 0`)
		then(primary, synchronous, other)
		beginPhase("the volume is thawed")
		t.Log(d.expectExit(19, "status", "--check").Stdout)
		assert.Equal(t, admin.query(synchronous, "select pg_is_in_recovery()"), "f")
		thaw()
		d.waitUntilHealthy()
		waitForSamples(`result="met".* 1`)
		assert.Equal(t, admin.mustRunInPod(primary, identifyData), data)
	}

	const failover = "the primary's file system is frozen"
	for range benchmarkRounds(t) {
		whileFrozen(failover, func(_, _, _ string) {})
	}

	d.writeTopology(func(s *topologySettings) { s.FailoverTimeout = "300s" })
	d.mustRunAndLog("apply", "--auto-approve")
	whileFrozen("quorate switchover", func(primary, synchronous, other string) {
		waitForSamples(`quorate_database_writable.* 0`, `quorate_not_writable_info.*cluster="`+primary+`".*code="volume-stalled".* 1`)
		waitForAlerts("NotWritable")
		t.Log(d.expectExit(19, "status").Stdout)
		d.expectExit(exitRefused, "switchover", d.regionOf(other), "--auto-approve")
		d.mustRunAndLog("switchover", d.regionOf(synchronous), "--auto-approve")
		assert.Equal(t, admin.mustKubectl(primary, "-n", d.settings.Name, "get", "pod", d.firstPodName(), "-o",
			`jsonpath={.status.conditions[?(@.type=="Ready")].status}`), "False")
	})
	expectNoLostCommit(clients...)
	reportFigures(t, gapTableHeader+formatGaps("libpq, endpoint in eu1", clients[0].readResults(), failover)+
		formatGaps("libpq, endpoint in us1", clients[1].readResults(), failover))
}
