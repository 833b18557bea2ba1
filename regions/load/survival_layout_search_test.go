package load

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/golden"
	"pgregory.net/rapid"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/regions"
)

// testLayout is a small topology that the tests render and edit independently of the code under test.
type testLayout struct {
	model                  regions.Model
	clusters               [][]clusterSize // by region
	failure, whileUpdating regions.Failure
	down, voters           int
}

type clusterSize struct{ replicas, zones int }

func (s testLayout) topologyYAML() string {
	var b strings.Builder
	fmt.Fprintln(&b, "apiVersion: quorate.dev/v1alpha1\nkind: Topology\nmetadata: {name: db}\nspec:")
	if s.model == regions.ModelRanges {
		fmt.Fprintln(&b, "  profile: cockroachdb\n  image: a/b:v1\n  storage: {size: 1Gi, className: a}\n  tls: {mode: disabled}\n  dns: "+
			"{zone: db.example.com}")
	} else {
		fmt.Fprintln(&b, "  profile: generic\n  base: ./base")
	}
	fmt.Fprintf(&b, "  rollout: {maxUnavailable: %d}\n  survive: {failure: %s, whileUpdating: %s, model: %s", s.down, s.failure,
		s.whileUpdating, s.model)
	if s.voters > 0 {
		fmt.Fprintf(&b, ", voters: %d", s.voters)
	}
	fmt.Fprint(&b, "}\n  regions:\n")
	for r, clusters := range s.clusters {
		fmt.Fprintf(&b, "    - name: r%d\n      clusters:\n", r)
		for c, e := range clusters {
			fmt.Fprintf(&b, "        - {name: c%d-%d, replicas: %d, zones: [", r, c, e.replicas)
			for z := range e.zones {
				fmt.Fprintf(&b, "z%d-%d-%d, ", r, c, z)
			}
			fmt.Fprint(&b, "]}\n")
		}
	}
	return b.String()
}

func (s testLayout) clone() testLayout {
	out := s
	out.clusters = nil
	for _, region := range s.clusters {
		out.clusters = append(out.clusters, slices.Clone(region))
	}
	return out
}

func (s testLayout) applyChange(c layoutChange) testLayout {
	out := s.clone()
	for _, g := range c.additions {
		var region, cluster int
		if _, err := fmt.Sscanf(g.cluster, "c%d-%d", &region, &cluster); err != nil {
			panic(err)
		}
		out.clusters[region][cluster].replicas += g.replicas["db"]
		out.clusters[region][cluster].zones += g.zones
	}
	for _, size := range c.regions {
		out.clusters = append(out.clusters, []clusterSize{{size, size}})
	}
	out.voters = cmp.Or(c.voters, s.voters)
	return out
}

// unmetGoalCodes returns the codes with which Parse reports that the layout misses a goal.
func (s testLayout) unmetGoalCodes(t rapid.TB) []string {
	var out []string
	_, problems := Parse([]byte(s.topologyYAML()), "")
	for _, p := range problems {
		if p.Code == codeSystemRangesLimitGoal {
			out = append(out, p.Code)
		}
	}
	for _, p := range problems.Errors() {
		switch p.Code {
		case codeSurvivalGoalNotMet, codeUpdateGoalNotMet, codeVotersOverReplicas:
			out = append(out, p.Code)
		case codeNoReplicas: // unrelated to the survival goals
		default:
			t.Fatalf("unexpected: %v\n%s", p, s.topologyYAML())
		}
	}
	return out
}

// violatesGoals returns the same verdict as Parse, without searching for a suggestion.
func (s testLayout) violatesGoals() bool {
	t := &regions.Topology{Metadata: regions.Metadata{Name: "db"}}
	t.Spec.Survive = regions.Survive{Model: s.model, Failure: s.failure, Voters: s.voters}
	if s.model == regions.ModelRanges {
		t.Spec.Profile = "cockroachdb"
	}
	for r, clusters := range s.clusters {
		region := regions.Region{Name: fmt.Sprint(r)}
		for i, e := range clusters {
			c := regions.Cluster{Name: fmt.Sprint(r, i), Replicas: e.replicas}
			for z := range e.zones {
				c.Zones = append(c.Zones, fmt.Sprint(r, i, z))
			}
			region.Clusters = append(region.Clusters, c)
		}
		t.Spec.Regions = append(t.Spec.Regions, region)
	}
	layout := regions.DeclaredLayout(t)
	return s.model == regions.ModelRanges && s.voters > len(layout.Members) ||
		isGoalSet(s.failure) && !layout.FaultTolerance(nil).Survives[s.failure] ||
		isGoalSet(s.whileUpdating) && !layout.WorstFaultTolerance(1).Survives[s.whileUpdating]
}

