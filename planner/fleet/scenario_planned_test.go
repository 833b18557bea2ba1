package fleet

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

// edit changes a StatefulSet's pod template as `kubectl edit` would.
func (f *fleet) edit(cluster string, e templateEdit) {
	s := f.clusters[cluster].sets["bank"]
	template := deepCopy(s.spec.template).(map[string]any)
	e.change(template["spec"].(map[string]any)["containers"].([]any)[0].(map[string]any), template)
	s.writers = append(s.writers, regions.FieldConflict{Manager: "kubectl-edit", Time: f.now(), Field: ".spec.template." + e.field})
	s.lastWriter = somebody
	s.write(func(n *spec) { n.template = template })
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
	of := func(template map[string]any) map[string]any { return template["spec"].(map[string]any) }
	return []templateEdit{
		{"spec.containers[db].image", func(c, _ map[string]any) { c["image"] = imageThree }},
		{"spec.containers[db].env", func(c, _ map[string]any) { c["env"] = []any{map[string]any{"name": "A", "value": "b"}} }},
		{"spec.containers[db].command", func(c, _ map[string]any) { delete(c, "command") }},
		{"metadata", func(_, t map[string]any) {
			t["metadata"] = map[string]any{"annotations": map[string]any{"kubectl.kubernetes.io/restartedAt": "now"}}
		}},
		{"spec.containers[sidecar]", func(_, t map[string]any) {
			of(t)["containers"] = append(of(t)["containers"].([]any), map[string]any{"name": "sidecar", "image": "proxy:v1"})
		}},
		{"spec.nodeSelector", func(_, t map[string]any) { of(t)["nodeSelector"] = map[string]any{"disk": "ssd"} }},
		{"spec.terminationGracePeriodSeconds", func(_, t map[string]any) { of(t)["terminationGracePeriodSeconds"] = 1 }},
	}
}

// After any edit of a pod template, before any step, the run fails and reports the field, its manager and the time. Only a replica that
// was already restarting may start with the change.
func TestForeignTemplates(t *testing.T) {
	t.Parallel()
	edits := templateEdits()
	steps := 0
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		steps = len(f.prepare(want(imageTwo), "count").plan.Steps)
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
			simulate(t, defaults(), func(f *fleet) { f.updateBesideAnEdit(i, cluster, e) })
		}
	}
}

// updateBesideAnEdit runs an update, and edits one cluster's template when step i starts.
func (f *fleet) updateBesideAnEdit(i int, cluster string, e templateEdit) {
	f.t.Helper()
	installed(f)
	c := f.prepare(want(imageTwo), "update")
	began := 0
	c.on = func(event rollout.Event) {
		if event.Type == rollout.EventStepStart || event.Type == rollout.EventStepSkip {
			if began++; began == i+1 {
				f.edit(cluster, e)
			}
		}
	}
	err := c.execute()
	f.mu.Lock()
	defer f.mu.Unlock()
	s := f.clusters[cluster].sets["bank"]
	if err == nil && reflect.DeepEqual(s.spec.template, c.work.Templates[cluster]["bank"]) {
		return // the run applied the overlay after the edit, and overwrote it
	}
	started := 0
	for _, p := range s.sortedPods() {
		if reflect.DeepEqual(s.templateNamed(p.revision), s.spec.template) {
			started++
		}
	}
	if started > 1 {
		f.t.Errorf("%s edited in %s before step %d: %d replicas started with it", e.field, cluster, i+1, started)
	}
	found, ok := errors.AsType[*planner.ForeignTemplate](err)
	if !ok {
		f.t.Fatalf("%s edited in %s before step %d: the run ended with %v\n%s", e.field, cluster, i+1, err, f.tail())
	}
	named := slices.ContainsFunc(found.Changes, func(c planner.FieldChange) bool {
		return strings.HasPrefix(c.Path, "spec.template."+e.field) && strings.Contains(c.By, "kubectl-edit")
	})
	if !named || found.Cluster != cluster {
		f.t.Errorf("%s edited in %s: the error reports %+v", e.field, cluster, found)
	}
}

// The error reports the scale-down, not its effect on database health.
func TestScaledInDuringAnUpgrade(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		c := f.prepare(want(imageTwo), "update")
		c.on = func(event rollout.Event) {
			if event.Type == rollout.EventStepStart && event.Step == "east/partition/bank-2" {
				s := f.clusters["north"].sets["bank"]
				s.lastWriter = somebody
				s.write(func(n *spec) { n.replicas = 2 })
			}
		}
		stopped(t, c.execute(), "north", "2 replicas")
	})
}

// An unreachable cluster is reported once, whichever request fails first in each read.
func TestAnOutageIsToldOnce(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		c := f.prepare(want(imageTwo), "update")
		told := 0
		c.on = func(event rollout.Event) {
			switch {
			case event.Type == rollout.EventStepStart && event.Step == "east/partition/bank-2":
				f.clusters["north"].silent = true
				f.after(25*time.Second, func() { f.clusters["north"].silent = false })
			case event.Type == rollout.EventStepWait && f.clusters["north"].silent:
				told++
			}
		}
		if err := c.execute(); err != nil {
			t.Fatal(account(err))
		}
		if told != 1 {
			t.Errorf("reported %d times", told)
		}
	})
}
