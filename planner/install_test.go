package planner_test

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/planner"
)

// The note appears once per pool if OrderedReady could block an installation, and never after the installation.
func TestOrderedReadyPolicyIsNoted(t *testing.T) {
	tests := map[string]struct {
		profile, layout string
		want            []string // the pools noted
	}{
		"several clusters":                  {"generic", "us: use1=db:2,proxy:1; eu: euw1=db:1,proxy:1", []string{"db"}},
		"twice":                             {"generic", "us: use1=db:2; eu: euw1=db:3", []string{"db"}},
		"one cluster":                       {"generic", "us: use1=db:3; eu: euw1=db:0", nil},
		"one replica in each":               {"generic", "us: use1=db:1; eu: euw1=db:1", nil},
		"a profile with the correct policy": {"cockroachdb", nineReplicaLayout, nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			topology := mustParseTopology(t, test.profile, test.layout)
			for _, c := range []struct {
				plan *planner.Plan
				want []string
			}{{newFakeDeployment(t, topology, "A").buildPlan(), test.want}, {installedDeployment(t,
				topology).withEdit(setImage("B")).buildPlan(), nil}} {
				var got []string
				for _, n := range c.plan.Notes {
					if strings.Contains(n, "podManagementPolicy: Parallel") {
						got = append(got, strings.Fields(n)[1])
					}
				}
				if !slices.Equal(got, c.want) {
					t.Errorf("noted for %v, want %v: %q", got, c.want, c.plan.Notes)
				}
			}
		})
	}
}

// Steps name the pool if a cluster has several, and skip pools without replicas.
func TestStartStepsNameThePool(t *testing.T) {
	p := newFakeDeployment(t, mustParseTopology(t, "generic", "us: use1=db:2,proxy:1; eu: euw1=db:1,proxy:0"), "A").buildPlan()
	var got []string
	for _, s := range p.Steps {
		if s.Kind == planner.KindScale {
			got = append(got, s.Summary)
		}
	}
	if want := []string{
		"Start 2 replicas of db in use1", "Start 1 replica of proxy in use1", "Start 1 replica of db in euw1",
	}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