// forEachLargerLayout visits every layout with units more replicas, zones and regions, possibly more than once.
func (s testLayout) forEachLargerLayout(units int, visit func(testLayout) bool) bool {
	if units == 0 {
		return visit(s)
	}
	for r := range s.clusters {
		for c := range s.clusters[r] {
			more := s.clone()
			more.clusters[r][c].replicas++
			wider := s.clone()
			wider.clusters[r][c].zones++
			if more.forEachLargerLayout(units-1, visit) || wider.forEachLargerLayout(units-1, visit) {
				return true
			}
		}
	}
	for size := 1; size < units; size++ {
		region := s.clone()
		region.clusters = append(region.clusters, []clusterSize{{size, size}})
		if region.forEachLargerLayout(units-1-size, visit) {
			return true
		}
	}
	return false
}

// withChangedSettings returns the layouts with exactly this number of settings changed.
func (s testLayout) withChangedSettings(changed int) []testLayout {
	if changed == 0 {
		return []testLayout{s}
	}
	var out []testLayout
	for _, before := range s.withChangedSettings(changed - 1) {
		if before.voters == s.voters && s.model == regions.ModelRanges {
			for _, n := range []int{3, 5, 7} {
				other := before
				other.voters = n
				out = append(out, other)
			}
		}
	}
	return out
}

func drawTestLayout(t *rapid.T) testLayout {
	failures := append(regions.FailureKinds(), regions.FailureNone)
	cluster := rapid.Custom(func(t *rapid.T) clusterSize {
		return clusterSize{rapid.IntRange(0, 3).Draw(t, "replicas"), rapid.IntRange(0, 2).Draw(t, "zones")}
	})
	s := testLayout{
		model:         rapid.SampledFrom([]regions.Model{regions.ModelRanges, regions.ModelQuorumGroup}).Draw(t, "model"),
		clusters:      rapid.SliceOfN(rapid.SliceOfN(cluster, 1, 2), 1, 3).Draw(t, "clusters"),
		failure:       rapid.SampledFrom(failures).Draw(t, "failure"),
		whileUpdating: rapid.SampledFrom(failures).Draw(t, "while updating"),
		down:          rapid.IntRange(1, 3).Draw(t, "down"),
	}
	if s.model == regions.ModelRanges {
		s.voters = rapid.SampledFrom([]int{3, 5}).Draw(t, "voters")
	}
	return s
}

// The suggested change must meet the goals, and no smaller change may.
func TestSuggestedChangeIsSufficientAndMinimal(t *testing.T) {
	budget := 25 // exhaustive searches; QUORATE_SEEDS raises the limit
	if os.Getenv("QUORATE_SEEDS") != "" {
		budget = 10_000
	}
	wide := sampling.Wide(t)
	rapid.Check(t, func(t *rapid.T) {
		if budget <= 0 && !wide {
			return // Parse also searches, for its hint
		}
		s := drawTestLayout(t)
		topology, problems := Parse([]byte(s.topologyYAML()), "")
		if broken := len(s.unmetGoalCodes(t)) > 0; broken != s.violatesGoals() &&
			!slices.ContainsFunc(problems, func(p regions.Problem) bool {
				return p.Code == codeNoReplicas
			}) {
			t.Fatalf("Parse says broken: %t\n%s", broken, s.topologyYAML())
		}
		if !s.violatesGoals() || slices.ContainsFunc(problems, func(p regions.Problem) bool {
			return p.Code == codeVotersOverReplicas || p.Code == codeNoReplicas
		}) {
			t.Skip("meets its survival goals, or has another error")
		}
		if budget--; budget < 0 {
			return
		}
		found, ok := layoutSearch{t: topology, failure: s.failure, whileUpdating: s.whileUpdating}.findSmallestChange()
		size, settings := maxSearchAdditions+1, 0
		if ok {
			if after := s.applyChange(found); len(after.unmetGoalCodes(t)) > 0 {
				t.Fatalf("%s is not enough:\n%s", found.describeEdits(topology, s.voters > 0), after.topologyYAML())
			}
			size, settings = found.additionCount(), min(1, found.voters)
		}
		for units := range min(size+1, 2) { // TestLargerSuggestedChangesAreMinimal covers more units
			for changed := range 3 {
				if units == size && changed >= settings {
					break
				}
				for _, before := range s.withChangedSettings(changed) {
					before.forEachLargerLayout(units, func(smaller testLayout) bool {
						if !smaller.violatesGoals() {
							t.Fatalf("%s is proposed (%t), and less would do:\n%s", found.describeEdits(topology, s.voters > 0), ok,
								smaller.topologyYAML())
						}
						return false
					})
				}
			}
		}
	})
}

