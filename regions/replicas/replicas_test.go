package replicas

import (
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
)

func TestProcessAndCrashes(t *testing.T) {
	t.Parallel()
	const running, backOff = "Running", "CrashLoopBackOff"
	now := time.Date(2027, 1, 1, 0, 0, 0, 0, time.UTC)
	unlabelled := &regions.OrphanedPod{Lacks: []string{"app"}}
	for name, c := range map[string]struct {
		pod                 regions.PodState
		process             Process
		crashing, cannotRun bool
	}{
		"up":                {regions.PodState{Phase: running, Ready: true}, Up, false, false},
		"orphan":            {regions.PodState{Phase: running, Ready: true, Orphaned: unlabelled}, Unreachable, false, false},
		"starting":          {regions.PodState{Phase: "Pending"}, Pending, false, false},
		"image":             {regions.PodState{Phase: "Pending", Waiting: "ErrImagePull"}, Blocked, false, true},
		"after a crash":     {regions.PodState{Phase: running, Waiting: backOff}, Blocked, true, true},
		"between crashes":   {regions.PodState{Phase: running, Restarts: 2, CrashExpectedBy: now.Add(time.Second)}, Unready, true, true},
		"outlived its last": {regions.PodState{Phase: running, Restarts: 2, CrashExpectedBy: now}, Unready, false, false},
		"earlier restarts":  {regions.PodState{Phase: running, Restarts: 9}, Unready, false, false},
		"sidecar":           {regions.PodState{Waiting: backOff, Container: regions.ContainerRunning}, SidecarFailing, false, false},
		"deleted":           {regions.PodState{Phase: running, Waiting: backOff, Terminating: true}, Terminating, false, false},
	} {
		r := Of(regions.ClusterState{Pods: []regions.PodState{c.pod}}, c.pod.ID)
		assert.Check(t, r.Process == c.process && r.IsCrashing(now) == c.crashing && r.CannotRun(now) == c.cannotRun, name)
	}
	absent := Of(regions.ClusterState{}, regions.ReplicaID{})
	assert.Check(t, absent.Process == Absent && !absent.IsLive() && !absent.CannotRun(now) && !absent.RunsDatabase() && !absent.IsStuck())
}

func TestRolesAndUpdates(t *testing.T) {
	t.Parallel()
	pod := func(pool string, ordinal int, revision string) regions.PodState {
		return regions.PodState{ID: regions.ReplicaID{Pool: pool, Ordinal: ordinal}, Revision: revision}
	}
	state := regions.ClusterState{
		ReadPool: "db-read",
		StatefulSets: []regions.StatefulSetState{
			{Name: "db", Replicas: 3, Partition: 1, UpdateRevision: "b"},
			{Name: "db-read", Replicas: 1, OnDelete: true, UpdateRevision: "b"},
		},
		Pods: []regions.PodState{pod("db", 0, "a"), pod("db", 1, "a"), pod("db", 2, "b"), pod("db", 3, "a"), pod("db-read", 0, "a")},
	}
	var updates []Update
	for _, r := range WithReadReplicas(state) {
		updates = append(updates, r.Update)
	}
	assert.DeepEqual(t, updates, []Update{Outdated, Imminent, Current, Outdated, Outdated})
	assert.Equal(t, len(Members(state)), 4)
	assert.Equal(t, Of(state, state.Pods[4].ID).Role, ReadReplica)
}
