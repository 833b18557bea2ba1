package fleet

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// onRecord returns a cluster's record of a run, or the zero value if it has none.
func (f *fleet) onRecord(cluster, id string) regions.RunRecord {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	runs, err := f.clusters[cluster].record.Runs.List()
	if err != nil {
		f.t.Errorf("%s: %v", cluster, err)
	}
	i := slices.IndexFunc(runs, func(r regions.RunRecord) bool { return r.ID == id })
	if i < 0 {
		return regions.RunRecord{}
	}
	return runs[i]
}

// began returns the position of a step in start order, or -1 if it did not start.
func (c *command) began(step string) int {
	var begun []string
	for _, e := range c.events {
		if e.Type == rollout.EventStepStart {
			begun = append(begun, e.Step)
		}
	}
	return slices.Index(begun, step)
}

// lastIntended returns the last disruptive step whose intent is in the journal. The intent precedes each write.
func (c *command) lastIntended() string {
	last := ""
	for _, e := range c.entries {
		if s, known := c.steps[e.Step]; known && e.Event == journal.StepIntended && s.Disruptive() {
			last = e.Step
		}
	}
	return last
}

// After a crash at any write, each cluster's state alone shows that the run started, and that it reached at least the last step that took
// a replica down.
func TestEveryClusterTellsHowFarADeadRunCame(t *testing.T) {
	t.Parallel()
	update := kinds()[slices.IndexFunc(kinds(), func(k kind) bool { return k.name == "update" })]
	begin := func(f *fleet, k kind) *command { return f.prepare(k.wanted, "killed") }
	var writes recorder
	(&crash{kind: update, begin: begin, goOn: func(*fleet, kind) {}}).run(t, 1, writes.fault)
	told := 0
	for _, f := range []fault{crashBefore, crashAfter} {
		for _, point := range sampling.Subset(t, 3, writes.points(f, 23)) {
			simulate(t, defaults(), func(world *fleet) {
				update.prepared(world)
				killed := begin(world, update)
				killed.fault = point.at(f)
				killed.on = func(e rollout.Event) { killed.events = append(killed.events, e) }
				ports := killed.ports()
				ports.Records = tardy{ports.Records}
				_ = rollout.Run(killed.ctx, ports, killed.work, killed.plan)
				acted := killed.lastIntended()
				for _, cluster := range world.names() {
					run := world.onRecord(cluster, "killed")
					if run.Outcome == regions.OutcomeFailed || run.Done > len(killed.steps) ||
						killed.began(run.Step) < killed.began(acted) {
						t.Errorf("killed at %s %d after starting %q: %s records %+v", point.op, point.nth, acted, cluster, run)
					}
					if acted != "" && run.Who != "" {
						told++
					}
				}
			})
		}
	}
	if told < sampling.Size(t, 3, 30) {
		t.Errorf("only %d clusters recorded the run", told)
	}
}

// tardy makes updates of the state ConfigMap slower than the guard's read of the clusters.
type tardy struct{ rollout.Records }

func (r tardy) Update(ctx context.Context, cluster string, change func(*regions.Record) error) error {
	time.Sleep(time.Second)
	return r.Records.Update(ctx, cluster, change)
}

// Every outcome is recorded, unless the run crashed.
func TestTheEndOfARunIsOnRecord(t *testing.T) {
	t.Parallel()
	atSecond := func(act func(*command)) func(*command) {
		return func(c *command) {
			c.on = func(e rollout.Event) {
				if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-1" {
					act(c)
				}
			}
		}
	}
	for name, test := range map[string]struct {
		image   string
		prepare func(*command)
		want    regions.Outcome
	}{
		"done":        {imageTwo, func(*command) {}, regions.OutcomeDone},
		"failed":      {imageBad, func(*command) {}, regions.OutcomeFailed},
		"stopped":     {imageTwo, atSecond(func(c *command) { close(c.stop) }), regions.OutcomeStopped},
		"interrupted": {imageTwo, atSecond(func(c *command) { c.cancel() }), regions.OutcomeInterrupted},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			simulate(t, defaults(), func(f *fleet) {
				installed(f)
				c := f.prepare(want(test.image), "run")
				test.prepare(c)
				err := c.execute()
				for _, cluster := range f.names() {
					run := f.onRecord(cluster, "run")
					if run.Outcome != test.want || run.Ended.Before(run.Started) || run.Steps != len(c.steps) ||
						(run.Done == run.Steps) != (err == nil) {
						t.Errorf("%s records %+v for a run that ended with %v", cluster, run, err)
					}
					if (run.Reason != "") != (test.want == regions.OutcomeFailed) {
						t.Errorf("%s records the reason %q", cluster, run.Reason)
					}
					if before := f.onRecord(cluster, "install"); before.Outcome != regions.OutcomeDone {
						t.Errorf("%s records %+v for the previous run", cluster, before)
					}
				}
			})
		})
	}
}

// A failure to record progress does not delay the run. It is reported once per cluster, and the outcome is still recorded.
func TestARunGoesOnWhereItIsNotRecorded(t *testing.T) {
	t.Parallel()
	simulate(t, defaults(), func(f *fleet) {
		installed(f)
		c := f.prepare(want(imageTwo), "run")
		disturbed := false
		c.on = func(e rollout.Event) {
			disturbed = disturbed || e.Type == rollout.EventStepStart && strings.Contains(e.Step, "/partition/")
			disturbed = disturbed && c.began("north/partition/bank-0") < 0
		}
		lost := 0
		c.fault = func(op string, _ int) fault {
			if op == "record" && disturbed {
				lost++
				return lostBefore
			}
			return fine
		}
		if err := c.execute(); err != nil {
			t.Errorf("the run ended with %v", account(err))
		}
		notes := 0
		for _, e := range c.events {
			if e.Type == rollout.EventNote {
				notes++
			}
		}
		if lost < 6 || notes != len(f.names()) {
			t.Errorf("%d writes were lost, and %d notes reported it", lost, notes)
		}
		for _, cluster := range f.names() {
			if run := f.onRecord(cluster, "run"); run.Outcome != regions.OutcomeDone {
				t.Errorf("%s records %+v", cluster, run)
			}
		}
	})
}
