//go:build soak

package containers

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/planner/database/leadership"
)

// preflight predicts the standby that commits wait for, and status confirms it. apply changes both settings without a restart.
func TestPostgresDistanceSettings(t *testing.T) {
	d := newPostgresDeployment(t, "distant")
	d.addDistances("1gbit")
	d.expectCommitLatencies(map[string]string{"eu1": "us1", "us1": "eu1", "ap1": "eu1"}, 20*time.Millisecond)
	d.install()
	c, processes := d.startClient("application"), d.processes()
	d.waitForSettings("20", "us1")

	c.beginPhase("both standbys")
	d.writeTopology(func(s *topologySettings) { s.FailoverTimeout, s.SynchronousStandbys = "30s", 2 })
	d.expectCommitLatencies(map[string]string{"eu1": "ap1", "us1": "ap1", "ap1": "us1"}, 80*time.Millisecond)
	d.mustRunAndLog("apply", "--auto-approve")
	d.waitForSettings("30", "us1", "ap1")
	d.expectEmptyPlan()

	c.beginPhase("the defaults again")
	d.writeTopology(func(s *topologySettings) { s.FailoverTimeout, s.SynchronousStandbys = "", 0 })
	d.mustRunAndLog("apply", "--auto-approve")
	d.waitForSettings("20", "us1")
	d.expectEmptyPlan()
	assert.DeepEqual(t, d.processes(), processes)
	expectNoLostCommit(c)
}

// expectCommitLatencies checks preflight's estimates. want maps the leader's cluster to the cluster that its commits wait for.
func (d *postgresDeployment) expectCommitLatencies(want map[string]string, atLeast time.Duration) {
	d.t.Helper()
	var report struct {
		Latencies []leadership.CommitLatency `json:"commit_latency"`
	}
	out := d.expectExit(0, "preflight", withProbePods, "--output", "json").Stdout
	assert.NilError(d.t, json.Unmarshal([]byte(out), &report))
	d.t.Log(report.Latencies)
	assert.Equal(d.t, len(report.Latencies), len(want), out)
	for leader, standby := range want {
		found := lists.Filter(report.Latencies, func(l leadership.CommitLatency) bool { return l.Region == d.regionOf(leader) })[0]
		assert.Check(d.t, found.WaitsFor == standby && found.Duration() >= atLeast, "%+v", found)
	}
}

// waitForSettings checks Patroni's ttl, and waits until status shows that exactly these clusters acknowledge commits.
func (d *postgresDeployment) waitForSettings(ttl string, clusters ...string) {
	d.t.Helper()
	assert.Equal(d.t, d.mustRunInPod("eu1", "patronictl show-config | sed -n 's/^ttl: //p'"), ttl)
	d.waitForDiagnosis("commits wait for "+strings.Join(clusters, " and "), func(s diagnosedStatus) bool {
		synchronous := lists.Filter(s.Followers, func(f diagnosis.Follower) bool { return f.Acknowledges && f.DelaySeconds != nil })
		found := lists.Map(synchronous, func(f diagnosis.Follower) string { return f.Replica.Cluster })
		return s.exitCode == 0 && len(found) == len(clusters) && len(lists.Difference(clusters, found)) == 0
	})
}
