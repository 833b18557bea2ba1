package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// runOutcome summarises the JSON events of a run or a rehearsal.
type runOutcome struct {
	Steps    []string // completed or skipped steps, sorted
	Restarts []string // the steps that update a replica, in execution order
	End      *rollout.Health
}

func parseRunOutcome(t *testing.T, events string) runOutcome {
	t.Helper()
	var c runOutcome
	for line := range strings.Lines(events) {
		var e rollout.Event
		if err := json.Unmarshal([]byte(line), &e); err != nil {
			t.Fatalf("%v: %s", err, line)
		}
		switch e.Type {
		case rollout.EventStepDone, rollout.EventStepSkip:
			c.Steps = append(c.Steps, e.Step)
			if e.Kind == string(planner.KindPartition) && strings.Contains(e.Step, "/partition/") {
				c.Restarts = append(c.Restarts, e.Step)
			}
		case rollout.EventHealth:
			c.End = e.Health
		default: // the plan and intermediate events
		}
	}
	slices.Sort(c.Steps)
	return c
}

// applyAndCompareWithRehearsal checks that the run and its rehearsal have the same steps, restart order and final health. from is the
// previously applied topology file, if any.
func (d *testDeployment) applyAndCompareWithRehearsal(from string) {
	d.t.Helper()
	args := []string{"rehearse", "--output", "json"}
	if from != "" {
		args = append(args, "--from", from)
	}
	rehearsed := parseRunOutcome(d.t, d.expectExit(0, args...).stdout)
	applied := parseRunOutcome(d.t, d.expectExit(0, "apply", "--auto-approve", "--output", "json").stdout)
	if len(applied.Steps) == 0 || applied.End == nil {
		d.t.Fatalf("the run reported no steps or no replicas: %+v", applied)
	}
	if !reflect.DeepEqual(rehearsed, applied) {
		d.t.Errorf("the rehearsal was\n%+v\nand the run\n%+v", rehearsed, applied)
	}
}

// saveTopologyCopy copies the current topology for `rehearse --from`, and returns the path.
func (d *testDeployment) saveTopologyCopy() string {
	d.t.Helper()
	data, err := os.ReadFile(d.topologyPath())
	if err != nil {
		d.t.Fatal(err)
	}
	file := filepath.Join(d.dir, "former.yaml")
	if err := os.WriteFile(file, data, 0o600); err != nil {
		d.t.Fatal(err)
	}
	return file
}
