package load

import (
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

func mustReadFile(t testing.TB, path string) []byte {
	t.Helper()
	data, err := os.ReadFile(filepath.FromSlash(path))
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// mustParseFixture parses a valid topology from testdata/good.
func mustParseFixture(t testing.TB, name string) (*regions.Topology, regions.Problems) {
	t.Helper()
	topology, problems := Parse(mustReadFile(t, "../testdata/good/"+name), name)
	if errs := problems.Errors(); len(errs) > 0 {
		t.Fatalf("%s:\n%v", name, errs)
	}
	return topology, problems
}

func TestValidTopologies(t *testing.T) {
	tests := []struct {
		name      string
		want      regions.Survive
		remaining []string // codes of warnings and notes
	}{
		{"bank.yaml", regions.Survive{
			Failure: regions.FailureRegion, Voters: 5, WhileUpdating: regions.FailureZone,
			Model: regions.ModelRanges,
		}, nil},
		{"smallest.yaml", regions.Survive{
			Failure: regions.FailureZone, Voters: 3, WhileUpdating: regions.FailureNone,
			Model: regions.ModelRanges,
		}, []string{
			codeSurvivalGoalDefaulted,
			codeSurvivalGoalDefaulted,
		}},
		{
			"in-cluster.yaml",
			regions.Survive{Failure: regions.FailureNone, Voters: 3, WhileUpdating: regions.FailureNone, Model: regions.ModelRanges},
			[]string{codeSurvivalGoalDefaulted, codeOnlyTwoRegions},
		},
		{
			"generic.yaml",
			regions.Survive{Failure: regions.FailureNone, Voters: 0, WhileUpdating: regions.FailureNone, Model: regions.ModelNone},
			[]string{codeNoSurvivalGoal, codeOnlyTwoRegions},
		},
		{
			"pools.yaml",
			regions.Survive{Failure: regions.FailureZone, Voters: 7, WhileUpdating: regions.FailureNode, Model: regions.ModelQuorumGroup},
			[]string{codeSurvivalGoalDefaulted, codePoolsShareQuorum},
		},
		{"one-each.yaml", regions.Survive{
			Failure: regions.FailureRegion, Voters: 3, WhileUpdating: regions.FailureNone,
			Model: regions.ModelQuorumGroup,
		}, nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			topology, problems := mustParseFixture(t, tt.name)
			if got := topology.Spec.Survive; got != tt.want {
				t.Errorf("survival goals %+v, want %+v", got, tt.want)
			}
			var codes []string
			for _, p := range problems {
				codes = append(codes, p.Code)
			}
			if !slices.Equal(codes, tt.remaining) {
				t.Errorf("remaining problems %v, want %v:\n%v", codes, tt.remaining, problems)
			}
		})
	}
}

func TestTopologyDefaults(t *testing.T) {
	topology, _ := mustParseFixture(t, "smallest.yaml")
	s := topology.Spec
	c := s.Regions[0].Clusters[0]
	got := []string{s.Namespace, c.Context, c.Namespace, s.Network.Mode, s.Locality.Zone, s.Rollout.Order[0]}
	want := []string{"shop", "b1", "shop", "flat", "podLabel", "berlin"}
	if !slices.Equal(got, want) {
		t.Errorf("defaults %v, want %v", got, want)
	}
	durations := []time.Duration{
		s.DNS.TTLDuration(), s.Rollout.SoakDuration(), s.Rollout.Canary.SoakDuration(), s.Rollout.TimeoutDuration(),
		s.Rollout.GateIntervalDuration(),
	}
	if want := []time.Duration{10 * time.Second, 30 * time.Second, 30 * time.Second, 15 * time.Minute, 0}; !slices.Equal(durations, want) {
		t.Errorf("durations %v, want %v", durations, want)
	}
	if s.Rollout.MaxUnavailable != 1 || s.Rollout.Canary.Replicas != 1 {
		t.Errorf("rollout %+v, want one replica at a time and a canary of one", s.Rollout)
	}
	if t2, _ := mustParseFixture(t, "pools.yaml"); t2.Spec.Rollout.Canary.Replicas != 0 {
		t.Error("a canary of 0 that was written was replaced by the default")
	}
}

func TestDefaultsKeepExplicitValues(t *testing.T) {
	topology, _ := mustParseFixture(t, "bank.yaml")
	r := topology.Spec.Rollout
	if r.Canary.SoakDuration() != 5*time.Minute || r.GateIntervalDuration() != 22*time.Second {
		t.Errorf("rollout %+v", r)
	}
	west, ok := topology.ClusterByName("usw1")
	if !ok || west.Namespace != "bank-west" || west.Context != "gke_acme_us-west1_prod" {
		t.Errorf("cluster usw1 is %+v", west)
	}
	var order []string
	for _, c := range topology.OrderedClusters() {
		order = append(order, c.Name)
	}
	if !slices.Equal(order, []string{"usw1", "use1", "euw1"}) {
		t.Errorf("clusters in rollout order: %v", order)
	}
}

func TestUnsupportedValuesAreRejected(t *testing.T) {
	topology, problems := Parse(mustReadFile(t, "../testdata/bad/not-supported-yet.yaml"), "topology.yaml")
	if topology == nil {
		t.Fatal("no topology")
	}
	var got []string
	for _, p := range problems.Errors() {
		if p.Code == codeNotForProfile { // storage and resources, which spec.base defines
			continue
		}
		if p.Code != codeNotSupportedYet {
			t.Errorf("%v", p)
		}
		got = append(got, p.Path)
	}
	want := []string{"spec.tls.mode"}
	if !slices.Equal(got, want) {
		t.Errorf("refused %v, want %v", got, want)
	}
}
