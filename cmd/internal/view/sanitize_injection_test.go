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

	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/simulator"
	"quorate.dev/quorate/regions"
)

// injectedText tries to fake a line of output.
const injectedText = "x\nFORGED: 0 to create\r\x1b[2J\u202e\u2028FORGED\u0085"

// assertNoInjectedLine also rejects terminal control characters.
func assertNoInjectedLine(t *testing.T, where, text string) {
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

const threeRegionTopologyYAML = `apiVersion: quorate.dev/v1alpha1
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

// newUpgradeInput returns the input for upgrading a running simulated database.
func newUpgradeInput(t *testing.T) planner.Input {
	t.Helper()
	desired := func(version string) planner.Input {
		file := filepath.Join(t.TempDir(), "topology.yaml")
		assert.NilError(t, os.WriteFile(file, []byte(strings.Replace(threeRegionTopologyYAML, "VERSION", version, 1)), 0o600))
		d, err := (&session.Session{File: file}).LoadDeployment(t.Context())
		assert.NilError(t, err)
		return d.OfflinePlanInput()
	}
	before, after := desired("v25.4.0"), desired("v25.4.1")
	simulator := simulator.New(after.Topology, simulator.Assumptions{Start: time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)})
	before = simulator.Observe(before)
	assert.NilError(t, simulator.RunSetup(context.Background(), before, planner.Build(before)))
	return simulator.Observe(after)
}

// stringInjector visits each path in a value that can hold a string once: it stores injectedText there, calls visit, and restores the
// value. Empty slices, maps and pointers get an element.
type stringInjector struct {
	seen  map[string]bool
	visit func(path string)
}

func (w stringInjector) walkValue(path string, v reflect.Value) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if v.IsNil() {
			w.injectOnce(path, v)
			return
		}
		if v.Kind() == reflect.Pointer {
			w.walkValue(path, v.Elem())
			return
		}
		inner := reflect.New(v.Elem().Type()).Elem()
		inner.Set(v.Elem())
		before := v.Elem()
		stringInjector{w.seen, func(path string) { v.Set(inner); w.visit(path); v.Set(before) }}.walkValue(path, inner)
	case reflect.Struct:
		for i := range v.NumField() {
			if field := v.Type().Field(i); field.IsExported() {
				w.walkValue(path+"."+field.Name, v.Field(i))
			}
		}
	case reflect.Slice:
		w.injectOnce(path, v)
		for i := range v.Len() {
			w.walkValue(path+"[]", v.Index(i))
		}
	case reflect.Map:
		w.injectOnce(path, v)
		for _, key := range v.MapKeys() {
			inner := reflect.New(v.Type().Elem()).Elem()
			inner.Set(v.MapIndex(key))
			before := v.MapIndex(key)
			stringInjector{w.seen, func(path string) {
				v.SetMapIndex(key, inner)
				w.visit(path)
				v.SetMapIndex(key, before)
			}}.walkValue(path+"."+key.String(), inner)
		}
	case reflect.String:
		w.injectOnce(path, v)
	default: // numbers and booleans contain no text
	}
}

func (w stringInjector) injectOnce(path string, v reflect.Value) {
	if w.seen[path] || !v.CanSet() {
		return
	}
	w.seen[path] = true
	before := reflect.New(v.Type()).Elem()
	before.Set(v)
	v.Set(newInjectedValue(v.Type(), 0))
	w.visit(path)
	v.Set(before)
}

// newInjectedValue returns a value of the type in which every string is injectedText.
func newInjectedValue(typ reflect.Type, depth int) reflect.Value {
	v := reflect.New(typ).Elem()
	switch {
	case depth > 6:
	case typ.Kind() == reflect.String:
		v.SetString(injectedText)
	case typ.Kind() == reflect.Interface && typ.NumMethod() == 0:
		v.Set(reflect.ValueOf(injectedText))
	case typ.Kind() == reflect.Pointer:
		v.Set(reflect.New(typ.Elem()))
		v.Elem().Set(newInjectedValue(typ.Elem(), depth+1))
	case typ.Kind() == reflect.Slice:
		v.Set(reflect.Append(v, newInjectedValue(typ.Elem(), depth+1)))
	case typ.Kind() == reflect.Map:
		v.Set(reflect.MakeMap(typ))
		v.SetMapIndex(newInjectedValue(typ.Key(), depth+1), newInjectedValue(typ.Elem(), depth+1))
	case typ.Kind() == reflect.Struct:
		for i := range typ.NumField() {
			if typ.Field(i).IsExported() {
				v.Field(i).Set(newInjectedValue(typ.Field(i).Type, depth+1))
			}
		}
	case typ.Kind() == reflect.Bool:
		v.SetBool(true)
	}
	return v
}

// No text from a cluster, a state ConfigMap or a base can start a line in a plan, a status or a stale plan's error.
func TestPlanAndStatusPreventLineInjection(t *testing.T) {
	t.Parallel()
	in := newUpgradeInput(t)
	saved := planner.Save(planner.Build(in), in)
	tried, stride := 0, sampling.Size(t, 8, 1)
	shown := func(path string) {
		if tried++; tried%stride != 0 {
			return
		}
		plan := planner.Build(in)
		var out bytes.Buffer
		view.WritePlan(&out, view.Style{}, plan)
		assertNoInjectedLine(t, path+" in a plan", out.String())
		out.Reset()
		view.NewStatus(in.Topology, in.Observed, in.Now).WriteText(&out, view.Style{})
		assertNoInjectedLine(t, path+" in a status", out.String())
		_, drift := planner.ReplanSaved(saved, in)
		assertNoInjectedLine(t, path+" in a stale plan", view.DescribeStalePlan("plan.json", drift))
	}
	seen := map[string]bool{}
	stringInjector{seen, shown}.walkValue("observed", reflect.ValueOf(&in.Observed[0]).Elem())
	stringInjector{seen, shown}.walkValue("base", reflect.ValueOf(in.Desired))
	stringInjector{seen, shown}.walkValue("replication", reflect.ValueOf(&in.Replication).Elem())
	stringInjector{seen, shown}.walkValue("obstacles", reflect.ValueOf(&in.UpgradeBlockers).Elem())
	if tried < 200 {
		t.Errorf("only %d fields were tested", tried)
	}
}

// This covers text from storage drivers, kubelets and the database.
func TestVolumeStatusPreventsLineInjection(t *testing.T) {
	t.Parallel()
	in := newUpgradeInput(t)
	state := &in.Observed[0].State
	state.PVCs[0].Capacity, state.PVCs[0].Resize = "1Mi", regions.Resize{Stage: regions.ResizeInfeasible, Message: "no"}
	pod := state.Pods[0]
	readings := []diskusage.ClusterObservation{{State: *state, Nodes: map[string]diskusage.KubeletStats{pod.Node: {Problem: "none"}}}}
	shown := 0
	show := func(path string) {
		status := view.NewStatus(in.Topology, in.Observed, in.Now)
		status.CompareVolumes(in.Desired)
		status.DiskUsage = diskusage.BuildReport(in.Topology, in.Profile.Hooks, readings, nil)
		status.DiskUsage.Disks = []diskusage.ReplicaUsage{{ID: pod.ID, PVC: state.PVCs[0].Name, Percent: 90}}
		var out bytes.Buffer
		status.WriteText(&out, view.Style{})
		assertNoInjectedLine(t, path, out.String())
		shown += min(1, strings.Count(out.String(), "FORGED"))
	}
	stringInjector{map[string]bool{}, show}.walkValue("claim", reflect.ValueOf(&state.PVCs[0]).Elem())
	stringInjector{map[string]bool{}, show}.walkValue("problem", reflect.ValueOf(&readings[0].DatabaseProblem).Elem())
	stringInjector{map[string]bool{}, show}.walkValue("nodes", reflect.ValueOf(&readings[0].Nodes).Elem())
	assert.Assert(t, shown >= 6, "forged text was shown in only %d places", shown)
}

func TestPlanTruncatesLongValues(t *testing.T) {
	t.Parallel()
	in := newUpgradeInput(t)
	for _, object := range in.Observed[0].Objects {
		if object.Ref.Kind == "StatefulSet" {
			object.After["metadata"].(map[string]any)["annotations"] = strings.Repeat("a", 70_000)
			object.After["spec"].(map[string]any)["more"] = []any{strings.Repeat("b", 70_000)}
		}
	}
	var out bytes.Buffer
	view.WritePlan(&out, view.Style{}, planner.Build(in))
	assert.Assert(t, strings.Contains(out.String(), "aaaa") && strings.Contains(out.String(), "bbbb"))
	assert.Assert(t, out.Len() < 20_000, "the plan has %d bytes", out.Len())
}

// This covers recorded runs and live progress.
func TestRunOutputPreventsLineInjection(t *testing.T) {
	t.Parallel()
	now := time.Date(2026, 3, 2, 10, 0, 0, 0, time.UTC)
	run := newInjectedValue(reflect.TypeFor[regions.KnownRun](), 0).Interface().(regions.KnownRun)
	history := view.NewHistory("bank", nil, []regions.KnownRun{run}, now, func(string) string { return "" })
	var out bytes.Buffer
	history.WriteText(&out, view.Style{})
	history.Runs[0].WriteDetails(&out, view.Style{})
	view.WriteDrillHistory(view.OutputOptions{Out: &out}, []regions.DrillRecord{newInjectedValue(reflect.TypeFor[regions.DrillRecord](),
		0).Interface().(regions.DrillRecord)})
	fmt.Fprintln(&out, drill.FormatSummary(newInjectedValue(reflect.TypeFor[regions.DrillRecord](), 0).Interface().(regions.DrillRecord),
		newInjectedValue(reflect.TypeFor[regions.DrillNote](), 0).Interface().(regions.DrillNote)))
	lease := newInjectedValue(reflect.TypeFor[regions.LeaseState](), 0).Interface().(regions.LeaseState)
	view.NewLockReport("bank", []regions.ClusterState{{Cluster: "e1", Lease: &lease}}).WriteText(&out, now)
	progress := view.NewProgressPrinter(view.OutputOptions{Out: &out, Err: &out, Now: func() time.Time { return now }},
		&planner.Plan{Deployment: "bank"})
	for _, kind := range []rollout.EventType{
		rollout.EventRunStart, rollout.EventStepStart, rollout.EventStepWait, rollout.EventStepDone, rollout.EventStepSkip,
		rollout.EventStepFail, rollout.EventFault, rollout.EventNote,
	} {
		progress.Event(rollout.Event{Type: kind, Time: now, Step: "a", Message: injectedText})
	}
	progress.Finish(fmt.Errorf("it failed"))
	assertNoInjectedLine(t, "a run", out.String())
}
