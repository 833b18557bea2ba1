package planner_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"
	"pgregory.net/rapid"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func (w *fakeDeployment) saveAndReloadPlan() *planner.SavedPlan {
	w.Helper()
	in := w.buildInput()
	data, err := planner.EncodeSaved(planner.Save(planner.Build(in), in))
	if err != nil {
		w.Fatalf("encode: %v", err)
	}
	s, err := planner.DecodeSaved(data)
	if err != nil {
		w.Fatalf("decode: %v\n%s", err, data)
	}
	return s
}

// resumeSavedPlan runs the remaining steps of a saved plan, and checks that nothing is left to do.
func (w *fakeDeployment) resumeSavedPlan(s *planner.SavedPlan, crashedIn string) {
	w.Helper()
	rest, drift := planner.ReplanSaved(s, w.buildInput())
	if len(drift) > 0 {
		w.Fatalf("after a crash in %s the saved plan is stale: %v", crashedIn, drift)
	}
	if rest.Digest != s.Digest {
		w.Fatalf("the remaining plan has digest %s, the reviewed plan %s", rest.Digest, s.Digest)
	}
	w.runPlan(rest)
	if again, drift := planner.ReplanSaved(s, w.buildInput()); !again.Empty() || len(drift) > 0 {
		w.Fatalf("steps remain after a crash in %s and a resume: %v\n%s", crashedIn, drift, formatPlan(again))
	}
}

func TestSavedPlanResumesAfterCrash(t *testing.T) {
	t.Parallel()
	for name := range sampling.Map(t, 12, planScenarios(t)) {
		t.Run(name, func(t *testing.T) {
			w := planScenarios(t)[name]()
			s, p := w.saveAndReloadPlan(), w.buildPlan()
			w.clone().resumeSavedPlan(s, "no step")
			crashPoints := sampleCrashPoints(t, p)
			for i, step := range p.Steps {
				w.runStep(p, step)
				if !slices.Contains(crashPoints, i) {
					continue
				}
				crashed := w.clone()
				crashed.markPodsUnready(step.Disrupts)
				crashed.resumeSavedPlan(s, step.ID)
			}
		})
	}
}

func TestSavedPlanCountsCompletedSteps(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.image = "B"
	s, p := w.saveAndReloadPlan(), w.buildPlan()
	for i := range p.Steps {
		rest, _ := planner.ReplanSaved(s, w.buildInput())
		if done := s.CountCompletedSteps(rest); i == 0 && done != 0 || done > i+2 || done < i-5 {
			t.Errorf("after %d steps, %d count as done", i, done)
		}
		w.runStep(p, p.Steps[i])
	}
	if rest, _ := planner.ReplanSaved(s, w.buildInput()); s.CountCompletedSteps(rest) != len(p.Steps) {
		t.Errorf("at the end, %d of %d steps count as done", s.CountCompletedSteps(rest), len(p.Steps))
	}
}

func TestOfflineSavedPlanRunsOnEmptyClusters(t *testing.T) {
	t.Parallel()
	w := newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A")
	in := w.buildInput()
	in.Observed, in.Offline = nil, true
	p := planner.Build(in)
	s := planner.Save(p, in)
	live := w.buildPlan()
	for _, step := range live.Steps {
		w.clone().resumeSavedPlan(s, "before "+step.ID)
		w.runStep(live, step)
	}
	w = newFakeDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal), "A")
	ref := regions.ObjectRef{APIVersion: "v1", Kind: "Service", Namespace: "bank", Name: "bank"}
	w.clusters["use1"].objects[ref] = newObject("v1", "Service", "bank", "bank", map[string]any{"clusterIP": "10.0.0.1"})
	if _, drift := planner.ReplanSaved(s, w.buildInput()); !hasDrift(drift, "field", "use1") {
		t.Errorf("a foreign object is not reported: %v", drift)
	}
}

func hasDrift(drift []planner.Drift, code, cluster string) bool {
	return slices.ContainsFunc(drift, func(m planner.Drift) bool { return m.Code == code && m.Cluster == cluster })
}

// driftTestCase is an unreviewed change, with its expected drift code.
type driftTestCase struct {
	name, code, cluster string
	apply               func(*fakeDeployment)
}

