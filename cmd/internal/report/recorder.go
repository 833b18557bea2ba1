package report

import (
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/drill/restoredrill"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Recorder records what a command does. A nil Recorder does nothing.
type Recorder struct {
	now func() time.Time

	mu     sync.Mutex
	report Report
}

// NewRecorder returns a Recorder for a command that starts now.
func NewRecorder(command, version string, now func() time.Time) *Recorder {
	return &Recorder{now: now, report: Report{
		FormatVersion: FormatVersion, Type: Type, Command: command, Version: version, Began: now().UTC(), Parts: []*PlanRecord{},
		author: (&session.Session{Env: os.Getenv}).CurrentUser(),
	}}
}

// RecordPlan records a plan and the replica health that it was built from, which is nil if it was not observed.
func (c *Recorder) RecordPlan(p *planner.Plan, initialHealth *rollout.Health) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.report.Parts = append(c.report.Parts, &PlanRecord{Plan: view.WithoutURLPasswords(p), InitialHealth: initialHealth})
}

// RecordDrill records a drill's measurements, and the versions in the clusters before it.
func (c *Recorder) RecordDrill(d DrillResult, observed ...planner.Observation) {
	c.recordWithVersions(observed, func(r *Report) { r.Drill = &d })
}

// RecordRestore is like RecordDrill for a trial restore.
func (c *Recorder) RecordRestore(result restoredrill.Result, observed []planner.Observation) {
	c.recordWithVersions(observed, func(r *Report) { r.Restore = &result })
}

func (c *Recorder) recordWithVersions(observed []planner.Observation, record func(*Report)) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	record(&c.report)
	c.report.Versions = lists.Map(planner.ReachableStates(observed), func(s regions.ClusterState) ClusterVersions {
		images := lists.Map(s.AllPods(), func(p regions.PodState) string { return p.Image })
		return ClusterVersions{s.Cluster, s.ServerVersion, lists.SortedUnique(images)}
	})
}

// RecordEvent records an event of the latest plan's run.
func (c *Recorder) RecordEvent(e rollout.Event) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.report.Parts) == 0 {
		return
	}
	part := c.report.Parts[len(c.report.Parts)-1]
	if part.Run == nil {
		part.Run = &RunRecord{ID: e.Run, Began: e.Time, Steps: []StepRecord{}, HealthChanges: []HealthChange{}}
	}
	part.Run.applyEvent(e)
}

func (r *RunRecord) applyEvent(e rollout.Event) {
	switch e.Type {
	case rollout.EventStepStart:
		r.Steps = append(r.Steps, StepRecord{ID: e.Step, State: StepRunning, Began: e.Time})
	case rollout.EventStepWait:
		r.stepForEvent(e).Message = e.Message
	case rollout.EventStepDone:
		r.finishStep(e, StepDone)
	case rollout.EventStepSkip:
		r.finishStep(e, StepSkipped)
	case rollout.EventStepFail:
		r.finishStep(e, StepFailed)
		r.stepForEvent(e).Message = e.Message
	case rollout.EventNote:
		r.Notes = append(r.Notes, e.Message)
	case rollout.EventHealth:
		r.HealthChanges = append(r.HealthChanges, HealthChange{e.Time, e.Health})
	case rollout.EventRunEnd:
		r.Ended, r.Result = e.Time, e.Message
	case rollout.EventRunStart, rollout.EventFault:
	}
}

// stepForEvent returns the event's step, adding it if necessary: a step that was already done has no start event.
func (r *RunRecord) stepForEvent(e rollout.Event) *StepRecord {
	i := slices.IndexFunc(r.Steps, func(s StepRecord) bool { return s.ID == e.Step })
	if i < 0 {
		r.Steps = append(r.Steps, StepRecord{ID: e.Step, Began: e.Time})
		i = len(r.Steps) - 1
	}
	return &r.Steps[i]
}

func (r *RunRecord) finishStep(e rollout.Event, state StepState) {
	s := r.stepForEvent(e)
	s.State, s.Ended, s.Message = state, e.Time, ""
}

// CommandResult is a command's exit code, error message and next step.
type CommandResult struct {
	ExitCode    int
	Error, Next string
}

// RecordResult records that the command has finished.
func (c *Recorder) RecordResult(e CommandResult) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.report.Ended, c.report.Exit, c.report.Error, c.report.Next = c.now().UTC(), e.ExitCode, e.Error, e.Next
}

// Write writes the report so far, in the format that the file extension selects.
func (c *Recorder) Write(w io.Writer, extension string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.report.writeFormat(w, extension)
}
