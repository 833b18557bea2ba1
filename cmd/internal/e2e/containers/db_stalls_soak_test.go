//go:build soak

package containers

import (
	"encoding/json"
	"slices"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/diagnosis"
)

// stalledStatus is the result of `quorate status --check` with the default timeouts.
type stalledStatus struct {
	State    string
	Check    struct{ Result string }
	Cause    diagnosis.Finding `json:"not_writable_cause"`
	Warnings []diagnosis.Finding
	Clusters []struct {
		Name  string
		Pools []struct{ Members []struct{ Ready bool } }
	}
}

func (s stalledStatus) clustersNotServing() (names []string) {
	for _, c := range s.Clusters {
		if len(c.Pools) == 0 || !c.Pools[0].Members[0].Ready {
			names = append(names, c.Name)
		}
	}
	return names
}

// waitForStalledStatus fails if the check passes even once.
func (d *etcdDeployment) waitForStalledStatus(holds func(stalledStatus) bool) {
	d.t.Helper()
	eventually(d.t, "the status names the stalled replicas", func() string {
		r := d.expectExit(19, "status", "--check", "--output", "json")
		var s stalledStatus
		assert.NilError(d.t, json.Unmarshal([]byte(r.Stdout), &s))
		d.t.Logf("state %s; not serving: %v; cause: %s; warnings: %v", s.State, s.clustersNotServing(), s.Cause.Code, s.Warnings)
		if !holds(s) {
			return r.Stdout
		}
		return ""
	})
}

func TestEtcdFrozenVolumes(t *testing.T) {
	d := newEtcdDeployment(t, "frozen")
	d.writeTopology(func(s *topologySettings) { s.Class = sizedStorageClass })
	d.mustApply()
	// The leader has position 0.
	whileFrozen := func(positions []int, then func()) {
		eventually(t, "the database is healthy", func() string { return failureOf(d.run("status", "--check")) })
		leader := []string{d.leaderCluster()}
		ordered := slices.Concat(leader, lists.Difference(clusterNames, leader))
		frozen := lists.Map(positions, func(i int) string { return ordered[i] })
		t.Logf("freezing %v; the leader is in %v", frozen, leader)
		for _, cluster := range frozen {
			defer d.freezeVolume(cluster)()
		}
		d.waitForStalledStatus(func(s stalledStatus) bool {
			if len(frozen) == 1 {
				return s.State == "exposed" && slices.Equal(s.clustersNotServing(), frozen)
			}
			return s.State == "quorum-unknown" && s.Check.Result == "not-met" && len(s.clustersNotServing()) == len(clusterNames)
		})
		then()
	}
	for _, positions := range [][]int{{0}, {1}, {1, 2}, {0, 1, 2}} {
		whileFrozen(positions, func() { t.Log(d.run("status").Stdout) })
	}

	c, waitForSamples := d.startWorkload(), d.startMonitor()
	for position, name := range []string{"the leader is frozen", "a follower is frozen"} {
		c.waitForWrites(5)
		waitForSamples(`result="met".* 1`)
		c.beginPhase(name)
		whileFrozen([]int{position}, func() {
			c.waitForWrites(5)
			waitForSamples(`result="not-met".* 1`)
		})
	}
	expectNoLostCommit(c)
}
