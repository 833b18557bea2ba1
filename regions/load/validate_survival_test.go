package load

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"
	"pgregory.net/rapid"

	"quorate.dev/quorate/regions"
)

// cockroachTopologyYAML returns a topology with the given survive field and layout.
func cockroachTopologyYAML(survive string, layout layoutShape) string {
	var b strings.Builder
	fmt.Fprintf(&b, `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: db}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.1
  storage: {size: 1Gi, className: standard}
  resources: {requests: {cpu: "1", memory: 1Gi}}
  tls: {mode: disabled}
  dns: {zone: db.example.com}
  survive: %s
  regions:
`, survive)
	for r, zones := range layout {
		fmt.Fprintf(&b, "    - name: r%d\n      clusters:\n", r)
		for z, n := range zones {
			fmt.Fprintf(&b, "        - {name: c%d-%d, replicas: %d, zones: [r%d-z%d]}\n", r, z, n, r, z)
		}
	}
	return b.String()
}

func hasSystemRangesWarning(problems regions.Problems) bool {
	return slices.ContainsFunc(problems, func(p regions.Problem) bool { return p.Code == codeSystemRangesLimitGoal })
}

// The defaults are rendered into the DNS server's ConfigMap, so the system ranges must not change them.
func TestSystemRangesWarnWithoutChangingTheGoal(t *testing.T) {
	uneven := layoutShape{{1, 1, 1}, {1}, {1}}
	for _, tt := range []struct {
		survive, extra string
		layout         layoutShape
		want           regions.Survive
		paths          []string
	}{
		{
			"{voters: 3}", "", uneven,
			regions.Survive{Failure: regions.FailureRegion, Voters: 3, WhileUpdating: regions.FailureNone, Model: regions.ModelRanges},
			[]string{"spec.survive.failure"},
		},
		{
			"{}", "",
			layoutShape{{3, 1, 1}},
			regions.Survive{Failure: regions.FailureZone, Voters: 3, WhileUpdating: regions.FailureNone, Model: regions.ModelRanges},
			[]string{"spec.survive.failure"},
		},
		{
			"{voters: 9}", "", threeByThreeShape(),
			regions.Survive{Failure: regions.FailureRegion, Voters: 9, WhileUpdating: regions.FailureRegion, Model: regions.ModelRanges},
			[]string{"spec.survive.whileUpdating"},
		},
		{
			"{voters: 9}", "\n  rollout: {maxUnavailable: 9}", threeByThreeShape(), // an upper bound, which lowers no goal
			regions.Survive{Failure: regions.FailureRegion, Voters: 9, WhileUpdating: regions.FailureRegion, Model: regions.ModelRanges},
			[]string{"spec.survive.whileUpdating"},
		},
		{
			"{voters: 3}", "",
			layoutShape{{1}, {1}, {1}},
			regions.Survive{Failure: regions.FailureRegion, Voters: 3, WhileUpdating: regions.FailureNone, Model: regions.ModelRanges},
			nil,
		},
		{"{}", "", threeByThreeShape(), regions.Survive{
			Failure: regions.FailureRegion, Voters: 5, WhileUpdating: regions.FailureZone,
			Model: regions.ModelRanges,
		}, nil},
	} {
		topology, problems := Parse([]byte(cockroachTopologyYAML(tt.survive+tt.extra, tt.layout)), "")
		var paths []string
		for _, p := range problems {
			if p.Code == codeSystemRangesLimitGoal && p.Severity == regions.SeverityWarning {
				paths = append(paths, p.Path)
			}
		}
		if len(problems.Errors()) > 0 || topology.Spec.Survive != tt.want || !slices.Equal(paths, tt.paths) {
			t.Errorf("%s on %v: computed %+v:\n%v", tt.survive, tt.layout, topology.Spec.Survive, problems)
		}
	}
}

// The layout meets the default goal, or else gets a warning. It meets no stronger goal, and setting the goal explicitly changes nothing.
func TestDefaultSurvivalGoalIsStrongestPossible(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		zones := rapid.SliceOfN(rapid.IntRange(0, 3), 1, 3)
		layout := layoutShape(rapid.SliceOfN(zones, 1, 4).Draw(t, "layout"))
		topology, problems := Parse([]byte(cockroachTopologyYAML("{}", layout)), "")
		if len(problems.Errors()) > 0 {
			if !slices.ContainsFunc(problems, func(p regions.Problem) bool { return p.Code == codeNoReplicas }) {
				t.Fatalf("unexpected:\n%v", problems)
			}
			return
		}
		s := topology.Spec.Survive
		declared := regions.DeclaredLayout(topology)
		isMet := s.Failure == regions.FailureNone || declared.FaultTolerance(nil).Survives[s.Failure]
		if isMet == hasSystemRangesWarning(problems) {
			t.Fatalf("computed %s for %v; met: %v, problems:\n%v", s.Failure, layout, isMet, problems)
		}
		if got := declared.LargestTolerated(1); s.WhileUpdating != got {
			t.Fatalf("computed %s while updating, the layout meets %s", s.WhileUpdating, got)
		}
		for _, stronger := range regions.FailureKinds()[1+slices.Index(regions.FailureKinds(), s.Failure):] {
			_, problems := Parse([]byte(cockroachTopologyYAML(fmt.Sprintf("{failure: %s}", stronger), layout)), "")
			if len(problems.Errors()) == 0 {
				t.Fatalf("computed %s, but %s is accepted", s.Failure, stronger)
			}
		}
		text := fmt.Sprintf("{failure: %s, voters: %d, whileUpdating: %s}", s.Failure, s.Voters, s.WhileUpdating)
		again, problems := Parse([]byte(cockroachTopologyYAML(text, layout)), "")
		if len(problems.Errors()) > 0 || again.Spec.Survive != s {
			t.Fatalf("%s is not what was computed:\n%v", text, problems)
		}
	})
}

