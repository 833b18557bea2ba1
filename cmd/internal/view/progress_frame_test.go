package view

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/charmbracelet/x/ansi"
	"gotest.tools/v3/golden"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

var sampleRunStart = time.Date(2026, 1, 2, 3, 4, 5, 0, time.UTC)

// sampleRunState returns an update in progress with a replica in every state.
func sampleRunState() *runState {
	r := &runState{deployment: "bank", survivalGoal: regions.FailureZone}
	health := &rollout.Health{FaultTolerance: regions.FaultTolerance{Survives: map[regions.Failure]bool{"node": true}, QuorumMargin: 1}}
	states := []rollout.ReplicaState{
		rollout.ReplicaServing, rollout.ReplicaServing, rollout.ReplicaStarting, rollout.ReplicaStopping,
		rollout.ReplicaFailing, rollout.ReplicaAbsent, rollout.ReplicaUnreachable, rollout.ReplicaServing,
	}
	for i, state := range states {
		cluster, region := "use1", "us-east1"
		if i >= 4 {
			cluster, region = "euw1", "europe-west1"
		}
		id := regions.ReplicaID{Cluster: cluster, Pool: "bank", Ordinal: i % 4}
		health.Replicas = append(health.Replicas, rollout.ReplicaHealth{ID: id, Region: region, State: state, Updated: i == 0})
	}
	for _, e := range []rollout.Event{
		{Type: rollout.EventRunStart, Time: sampleRunStart, Total: 38},
		{Type: rollout.EventStepSkip, Step: "a", Time: sampleRunStart},
		{Type: rollout.EventStepStart, Step: "b", Number: 2, Time: sampleRunStart.Add(time.Second), Message: "Update use1/bank-2"},
		{
			Type: rollout.EventStepWait, Step: "b", Number: 2, Time: sampleRunStart.Add(3 * time.Second),
			Message: "waiting for use1/bank-2: pod is running, not ready",
		},
		{Type: rollout.EventHealth, Health: health},
	} {
		r.applyEvent(e)
	}
	return r
}

const wantFrame80Columns = `
bank  1 of 38 steps done  1:23

  us-east1      use1  ● bank-0  ○ bank-1 outdated  ◌ bank-2 starting
                      ◌ bank-3 stopping
  europe-west1  euw1  ✗ bank-0 failing  ✗ bank-1 missing  ✗ bank-2 unreachable
                      ○ bank-3 outdated

  Now: tolerates the loss of one node, but not a zone (quorum margin 1)
  ▸ Update use1/bank-2 (1m22s)
    waiting for use1/bank-2: pod is running, not ready`

const wantFrameASCII40Columns = `
bank  1 of 38 steps done  1:23

  us-east1      use1  + bank-0
                      o bank-1 outdated
                      ~ bank-2 starting
                      ~ bank-3 stopping
  europe-west1  euw1  x bank-0 failing
                      x bank-1 missing
                      x bank-2 unreachable
                      o bank-3 outdated

  Now: tolerates the loss of one node,
    but not a zone (quorum margin 1)
  > Update use1/bank-2 (1m22s)
    waiting for use1/bank-2: pod is
    running, not ready`

func TestLiveDisplayFrame(t *testing.T) {
	now := sampleRunStart.Add(83 * time.Second)
	for name, c := range map[string]struct {
		style Style
		want  string
	}{
		"80 columns":        {Style{Width: 80}, wantFrame80Columns},
		"80, colour":        {Style{Width: 80, Colour: true}, wantFrame80Columns},
		"40 columns, ASCII": {Style{Width: 40, ASCII: true}, wantFrameASCII40Columns},
	} {
		got := sampleRunState().renderFrame(c.style, now, 40)
		if ansi.Strip(got) != c.want || c.style.Colour != strings.Contains(got, "\x1b") {
			t.Errorf("%s:\n%s\nwant\n%s", name, got, c.want)
		}
	}
}

// Clusters that need attention come first, and the others are counted.
func TestLiveDisplayFitsTerminalHeight(t *testing.T) {
	r := sampleRunState()
	for i := range 97 {
		id := regions.ReplicaID{Cluster: fmt.Sprintf("c%d", i), Pool: "bank"}
		r.health.Replicas = append(r.health.Replicas, rollout.ReplicaHealth{
			ID: id, Region: "r", State: rollout.ReplicaServing,
			Updated: true,
		})
	}
	for height := 1; height < 120; height++ {
		got := r.renderFrame(Style{Width: 80}, sampleRunStart, height)
		if lines := strings.Count(got, "\n") + 1; lines > height {
			t.Fatalf("%d lines in %d:\n%s", lines, height, got)
		}
		if height >= 16 && height < 100 && (!strings.Contains(got, "bank-0 "+string(rollout.ReplicaFailing)) ||
			!strings.Contains(got, "97")) {
			t.Fatalf("height %d:\n%s", height, got)
		}
	}
}

func TestHeartbeatPrintsOnlyWhenIdle(t *testing.T) {
	var out, narration bytes.Buffer
	now := sampleRunStart
	p := NewProgressPrinter(OutputOptions{Out: &out, Err: &narration, Now: func() time.Time { return now }}, samplePlan())
	defer p.Close()
	p.printHeartbeatIfDue(now.Add(time.Hour)) // the run has not started
	p.Event(rollout.Event{Type: rollout.EventRunStart, Time: now, Total: 3})
	p.Event(rollout.Event{Type: rollout.EventStepStart, Time: now, Step: "s", Number: 1, Total: 3, Message: "Update use1/bank-2"})
	p.Event(rollout.Event{Type: rollout.EventHealth, Time: now, Health: sampleRunState().health})
	p.printHeartbeatIfDue(now.Add(29 * time.Second))
	now = now.Add(31 * time.Second)
	p.printHeartbeatIfDue(now)
	p.printHeartbeatIfDue(now.Add(time.Second))
	p.Finish(nil)
	golden.Assert(t, narration.String()+out.String(), "heartbeat.golden")
}

// On a pipe, a change of the time alone prints nothing.
func TestStatusWatcherPrintsOnlyChanges(t *testing.T) {
	for _, asJSON := range []bool{false, true} {
		var out bytes.Buffer
		w := NewStatusWatcher(&out, nil, Style{}, asJSON)
		fixture := newStatusFixture(t)
		activeRunStatusCases()["updating"].edit(fixture)
		status := fixture.buildStatus()
		for i := range 4 {
			status.Time = status.Time.Add(time.Minute) // also changes the estimated time remaining
			fixture.renewLeases(status.Time)
			if i == 2 {
				status.DatabaseID = "d1"
			}
			if err := w.ShowStatus(status); err != nil {
				t.Fatal(err)
			}
		}
		w.Close()
		if got := strings.Count(out.String(), "Updating: "); got != 2 {
			t.Errorf("printed %d times, want 2:\n%s", got, out.String())
		}
	}
}
