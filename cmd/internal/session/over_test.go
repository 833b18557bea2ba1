package session

import (
	"testing"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// aftermath is one cluster's record of the run "former".
type aftermath struct {
	silent, recorded bool
	holder           string
}

func (a aftermath) observed(t *testing.T, cluster string) planner.Observation {
	t.Helper()
	out := planner.Observation{
		Cluster: cluster, State: regions.ClusterState{Cluster: cluster, Lease: &regions.LeaseState{Holder: a.holder}},
	}
	if a.silent {
		out.Unreachable = "i/o timeout"
	}
	run := "another"
	if a.recorded {
		run = "former"
	}
	runs, err := regions.Runs("").With(regions.RunRecord{ID: run})
	if err != nil {
		t.Fatal(err)
	}
	out.State.Record = regions.Record{Exists: true, Runs: runs}
	return out
}

// A Lease left in an unreachable region is taken over immediately if a majority of regions show that its run held and released the lock.
// One region is not enough, nor are Leases without a recorded run, because a starting run acquires them one by one.
func TestLeaseOfARunThatIsOver(t *testing.T) {
	t.Parallel()
	topology := &regions.Topology{}
	for _, name := range []string{"one", "two", "three"} {
		topology.Spec.Regions = append(topology.Spec.Regions, regions.Region{Name: name, Clusters: []regions.Cluster{{Name: name}}})
	}
	left := aftermath{recorded: true, holder: "former"}
	given := aftermath{recorded: true}
	for name, c := range map[string]struct {
		two, three aftermath
		over       bool
	}{
		"ended":                   {given, given, true},
		"another run since":       {given, aftermath{recorded: true, holder: "another"}, true},
		"runs":                    {given, left, false},
		"begins":                  {aftermath{}, aftermath{}, false},
		"one cluster recorded it": {given, aftermath{}, false},
		"one cluster recorded it, one is unreachable": {given, aftermath{recorded: true, silent: true}, false},
	} {
		observed := []planner.Observation{left.observed(t, "one"), c.two.observed(t, "two"), c.three.observed(t, "three")}
		terms := leaseTerms{died: func(run string) bool { return over(topology, observed, run) }}
		tries := 0
		err := terms.outlast(t.Context(), "one", func(string) {}, func(ended string) error {
			if tries++; ended == "former" {
				return nil
			}
			return &kube.Held{Cluster: "one", Holder: "former", Expires: time.Unix(int64(tries), 0)} // renewed since the last attempt
		})
		if taken := err == nil; taken != c.over {
			t.Errorf("%s: the Lease was acquired immediately: %t (%v)", name, taken, err)
		}
	}
}
