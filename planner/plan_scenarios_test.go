package planner_test

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const (
	nineReplicaLayout   = "us: use1*3; west: usw1*3; eu: euw1*3"
	singleClusterLayout = "home: h1*3"
)

// surviveRegionGoal is the standard CockroachDB survival goal: five voters across three regions.
const surviveRegionGoal = "survive: {failure: region, voters: 5, whileUpdating: zone}"

func TestScenarioPlansMatchGoldenFiles(t *testing.T) {
	for name := range planScenarios(t) {
		t.Run(name, func(t *testing.T) {
			w := planScenarios(t)[name]()
			p := w.buildPlan()
			golden.Assert(t, formatPlan(p), filepath.Join("plans", name+".txt"))
			assertPlanInvariants(t, p)
			w.runPlan(p)
			if again := w.buildPlan(); !again.Empty() {
				t.Errorf("steps remain after the run:\n%s", formatPlan(again))
			}
		})
	}
}

// Each run crashes after steps that change something, both before and after the step's replicas are ready. A new plan must converge.
func TestScenariosResumeAfterCrash(t *testing.T) {
	t.Parallel()
	for name := range sampling.Map(t, 12, planScenarios(t)) {
		t.Run(name, func(t *testing.T) {
			w := planScenarios(t)[name]()
			p := w.buildPlan()
			// A read-only step adds no new crash point.
			crashPoints := sampleCrashPoints(t, p, planner.KindHealthCheck, planner.KindSoak, planner.KindVerifyDNS)
			for i, s := range p.Steps {
				w.runStep(p, s)
				if !slices.Contains(crashPoints, i) {
					continue
				}
				assertResumeConverges(t, w.clone(), s.ID)
				if s.Disruptive() {
					crashed := w.clone()
					crashed.markPodsUnready(s.Disrupts)
					assertResumeConverges(t, crashed, s.ID)
				}
			}
		})
	}
}

// sampleCrashPoints returns the indexes of the steps after which a run crashes. The quick sample has two.
func sampleCrashPoints(t *testing.T, p *planner.Plan, excluded ...planner.Kind) []int {
	t.Helper()
	var indexes []int
	for i, s := range p.Steps {
		if shouldCrashAfterStep(p, i) && !slices.Contains(excluded, s.Kind) {
			indexes = append(indexes, i)
		}
	}
	return sampling.Subset(t, 2, indexes)
}

// shouldCrashAfterStep selects the crash points: every step if QUORATE_SEEDS is set, otherwise the first and last step of each kind and
// every fifth step.
func shouldCrashAfterStep(p *planner.Plan, i int) bool {
	alike := func(s planner.Step) bool { return s.Kind == p.Steps[i].Kind }
	return os.Getenv("QUORATE_SEEDS") != "" || i%5 == 2 ||
		!slices.ContainsFunc(p.Steps[:i], alike) || !slices.ContainsFunc(p.Steps[i+1:], alike)
}

func assertResumeConverges(t *testing.T, w *fakeDeployment, crashedIn string) {
	t.Helper()
	rest := w.buildPlan()
	assertPlanInvariants(t, rest)
	w.runPlan(rest)
	if again := w.buildPlan(); !again.Empty() {
		t.Fatalf("steps remain after a crash in %s and a second run:\n%s", crashedIn, formatPlan(again))
	}
}

func (w *fakeDeployment) markPodsUnready(ids []regions.ReplicaID) {
	for _, id := range ids {
		w.clusters[id.Cluster].statefulSets[id.Pool].pods[id.Ordinal].ready = false
	}
}

func formatPlan(p *planner.Plan) string {
	var b strings.Builder
	for _, s := range p.Steps {
		fmt.Fprintf(&b, "%s (%s)", s.ID, s.Kind)
		if len(s.Needs) > 0 {
			fmt.Fprintf(&b, " after %s", strings.Join(s.Needs, " "))
		}
		switch {
		case s.Disruptive():
			fmt.Fprintf(&b, " disrupts %v, %s", s.Disrupts, s.FaultTolerance)
		case s.FaultTolerance != nil:
			fmt.Fprintf(&b, ", %s", s.FaultTolerance)
		}
		fmt.Fprintf(&b, "\n    %s", s.Summary)
		if s.Why != "" {
			fmt.Fprintf(&b, ": %s", s.Why)
		}
		b.WriteString("\n")
	}
	for _, o := range p.Objects {
		fmt.Fprintf(&b, "%s %s in %s %s\n", o.Action, o.Object, o.Cluster, o.Note)
		for _, f := range o.Fields {
			fmt.Fprintf(&b, "    %s\n", f)
		}
	}
	for _, c := range p.DNS.Changes {
		fmt.Fprintf(&b, "%s %s %s\n", c.Action, c.Type, c.Name)
	}
	b.WriteString(formatNotesAndRefusals(p))
	fmt.Fprintf(&b, "promise: %s, while updating %s, in force %v, %s; at rest %s\n",
		p.Goal.Failure, p.Goal.WhileUpdating, p.Goal.Applies, p.Goal.Source, p.Goal.SteadyState)
	fmt.Fprintf(&b, "%+v\n", p.Summary)
	return b.String()
}

// formatNotesAndRefusals also lists the deferred steps.
func formatNotesAndRefusals(p *planner.Plan) string {
	var b strings.Builder
	for _, n := range p.Notes {
		fmt.Fprintf(&b, "note: %s\n", n)
	}
	for _, r := range p.Refusals {
		fmt.Fprintf(&b, "refused, %s: %s %s\n    %s\n    %s\n", r.Code, r.Cluster, r.Step, r.Message, r.Hint)
	}
	for _, h := range p.Held {
		fmt.Fprintf(&b, "put off: %s %s\n    %s: %s\n", h.Cluster, h.Step, h.Summary, h.Reason)
	}
	return b.String()
}