func driftTestCases() []driftTestCase {
	service := regions.ObjectRef{APIVersion: "v1", Kind: "Service", Namespace: "bank", Name: "bank"}
	return []driftTestCase{
		{"topology", "topology", "", func(w *fakeDeployment) {
			edited := *w.topology
			edited.Spec.Rollout.Soak = "31s"
			w.topology = &edited
		}},
		{"rendered", "rendered", "use1", func(w *fakeDeployment) { w.configMaps = append(w.configMaps, "foreign") }},
		{"cluster", "cluster", "use1", func(w *fakeDeployment) { w.clusters["use1"].state.UID = "other" }},
		{"field", "field", "usw1", func(w *fakeDeployment) {
			w.clusters["usw1"].edit = func(o *regions.ObjectState) {
				if o.Ref == service && o.Live != nil {
					o.Live = newObject("v1", "Service", "bank", "bank", map[string]any{"clusterIP": "10.0.0.1"})
				}
			}
		}},
		{"template", "field", "euw1", func(w *fakeDeployment) { w.setPoolState("euw1/bank", "template=Z") }},
		{"object", "object", "euw1", func(w *fakeDeployment) { delete(w.clusters["euw1"].objects, service) }},
		{"set", "replicas", "usw1", func(w *fakeDeployment) { delete(w.clusters["usw1"].statefulSets, "bank") }},
		{"grown by hand", "replicas", "use1", func(w *fakeDeployment) { w.setPoolState("use1/bank", "replicas=4") }},
		{"shrunk by hand", "replicas", "use1", func(w *fakeDeployment) { w.setPoolState("use1/bank", "replicas=2 claims=3") }},
		{"shared", "object", "use1", func(w *fakeDeployment) { w.clusters["use1"].coOwners = []string{"kubectl"} }},
		{"database", "database", "", func(w *fakeDeployment) {
			for _, k := range w.clusters {
				k.state.Stored.Database.ClusterID = "other"
			}
		}},
	}
}

func TestSavedPlanDriftMessages(t *testing.T) {
	t.Parallel()
	var out strings.Builder
	for _, change := range driftTestCases() {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
		w.image = "B"
		s := w.saveAndReloadPlan()
		change.apply(w)
		_, drift := planner.ReplanSaved(s, w.buildInput())
		fmt.Fprintf(&out, "%s:\n", change.name)
		for _, m := range drift {
			fmt.Fprintf(&out, "    %s, %s\n", m.Code, m)
		}
	}
	golden.Assert(t, out.String(), "moved.golden")
}

// The change may happen before or during the run. The run's own changes do not make the plan stale.
func TestExternalChangeMakesSavedPlanStale(t *testing.T) {
	t.Parallel()
	sampling.Mark(t)
	rapid.Check(t, func(r *rapid.T) {
		w := installedDeployment(r, mustParseTopology(r, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
		w.image = rapid.SampledFrom([]string{"A", "B"}).Draw(r, "desired")
		s, p := w.saveAndReloadPlan(), w.buildPlan()
		w.runFirstSteps(p, rapid.IntRange(0, len(p.Steps)).Draw(r, "crash"))
		if _, drift := planner.ReplanSaved(s, w.buildInput()); len(drift) > 0 {
			r.Fatalf("stale although nothing changed: %v", drift)
		}
		change := driftTestCases()[rapid.IntRange(0, len(driftTestCases())-1).Draw(r, "foreign")]
		change.apply(w)
		if _, drift := planner.ReplanSaved(s, w.buildInput()); !hasDrift(drift, change.code, change.cluster) {
			r.Fatalf("%s: want %s of %q, got %v", change.name, change.code, change.cluster, drift)
		}
	})
}

// Editing a field that the plan changes makes it stale, unless the value is the planned old or new value.
func TestSavedPlanDetectsManualFieldEdits(t *testing.T) {
	t.Parallel()
	sampling.Mark(t)
	rapid.Check(t, func(r *rapid.T) {
		w := installedDeployment(r, mustParseTopology(r, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
		w.image = "B"
		s := w.saveAndReloadPlan()
		value := rapid.SampledFrom([]string{"A", "B", "C", "D", ""}).Draw(r, "value")
		cluster := rapid.SampledFrom([]string{"use1", "usw1", "euw1"}).Draw(r, "cluster")
		sts := w.clusters[cluster].statefulSets["bank"]
		sts.image, sts.history = value, append(sts.history, value)
		_, drift := planner.ReplanSaved(s, w.buildInput())
		if stale := len(drift) > 0; stale != (value != "A" && value != "B") {
			r.Fatalf("with %q in %s: %v", value, cluster, drift)
		}
	})
}

// A replica that went down after planning is repaired. An unplanned restart of a healthy replica counts as drift.
func TestSavedPlanRepairsOnlyDownReplicas(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.image = "B"
	s := w.saveAndReloadPlan()
	w.setPoolState("use1/bank", "template=B pods=A,A!,A")
	w.clone().resumeSavedPlan(s, "no step")
	w = installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.configMaps = []string{"more"}
	s = w.saveAndReloadPlan()
	w.setPoolState("use1/bank", "pods=A,Z,A")
	if _, drift := planner.ReplanSaved(s, w.buildInput()); !hasDrift(drift, "disruption", "use1") {
		t.Errorf("an unreviewed restart is not reported: %v", drift)
	}
}

// The changes to an unreachable cluster were not reviewed.
func TestSavedPlanIsStaleWhenUnreachableClusterReturns(t *testing.T) {
	t.Parallel()
	w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout, surviveRegionGoal))
	w.image = "B"
	w.clusters["use1"].unreachable = "no route to host"
	s := w.saveAndReloadPlan()
	w.clusters["use1"].unreachable = ""
	if _, drift := planner.ReplanSaved(s, w.buildInput()); !hasDrift(drift, "cluster", "use1") {
		t.Errorf("a previously unreachable cluster is not reported: %v", drift)
	}
}