func (c layoutChange) additionCount() int {
	n := 0
	for _, g := range c.additions {
		n += g.zones
		for _, more := range g.replicas {
			n += more
		}
	}
	for _, size := range c.regions {
		n += 1 + size
	}
	return n
}

func TestLargerSuggestedChangesAreMinimal(t *testing.T) {
	one, group := regions.ModelRanges, regions.ModelQuorumGroup
	tests := []struct {
		name string
		s    testLayout
	}{
		{"a single cluster", testLayout{one, [][]clusterSize{{{3, 3}}}, regions.FailureRegion, regions.FailureNone, 1, 3}},
		{"five voters", testLayout{one, [][]clusterSize{{{3, 3}}}, regions.FailureRegion, regions.FailureNone, 1, 5}},
		{"a group of one", testLayout{group, [][]clusterSize{{{1, 1}}}, regions.FailureZone, regions.FailureNone, 1, 0}},
		{"no zones", testLayout{one, [][]clusterSize{{{3, 0}}}, regions.FailureZone, regions.FailureNone, 1, 3}},
		{"a setting", testLayout{one, [][]clusterSize{{{2, 2}}, {{2, 2}}, {{2, 2}}}, regions.FailureNone, regions.FailureNode, 2, 3}},
	}
	var output strings.Builder
	for _, tt := range tests {
		topology, _ := Parse([]byte(tt.s.topologyYAML()), "")
		found, ok := layoutSearch{t: topology, failure: tt.s.failure, whileUpdating: tt.s.whileUpdating}.findSmallestChange()
		if !ok {
			t.Errorf("%s: nothing is proposed", tt.name)
		}
		fmt.Fprintf(&output, "%s: %s\n", tt.name, found.describeEdits(topology, tt.s.voters > 0))
		if after := tt.s.applyChange(found); len(after.unmetGoalCodes(t)) > 0 {
			t.Errorf("%s: it is not enough:\n%s", tt.name, after.topologyYAML())
		}
		for units := range found.additionCount() {
			for changed := range 3 {
				for _, before := range tt.s.withChangedSettings(changed) {
					before.forEachLargerLayout(units, func(smaller testLayout) bool {
						if !smaller.violatesGoals() {
							t.Fatalf("%s: less would do:\n%s", tt.name, smaller.topologyYAML())
						}
						return false
					})
				}
			}
		}
	}
	golden.Assert(t, output.String(), "smallest-changes.golden")
}

func TestLayoutSearchTimeIsBounded(t *testing.T) {
	s := testLayout{model: regions.ModelRanges, failure: regions.FailureRegion, whileUpdating: regions.FailureRegion, down: 3, voters: 5}
	for range 50 {
		s.clusters = append(s.clusters, []clusterSize{{10, 3}, {9, 2}})
	}
	started := time.Now()
	if got := s.unmetGoalCodes(t); !slices.Equal(got, []string{codeUpdateGoalNotMet}) {
		t.Errorf("got %v", got)
	}
	if took := time.Since(started); took > 20*time.Second {
		t.Errorf("it took %s", took)
	}
}