func TestDefaultRegionGoalNeedsFiveReplicas(t *testing.T) {
	topology, problems := Parse([]byte(cockroachTopologyYAML("{}", layoutShape{{1}, {1}, {1}, {1}})), "")
	if errs := problems.Errors(); len(errs) > 0 || topology.Spec.Survive.Failure != regions.FailureZone ||
		topology.Spec.Survive.Voters != 3 {
		t.Errorf("computed %+v:\n%v", topology.Spec.Survive, errs)
	}
}

func TestFollowingSurvivalHintsMeetsGoal(t *testing.T) {
	tests := []struct {
		name          string
		survive       string
		layout        layoutShape
		code          string
		followSurvive string
		followLayout  layoutShape
	}{
		{
			"two regions", "{failure: region}",
			layoutShape{{1, 1, 1}, {1, 1, 1}},
			codeSurvivalGoalNotMet,
			"{failure: region}",
			layoutShape{{1, 1, 1}, {1, 1, 1}, {1}},
		},
		{
			"one zone", "{failure: zone}",
			layoutShape{{3}},
			codeSurvivalGoalNotMet,
			"{failure: zone}",
			layoutShape{{1, 1, 1}},
		},
		{
			"uneven regions", "{failure: region}",
			layoutShape{{1}, {1}, {1, 1, 1}},
			codeSurvivalGoalNotMet,
			"{failure: region}",
			layoutShape{{2}, {1}, {1, 1, 1}},
		},
		{
			"uneven regions with three voters", "{failure: region, voters: 3}",
			layoutShape{{1}, {1}, {1, 1, 1}},
			codeSystemRangesLimitGoal,
			"{failure: region, voters: 3}",
			layoutShape{{2}, {1}, {1, 1, 1}},
		},
		{
			"nine voters", "{failure: region, whileUpdating: region, voters: 9}", threeByThreeShape(), codeSystemRangesLimitGoal,
			"{failure: region, whileUpdating: zone, voters: 9}", threeByThreeShape(),
		},
		{
			"seven replicas in four regions", "{failure: region, whileUpdating: region}",
			layoutShape{{1, 1}, {1, 1}, {1, 1}, {1}},
			codeUpdateGoalNotMet,
			"{failure: region, whileUpdating: region}",
			layoutShape{{1}, {1}, {1}, {1}, {1}},
		},
		{
			"a region while updating", "{failure: region, whileUpdating: region}", threeByThreeShape(), codeUpdateGoalNotMet,
			"{failure: region, whileUpdating: region}",
			layoutShape{{1}, {1}, {1}, {1}, {1}},
		},
		{
			"a node while updating", "{failure: zone, whileUpdating: node}",
			layoutShape{{2, 2, 2}},
			codeUpdateGoalNotMet,
			"{failure: zone, whileUpdating: node, voters: 5}",
			layoutShape{{2, 2, 2}},
		},
	}
	var output strings.Builder
	for _, tt := range tests {
		_, problems := Parse([]byte(cockroachTopologyYAML(tt.survive, tt.layout)), "")
		i := slices.IndexFunc(problems, func(p regions.Problem) bool { return p.Code == tt.code })
		if i < 0 {
			t.Fatalf("%s: no %s in:\n%v", tt.name, tt.code, problems)
		}
		fmt.Fprintf(&output, "%s: %s\n", tt.name, problems[i].Hint)
		_, problems = Parse([]byte(cockroachTopologyYAML(tt.followSurvive, tt.followLayout)), "")
		if len(problems.Errors()) > 0 || hasSystemRangesWarning(problems) {
			t.Errorf("%s: after following the hint:\n%v", tt.name, problems)
		}
	}
	golden.Assert(t, output.String(), "hints-promises.golden")
}

