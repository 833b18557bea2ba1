package simulator

import (
	"errors"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// editPodTemplate changes a StatefulSet's pod template as `kubectl edit` would.
func (f *testSimulator) editPodTemplate(cluster string, e templateEdit) {
	s := f.clusters[cluster].statefulSets["bank"]
	template := deepCopy(s.spec.template).(map[string]any)
	e.change(template["spec"].(map[string]any)["containers"].([]any)[0].(map[string]any), template)
	s.templateWriters = append(s.templateWriters, regions.FieldConflict{
		Manager: "kubectl-edit", Time: f.now(),
		Field: ".spec.template." + e.field,
	})
	s.lastWriter = externalWriter
	s.updateSpec(func(n *statefulSetSpec) { n.template = template })
}

func deepCopy(v any) any {
	switch v := v.(type) {
	case map[string]any:
		out := maps.Clone(v)
		for k := range out {
			out[k] = deepCopy(out[k])
		}
		return out
	case []any:
		out := slices.Clone(v)
		for i := range out {
			out[i] = deepCopy(out[i])
		}
		return out
	}
	return v
}

// templateEdit is one manual change to a pod template.
type templateEdit struct {
	field  string // the path that the error reports
	change func(container, template map[string]any)
}

func templateEdits() []templateEdit {
	podSpec := func(template map[string]any) map[string]any { return template["spec"].(map[string]any) }
	return []templateEdit{
		{"spec.containers[db].image", func(c, _ map[string]any) { c["image"] = imageV3 }},
		{"spec.containers[db].env", func(c, _ map[string]any) { c["env"] = []any{map[string]any{"name": "A", "value": "b"}} }},
		{"spec.containers[db].command", func(c, _ map[string]any) { delete(c, "command") }},
		{"metadata", func(_, t map[string]any) {
			t["metadata"] = map[string]any{"annotations": map[string]any{"kubectl.kubernetes.io/restartedAt": "now"}}
		}},
		{"spec.containers[sidecar]", func(_, t map[string]any) {
			podSpec(t)["containers"] = append(podSpec(t)["containers"].([]any), map[string]any{"name": "sidecar", "image": "proxy:v1"})
		}},
		{"spec.nodeSelector", func(_, t map[string]any) { podSpec(t)["nodeSelector"] = map[string]any{"disk": "ssd"} }},
		{"spec.terminationGracePeriodSeconds", func(_, t map[string]any) { podSpec(t)["terminationGracePeriodSeconds"] = 1 }},
	}
}

// After any edit of a pod template, before any step, the run fails and reports the field, its manager and the time. Only a replica that
// was already restarting may start with the change.
func TestExternalTemplateEditFailsRun(t *testing.T) {
	t.Parallel()
	edits := templateEdits()
	steps := 0
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		steps = len(f.prepareApply(cockroachTopology(imageV2), "count").plan.Steps)
	})
	if steps < 3*len(edits) {
		t.Fatalf("an update has only %d steps", steps)
	}
	for i := range sampling.Size(t, len(edits), steps) {
		for j, e := range edits {
			if j != i%len(edits) && os.Getenv("QUORATE_SEEDS") == "" {
				continue
			}
			cluster := rolloutOrder[(i+j)%len(rolloutOrder)]
			runSimulation(t, defaultOptions(), func(f *testSimulator) { f.updateWithConcurrentEdit(i, cluster, e) })
		}
	}
}

// updateWithConcurrentEdit runs an update, and edits one cluster's template when step i starts.
func (f *testSimulator) updateWithConcurrentEdit(i int, cluster string, e templateEdit) {
	f.t.Helper()
	installCockroach(f)
	c := f.prepareApply(cockroachTopology(imageV2), "update")
	began := 0
	c.onEvent = func(event rollout.Event) {
		if event.Type == rollout.EventStepStart || event.Type == rollout.EventStepSkip {
			if began++; began == i+1 {
				f.editPodTemplate(cluster, e)
			}
		}
	}
	err := c.executePlan()
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.clusters[cluster].statefulSets["bank"]
	if err == nil && reflect.DeepEqual(s.spec.template, c.work.Templates[cluster]["bank"]) {
		return // the run applied the overlay after the edit, and overwrote it
	}
	started := 0
	for _, p := range s.sortedPods() {
		if reflect.DeepEqual(s.revisionTemplate(p.revision), s.spec.template) {
			started++
		}
	}
	if started > 1 {
		f.t.Errorf("%s edited in %s before step %d: %d replicas started with it", e.field, cluster, i+1, started)
	}
	found, ok := errors.AsType[*planner.TemplateDriftError](err)
	if !ok {
		f.t.Fatalf("%s edited in %s before step %d: the run ended with %v\n%s", e.field, cluster, i+1, err, f.logTail())
	}
	named := slices.ContainsFunc(found.Changes, func(c planner.FieldChange) bool {
		return strings.HasPrefix(c.Path, "spec.template."+e.field) && strings.Contains(c.By, "kubectl-edit")
	})
	if !named || found.Cluster != cluster {
		f.t.Errorf("%s edited in %s: the error reports %+v", e.field, cluster, found)
	}
}

// The error reports the scale-down, not its effect on database health.
func TestManualScaleDownDuringUpgrade(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		c := f.prepareApply(cockroachTopology(imageV2), "update")
		c.onEvent = func(event rollout.Event) {
			if event.Type == rollout.EventStepStart && event.Step == "east/partition/bank-2" {
				s := f.clusters["north"].statefulSets["bank"]
				s.lastWriter = externalWriter
				s.updateSpec(func(n *statefulSetSpec) { n.replicas = 2 })
			}
		}
		assertRunFailedWith(t, c.executePlan(), "north", "2 replicas")
	})
}

// An unreachable cluster is reported once, whichever request fails first in each read.
func TestAPIServerOutageIsReportedOnce(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		c := f.prepareApply(cockroachTopology(imageV2), "update")
		reported := 0
		c.onEvent = func(event rollout.Event) {
			switch {
			case event.Type == rollout.EventStepStart && event.Step == "east/partition/bank-2":
				f.clusters["north"].apiUnreachable = true
				f.runAfter(25*time.Second, func() { f.clusters["north"].apiUnreachable = false })
			case event.Type == rollout.EventStepWait && f.clusters["north"].apiUnreachable:
				reported++
			}
		}
		if err := c.executePlan(); err != nil {
			t.Fatal(describeRunError(err))
		}
		if reported != 1 {
			t.Errorf("reported %d times", reported)
		}
	})
}
