package simulator

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// recordedRun returns a cluster's record of a run, or the zero value if it has none.
func (f *testSimulator) recordedRun(cluster, id string) regions.RunRecord {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	runs, err := f.clusters[cluster].stateConfigMap.Runs.List()
	if err != nil {
		f.t.Errorf("%s: %v", cluster, err)
	}
	i := slices.IndexFunc(runs, func(r regions.RunRecord) bool { return r.ID == id })
	if i < 0 {
		return regions.RunRecord{}
	}
	return runs[i]
}

// stepStartIndex returns the position of a step in start order, or -1 if it did not start.
func (c *preparedRun) stepStartIndex(step string) int {
	var begun []string
	for _, e := range c.events {
		if e.Type == rollout.EventStepStart {
			begun = append(begun, e.Step)
		}
	}
	return slices.Index(begun, step)
}

// lastDisruptiveIntent returns the last disruptive step whose intent is in the journal. The intent precedes each write.
func (c *preparedRun) lastDisruptiveIntent() string {
	last := ""
	for _, e := range c.journalEntries {
		if s, known := c.steps[e.Step]; known && e.Event == journal.StepIntended && s.Disruptive() {
			last = e.Step
		}
	}
	return last
}

// After a crash at any write, each cluster's state alone shows that the run started, and that it reached at least the last step that took
// a replica down.
func TestEveryClusterRecordsProgressOfCrashedRun(t *testing.T) {
	t.Parallel()
	update := applyCases()[slices.IndexFunc(applyCases(), func(k commandCase) bool { return k.name == "update" })]
	begin := func(f *testSimulator, k commandCase) *preparedRun { return f.prepareApply(k.target, "killed") }
	var writes writeRecorder
	(&crashTest{commandCase: update, prepareFirstRun: begin, resume: func(*testSimulator, commandCase) {}}).runWithFault(t, 1,
		writes.recordWrite)
	recorded := 0
	for _, f := range []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite} {
		for _, point := range sampling.Subset(t, 3, writes.sampleCrashPoints(f, 23)) {
			runSimulation(t, defaultOptions(), func(sim *testSimulator) {
				update.setup(sim)
				killed := begin(sim, update)
				killed.fault = point.injectFault(f)
				killed.onEvent = func(e rollout.Event) { killed.events = append(killed.events, e) }
				ports := killed.enginePorts()
				ports.State = slowStateWriter{ports.State}
				_ = rollout.Run(killed.ctx, ports, killed.work, killed.plan)
				acted := killed.lastDisruptiveIntent()
				for _, cluster := range sim.clusterNames() {
					run := sim.recordedRun(cluster, "killed")
					if run.Outcome == regions.OutcomeFailed || run.Done > len(killed.steps) ||
						killed.stepStartIndex(run.Step) < killed.stepStartIndex(acted) {
						t.Errorf("killed at %s %d after starting %q: %s records %+v", point.op, point.nth, acted, cluster, run)
					}
					if acted != "" && run.User != "" {
						recorded++
					}
				}
			})
		}
	}
	if recorded < sampling.Size(t, 3, 30) {
		t.Errorf("only %d clusters recorded the run", recorded)
	}
}

// slowStateWriter makes updates of the state ConfigMap slower than the guard's read of the clusters.
type slowStateWriter struct{ rollout.StateConfigMaps }

func (r slowStateWriter) Update(ctx context.Context, cluster string, change func(*regions.StateConfigMap) error) error {
	time.Sleep(time.Second)
	return r.StateConfigMaps.Update(ctx, cluster, change)
}

// Every outcome is recorded, unless the run crashed.
func TestRunOutcomeIsRecorded(t *testing.T) {
	t.Parallel()
	atSecond := func(act func(*preparedRun)) func(*preparedRun) {
		return func(c *preparedRun) {
			c.onEvent = func(e rollout.Event) {
				if e.Type == rollout.EventStepStart && e.Step == "west/partition/bank-1" {
					act(c)
				}
			}
		}
	}
	for name, test := range map[string]struct {
		image   string
		prepare func(*preparedRun)
		want    regions.Outcome
	}{
		"done":        {imageV2, func(*preparedRun) {}, regions.OutcomeDone},
		"failed":      {imageBroken, func(*preparedRun) {}, regions.OutcomeFailed},
		"stopped":     {imageV2, atSecond(func(c *preparedRun) { close(c.stop) }), regions.OutcomeStopped},
		"interrupted": {imageV2, atSecond(func(c *preparedRun) { c.cancel() }), regions.OutcomeInterrupted},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			runSimulation(t, defaultOptions(), func(f *testSimulator) {
				installCockroach(f)
				c := f.prepareApply(cockroachTopology(test.image), "run")
				test.prepare(c)
				err := c.executePlan()
				for _, cluster := range f.clusterNames() {
					run := f.recordedRun(cluster, "run")
					if run.Outcome != test.want || run.Ended.Before(run.Started) || run.Steps != len(c.steps) ||
						(run.Done == run.Steps) != (err == nil) {
						t.Errorf("%s records %+v for a run that ended with %v", cluster, run, err)
					}
					if (run.Reason != "") != (test.want == regions.OutcomeFailed) {
						t.Errorf("%s records the reason %q", cluster, run.Reason)
					}
					if before := f.recordedRun(cluster, "install"); before.Outcome != regions.OutcomeDone {
						t.Errorf("%s records %+v for the previous run", cluster, before)
					}
				}
			})
		})
	}
}

// A failure to record progress does not delay the run. It is reported once per cluster, and the outcome is still recorded.
func TestRunContinuesIfProgressCannotBeRecorded(t *testing.T) {
	t.Parallel()
	runSimulation(t, defaultOptions(), func(f *testSimulator) {
		installCockroach(f)
		c := f.prepareApply(cockroachTopology(imageV2), "run")
		disturbed := false
		c.onEvent = func(e rollout.Event) {
			disturbed = disturbed || e.Type == rollout.EventStepStart && strings.Contains(e.Step, "/partition/")
			disturbed = disturbed && c.stepStartIndex("north/partition/bank-0") < 0
		}
		lost := 0
		c.fault = func(op string, _ int) writeFault {
			if op == "record" && disturbed {
				lost++
				return faultRequestLost
			}
			return noFault
		}
		if err := c.executePlan(); err != nil {
			t.Errorf("the run ended with %v", describeRunError(err))
		}
		notes := 0
		for _, e := range c.events {
			if e.Type == rollout.EventNote {
				notes++
			}
		}
		if lost < 6 || notes != len(f.clusterNames()) {
			t.Errorf("%d writes were lost, and %d notes reported it", lost, notes)
		}
		for _, cluster := range f.clusterNames() {
			if run := f.recordedRun(cluster, "run"); run.Outcome != regions.OutcomeDone {
				t.Errorf("%s records %+v", cluster, run)
			}
		}
	})
}
