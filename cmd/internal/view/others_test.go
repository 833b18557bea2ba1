package view_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
	"unicode"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/cmd/internal/fullness"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/fleet"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// forged tries to fake a line of output.
const forged = "x\nFORGED: 0 to create\r\x1b[2J\u202e\u2028FORGED\u0085"

// stays also rejects terminal control characters.
func stays(t *testing.T, where, text string) {
	t.Helper()
	for line := range strings.SplitSeq(text, "\n") {
		odd := strings.ContainsFunc(line, func(r rune) bool {
			return unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r) || r == '\u2028' || r == '\u2029'
		})
		if odd || strings.HasPrefix(strings.TrimSpace(line), "FORGED") {
			t.Errorf("%s: %q", where, line)
			return
		}
	}
}

const otherTopology = `apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:VERSION
  storage: {size: 1Gi, className: fast}
  tls: {mode: disabled}
  dns: {zone: bank.example.com}
  regions:
    - {name: east, clusters: [{name: e1, replicas: 3, zones: [a, b, c]}]}
    - {name: west, clusters: [{name: w1, replicas: 3, zones: [a, b, c]}]}
    - {name: north, clusters: [{name: n1, replicas: 3, zones: [a, b, c]}]}
`

// upgrade returns the input for upgrading a running simulated database.
func upgrade(t *testing.T) planner.Input {
	t.Helper()
	wanted := func(version string) planner.Input {
		file := filepath.Join(t.TempDir(), "topology.yaml")
		assert.NilError(t, os.WriteFile(file, []byte(strings.Replace(otherTopology, "VERSION", version, 1)), 0o600))
		d, err := (&session.Session{File: file}).Load(t.Context())
		assert.NilError(t, err)
		return d.Wanted()
	}
	before, after := wanted("v25.4.0"), wanted("v25.4.1")
	model := fleet.New(after.Topology, fleet.Assumptions{Start: time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)})
	before = model.Observe(before)
	assert.NilError(t, model.Bring(context.Background(), before, planner.Build(before)))
	return model.Observe(after)
}

// words visits each path in a value that can hold a string once: it stores injectedText there, calls visit, and restores the value. Empty
// slices, maps and pointers get an element.
type words struct {
	seen  map[string]bool
	visit func(at string)
}

func (w words) in(at string, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			w.try(at, v)
			return
		}
		if v.Kind() == reflect.Pointer {
			w.in(at, v.Elem())
			return
		}
		inner := reflect.New(v.Elem().Type()).Elem()
		inner.Set(v.Elem())
		before := v.Elem()
		words{w.seen, func(at string) { v.Set(inner); w.visit(at); v.Set(before) }}.in(at, inner)
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				w.in(at+"."+field.Name, v.Field(i))
			}
		}
	case reflect.Slice:
		w.try(at, v)
		for i := range v.Len() {
			w.in(at+"[]", v.Index(i))
		}
	case reflect.Map:
		w.try(at, v)
		for _, key := range v.MapKeys() {
			inner := reflect.New(v.Type().Elem()).Elem()
			inner.Set(v.MapIndex(key))
			before := v.MapIndex(key)
			words{w.seen, func(at string) {
				v.SetMapIndex(key, inner)
				w.visit(at)
				v.SetMapIndex(key, before)
			}}.in(at+"."+key.String(), inner)
		}
	case reflect.String:
		w.try(at, v)
	default: // numbers and booleans contain no text
	}
}

func (w words) try(at string, v reflect.Value) {
	if w.seen[at] || !v.CanSet() {
		return
	}
	w.seen[at] = true
	before := reflect.New(v.Type()).Elem()
	before.Set(v)
	v.Set(forgedValue(v.Type(), 0))
	w.visit(at)
	v.Set(before)
}

// forgedValue returns a value of the type in which every string is injectedText.
func forgedValue(of reflect.Type, depth int) reflect.Value {
	v := reflect.New(of).Elem()
	switch {
	case depth > 6:
	case of.Kind() == reflect.String:
		v.SetString(forged)
	case of.Kind() == reflect.Interface && of.NumMethod() == 0:
		v.Set(reflect.ValueOf(forged))
	case of.Kind() == reflect.Pointer:
		v.Set(reflect.New(of.Elem()))
		v.Elem().Set(forgedValue(of.Elem(), depth+1))
	case of.Kind() == reflect.Slice:
		v.Set(reflect.Append(v, forgedValue(of.Elem(), depth+1)))
	case of.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(of))
		v.SetMapIndex(forgedValue(of.Key(), depth+1), forgedValue(of.Elem(), depth+1))
	case of.Kind() == reflect.Struct:
		for i := range of.NumField() {
			if of.Field(i).IsExported() {
				v.Field(i).Set(forgedValue(of.Field(i).Type, depth+1))
			}
		}
	case of.Kind() == reflect.Bool:
		v.SetBool(true)
	}
	return v
}

