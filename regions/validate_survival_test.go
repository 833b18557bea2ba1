package regions

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
	"pgregory.net/rapid"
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

func hasSystemRangesWarning(problems Problems) bool {
	return slices.ContainsFunc(problems, func(p Problem) bool { return p.Code == codeSystemRangesLimitGoal })
}

// The defaults are rendered into the DNS server's ConfigMap, so the system ranges must not change them.
func TestSystemRangesWarnWithoutChangingTheGoal(t *testing.T) {
	uneven := layoutShape{{1, 1, 1}, {1}, {1}}
	for _, tt := range []struct {
		survive, extra string
		layout         layoutShape
		want           Survive
		paths          []string
	}{
		{"{voters: 3}", "", uneven, Survive{FailureRegion, 3, FailureNone, ModelRanges}, []string{"spec.survive.failure"}},
		{"{}", "", layoutShape{{3, 1, 1}}, Survive{FailureZone, 3, FailureNone, ModelRanges}, []string{"spec.survive.failure"}},
		{
			"{voters: 9}", "", threeByThreeShape(),
			Survive{FailureRegion, 9, FailureRegion, ModelRanges},
			[]string{"spec.survive.whileUpdating"},
		},
		{
			"{voters: 9, whileUpdating: none}", "\n  rollout: {maxUnavailable: 3}", threeByThreeShape(),
			Survive{FailureRegion, 9, FailureNone, ModelRanges},
			[]string{"spec.rollout.maxUnavailable"},
		},
		{"{voters: 3}", "", layoutShape{{1}, {1}, {1}}, Survive{FailureRegion, 3, FailureNone, ModelRanges}, nil},
		{"{}", "", threeByThreeShape(), Survive{FailureRegion, 5, FailureZone, ModelRanges}, nil},
	} {
		topology, problems := Parse([]byte(cockroachTopologyYAML(tt.survive+tt.extra, tt.layout)), "")
		var paths []string
		for _, p := range problems {
			if p.Code == codeSystemRangesLimitGoal && p.Severity == SeverityWarning {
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
			if !slices.ContainsFunc(problems, func(p Problem) bool { return p.Code == codeNoReplicas }) {
				t.Fatalf("unexpected:\n%v", problems)
			}
			return
		}
		s := topology.Spec.Survive
		declared := DeclaredLayout(topology)
		isMet := s.Failure == FailureNone || declared.FaultTolerance(nil).Survives[s.Failure]
		if isMet == hasSystemRangesWarning(problems) {
			t.Fatalf("computed %s for %v; met: %v, problems:\n%v", s.Failure, layout, isMet, problems)
		}
		if got := declared.LargestTolerated(1); s.WhileUpdating != got {
			t.Fatalf("computed %s while updating, the layout meets %s", s.WhileUpdating, got)
		}
		for _, stronger := range FailureKinds()[1+slices.Index(FailureKinds(), s.Failure):] {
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
	if errs := problems.Errors(); len(errs) > 0 || topology.Spec.Survive.Failure != FailureZone || topology.Spec.Survive.Voters != 3 {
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
		i := slices.IndexFunc(problems, func(p Problem) bool { return p.Code == tt.code })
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