func TestZoneGoalRequiresZoneLocality(t *testing.T) {
	text := strings.Replace(cockroachTopologyYAML("{failure: zone}", layoutShape{{1, 1, 1}}), "  survive:", "  locality: {zone: none}\n"+
		"  survive:", 1)
	_, problems := Parse([]byte(text), "")
	errs := problems.Errors()
	if len(errs) != 1 || errs[0].Code != codeSurvivalGoalNotMet || !strings.Contains(errs[0].Hint, "podLabel") {
		t.Errorf("problems:\n%v", problems)
	}
}

func TestAssignSeeds(t *testing.T) {
	seeds := func(layout layoutShape, recorded ...string) string {
		topology, problems := Parse([]byte(cockroachTopologyYAML("{failure: none}", layout)), "")
		if topology == nil {
			t.Fatal(problems)
		}
		var before []regions.ReplicaID
		for _, s := range recorded {
			id, err := regions.ParseReplicaID(s)
			if err != nil {
				t.Fatal(err)
			}
			before = append(before, id)
		}
		var out []string
		for _, id := range regions.AssignSeeds(topology, before) {
			out = append(out, strings.Replace(id.String(), "/db", "", 1))
		}
		return strings.Join(out, " ")
	}
	three := layoutShape{{3}, {3}, {3}}
	tests := []struct {
		name, got, want string
	}{
		{"regions round-robin", seeds(three), "c0-0-0 c1-0-0 c2-0-0 c0-0-1 c1-0-1"},
		{"clusters of a region round-robin", seeds(layoutShape{{2, 2}, {1}}), "c0-0-0 c1-0-0 c0-1-0 c0-0-1 c0-1-1"},
		{"too few replicas", seeds(layoutShape{{1}, {1, 1}}), "c0-0-0 c1-0-0 c1-1-0 c0-0-0 c1-0-0"},
		{"no replicas", seeds(layoutShape{{0}}), ""},
		{
			"recorded stay", seeds(three, "c2-0/db-2", "c0-0/db-0", "c1-0/db-1", "c1-0/db-0", "c0-0/db-1"),
			"c2-0-2 c0-0-0 c1-0-1 c1-0-0 c0-0-1",
		},
		{
			"a region is removed", seeds(layoutShape{{3}, {3}}, "c0-0/db-0", "c1-0/db-0", "c2-0/db-0", "c0-0/db-1", "c1-0/db-1"),
			"c0-0-0 c1-0-0 c0-0-2 c0-0-1 c1-0-1",
		},
		{
			"a repeated slot is freed", seeds(layoutShape{{2}, {2}, {1}}, "c1-0/db-0", "c0-0/db-0", "c1-0/db-0", "c0-0/db-0", "c1-0/db-0"),
			"c1-0-0 c0-0-0 c2-0-0 c0-0-1 c1-0-1",
		},
		{
			"repeats stay while nothing is new", seeds(layoutShape{{1}, {1}}, "c1-0/db-0", "c0-0/db-0", "c0-0/db-0", "c1-0/db-0",
				"c1-0/db-0"),
			"c1-0-0 c0-0-0 c0-0-0 c1-0-0 c1-0-0",
		},
		{"fewer recorded than slots", seeds(three, "c1-0/db-2"), "c1-0-2 c0-0-0 c1-0-0 c2-0-0 c0-0-1"},
	}
	for _, tt := range tests {
		if tt.got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, tt.got, tt.want)
		}
	}
}

// Three regions that each have zones 1, 2 and 3 tolerate the same failures as with unique zone names.
func TestZoneNamesAreScopedToRegion(t *testing.T) {
	topology, problems := Parse([]byte(unquotedNumbersTopology), "")
	assert.Equal(t, len(problems.Errors()), 0, "%v", problems)
	renamed, _ := Parse([]byte(unquotedNumbersTopology), "")
	for i, region := range renamed.Spec.Regions {
		for j, zone := range region.Clusters[0].Zones {
			renamed.Spec.Regions[i].Clusters[0].Zones[j] = region.Name + zone
		}
	}
	assert.Equal(t, topology.Spec.Survive.Failure, regions.FailureRegion)
	same, other := regions.DeclaredLayout(topology), regions.DeclaredLayout(renamed)
	for down := range 4 {
		assert.DeepEqual(t, same.WorstFaultTolerance(down), other.WorstFaultTolerance(down))
	}
	assert.Equal(t, layoutSignature(topology), layoutSignature(withRegionsReversed(topology)))
}

func withRegionsReversed(t *regions.Topology) *regions.Topology {
	out := *t
	out.Spec.Regions = nil
	for _, region := range t.Spec.Regions {
		out.Spec.Regions = append([]regions.Region{region}, out.Spec.Regions...)
	}
	return &out
}

// layoutShape is the number of replicas by region and zone.
type layoutShape [][]int

func threeByThreeShape() layoutShape { return layoutShape{{1, 1, 1}, {1, 1, 1}, {1, 1, 1}} }
