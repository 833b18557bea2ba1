package session

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// clusterLockFixture is one cluster's record of the run "former".
type clusterLockFixture struct {
	unreachable, recorded bool
	holder                string
}

func (a clusterLockFixture) toObservation(t *testing.T, cluster string) planner.Observation {
	t.Helper()
	out := planner.Observation{
		Cluster: cluster, State: regions.ClusterState{Cluster: cluster, Lease: &regions.LeaseState{Holder: a.holder}},
	}
	if a.unreachable {
		out.Unreachable = "i/o timeout"
	}
	run := "another"
	if a.recorded {
		run = "former"
	}
	runs, err := regions.RunHistory("").WithRun(regions.RunRecord{ID: run})
	if err != nil {
		t.Fatal(err)
	}
	out.State.Stored = regions.StateConfigMap{Exists: true, Runs: runs}
	return out
}

// A Lease left in an unreachable region is taken over immediately if a majority of regions show that its run held and released the lock.
// One region is not enough, nor are Leases without a recorded run, because a starting run acquires them one by one.
func TestStaleLeaseOfFinishedRunIsTakenOver(t *testing.T) {
	t.Parallel()
	topology := &regions.Topology{}
	for _, name := range []string{"one", "two", "three"} {
		topology.Spec.Regions = append(topology.Spec.Regions, regions.Region{Name: name, Clusters: []regions.Cluster{{Name: name}}})
	}
	stale := clusterLockFixture{recorded: true, holder: "former"}
	released := clusterLockFixture{recorded: true}
	for name, c := range map[string]struct {
		two, three clusterLockFixture
		finished   bool
	}{
		"ended":                   {released, released, true},
		"another run since":       {released, clusterLockFixture{recorded: true, holder: "another"}, true},
		"runs":                    {released, stale, false},
		"begins":                  {clusterLockFixture{}, clusterLockFixture{}, false},
		"one cluster recorded it": {released, clusterLockFixture{}, false},
		"one cluster recorded it, one is unreachable": {released, clusterLockFixture{recorded: true, unreachable: true}, false},
	} {
		observed := []planner.Observation{stale.toObservation(t, "one"), c.two.toObservation(t, "two"), c.three.toObservation(t, "three")}
		options := leaseOptions{hasFinished: func(run string) bool { return isFinishedInMajority(topology, observed, run) }}
		synctest.Test(t, func(t *testing.T) {
			tries := 0
			err := options.retryUntilLeaseFree(t.Context(), "one", func(string) {}, func(finishedRun string) error {
				if tries++; finishedRun == "former" {
					return nil
				}
				// renewed since the last attempt
				return &kube.LeaseHeldError{Cluster: "one", Holder: "former", Expires: time.Unix(int64(tries), 0)}
			})
			if taken := err == nil; taken != c.finished {
				t.Errorf("%s: the Lease was acquired immediately: %t (%v)", name, taken, err)
			}
		})
	}
}

// A run outwaits drains that renew and pass on the lock. Only another run makes it fail with the error that means exit code 11.
func TestRunWaitsForDrains(t *testing.T) {
	t.Parallel()
	options := leaseOptions{hasFinished: func(string) bool { return false }}
	for holder, want := range map[string][2]bool{"drain:1": {true, false}, "drain:stuck": {false, false}, "run": {false, true}} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			err := options.retryUntilLeaseFree(t.Context(), "one", func(string) {}, func(string) error {
				if holder != "drain:stuck" && time.Since(began) > 3*time.Minute {
					return nil
				}
				return &kube.LeaseHeldError{Cluster: "one", Holder: holder, Expires: time.Now()}
			})
			if got := [2]bool{err == nil, errors.As(err, new(*kube.LeaseHeldError))}; got != want {
				t.Errorf("%s: %v", holder, err)
			}
		})
	}
}
