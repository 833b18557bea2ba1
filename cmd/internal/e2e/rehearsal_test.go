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

// course summarises the JSON events of a run or a rehearsal.
type course struct {
	Steps    []string // completed or skipped steps, sorted
	Restarts []string // the steps that update a replica, in execution order
	End      *rollout.Health
}

func readCourse(t *testing.T, events string) course {
	t.Helper()
	var c course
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

// applyAsRehearsed checks that the run and its rehearsal have the same steps, restart order and final health. from is the previously
// applied topology file, if any.
func (b *bank) applyAsRehearsed(from string) {
	b.t.Helper()
	args := []string{"rehearse", "--output", "json"}
	if from != "" {
		args = append(args, "--from", from)
	}
	rehearsed := readCourse(b.t, b.expect(0, args...).stdout)
	applied := readCourse(b.t, b.expect(0, "apply", "--auto-approve", "--output", "json").stdout)
	if len(applied.Steps) == 0 || applied.End == nil {
		b.t.Fatalf("the run reported no steps or no replicas: %+v", applied)
	}
	if !reflect.DeepEqual(rehearsed, applied) {
		b.t.Errorf("the rehearsal was\n%+v\nand the run\n%+v", rehearsed, applied)
	}
}

// former copies the current topology for `rehearse --from`, and returns the path.
func (b *bank) former() string {
	b.t.Helper()
	data, err := os.ReadFile(b.file())
	if err != nil {
		b.t.Fatal(err)
	}
	file := filepath.Join(b.dir, "former.yaml")
	if err := os.WriteFile(file, data, 0o600); err != nil {
		b.t.Fatal(err)
	}
	return file
}