// No text from a cluster, a state ConfigMap or a base can start a line in a plan, a status or a stale plan's error.
func TestNobodyElseBeginsALine(t *testing.T) {
	t.Parallel()
	in := upgrade(t)
	saved := planner.Save(planner.Build(in), in)
	tried, stride := 0, sampling.Size(t, 8, 1)
	shown := func(at string) {
		if tried++; tried%stride != 0 {
			return
		}
		plan := planner.Build(in)
		var out bytes.Buffer
		view.Plan(&out, view.Style{}, plan)
		stays(t, at+" in a plan", out.String())
		out.Reset()
		view.NewStatus(in.Topology, in.Observed, in.Now).Text(&out, view.Style{})
		stays(t, at+" in a status", out.String())
		_, moved := planner.Continue(saved, in)
		stays(t, at+" in a stale plan", view.Stale("plan.json", moved))
	}
	seen := map[string]bool{}
	words{seen, shown}.in("observed", reflect.ValueOf(&in.Observed[0]).Elem())
	words{seen, shown}.in("base", reflect.ValueOf(in.Desired))
	words{seen, shown}.in("replication", reflect.ValueOf(&in.Replication).Elem())
	words{seen, shown}.in("obstacles", reflect.ValueOf(&in.Obstacles).Elem())
	if tried < 200 {
		t.Errorf("only %d fields were tested", tried)
	}
}

// This covers text from storage drivers, kubelets and the database.
func TestNobodyElseBeginsALineAboutDisks(t *testing.T) {
	t.Parallel()
	in := upgrade(t)
	state := &in.Observed[0].State
	state.Claims[0].Capacity, state.Claims[0].Resize = "1Mi", regions.Resize{Stage: regions.ResizeInfeasible, Answer: "no"}
	pod := state.Pods[0]
	heard := []fullness.Heard{{State: *state, Nodes: map[string]fullness.Node{pod.Node: {Problem: "none"}}}}
	shown := 0
	show := func(at string) {
		status := view.NewStatus(in.Topology, in.Observed, in.Now)
		status.CompareVolumes(in.Desired)
		status.Fullness = fullness.Of(in.Topology, in.Profile.Hooks, heard, nil)
		status.Fullness.Disks = []fullness.Figure{{ID: pod.ID, Claim: state.Claims[0].Name, Percent: 90}}
		var out bytes.Buffer
		status.Text(&out, view.Style{})
		stays(t, at, out.String())
		shown += min(1, strings.Count(out.String(), "FORGED"))
	}
	words{map[string]bool{}, show}.in("claim", reflect.ValueOf(&state.Claims[0]).Elem())
	words{map[string]bool{}, show}.in("problem", reflect.ValueOf(&heard[0].DatabaseProblem).Elem())
	words{map[string]bool{}, show}.in("nodes", reflect.ValueOf(&heard[0].Nodes).Elem())
	assert.Assert(t, shown >= 6, "forged text was shown in only %d places", shown)
}

func TestLongValuesAreCut(t *testing.T) {
	t.Parallel()
	in := upgrade(t)
	for _, object := range in.Observed[0].Objects {
		if object.Ref.Kind == "StatefulSet" {
			object.After["metadata"].(map[string]any)["annotations"] = strings.Repeat("a", 70_000)
			object.After["spec"].(map[string]any)["more"] = []any{strings.Repeat("b", 70_000)}
		}
	}
	var out bytes.Buffer
	view.Plan(&out, view.Style{}, planner.Build(in))
	assert.Assert(t, strings.Contains(out.String(), "aaaa") && strings.Contains(out.String(), "bbbb"))
	assert.Assert(t, out.Len() < 20_000, "the plan has %d bytes", out.Len())
}

// This covers recorded runs and live progress.
func TestNobodyElseBeginsALineOfARun(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)
	run := forgedValue(reflect.TypeFor[regions.KnownRun](), 0).Interface().(regions.KnownRun)
	history := view.NewHistory("bank", nil, []regions.KnownRun{run}, now, func(string) string { return "" })
	var out bytes.Buffer
	history.Text(&out, view.Style{})
	history.Runs[0].Detail(&out, view.Style{})
	view.Drills(view.Terms{Out: &out}, []regions.DrillRecord{forgedValue(reflect.TypeFor[regions.DrillRecord](),
		0).Interface().(regions.DrillRecord)})
	fmt.Fprintln(&out, drill.Sentence(forgedValue(reflect.TypeFor[regions.DrillRecord](), 0).Interface().(regions.DrillRecord),
		forgedValue(reflect.TypeFor[regions.DrillNote](), 0).Interface().(regions.DrillNote)))
	lease := forgedValue(reflect.TypeFor[regions.LeaseState](), 0).Interface().(regions.LeaseState)
	view.NewLock("bank", []regions.ClusterState{{Cluster: "e1", Lease: &lease}}).Text(&out, now)
	progress := view.NewProgress(view.Terms{Out: &out, Err: &out, Now: func() time.Time { return now }}, &planner.Plan{Deployment: "bank"})
	for _, kind := range []rollout.EventType{
		rollout.EventRunStart, rollout.EventStepStart, rollout.EventStepWait, rollout.EventStepDone, rollout.EventStepSkip,
		rollout.EventStepFail, rollout.EventFault, rollout.EventNote,
	} {
		progress.Event(rollout.Event{Type: kind, Time: now, Step: "a", Message: forged})
	}
	progress.End(fmt.Errorf("it failed"))
	stays(t, "a run", out.String())
}
