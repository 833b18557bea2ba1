package report

import (
	"io"
	"os"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
)

// Recorder records what a command does. A nil Recorder does nothing.
type Recorder struct {
	now func() time.Time

	mu     sync.Mutex
	report Report
}

// New returns a Recorder for a command that starts now.
func New(command, version string, now func() time.Time) *Recorder {
	return &Recorder{now: now, report: Report{
		FormatVersion: FormatVersion, Type: "report", Command: command, Version: version, Began: now().UTC(), Parts: []*Part{},
		author: (&session.Session{Env: os.Getenv}).Who(),
	}}
}

// Plan records a plan and the replica health that it was built from, which is nil if it was not observed.
func (c *Recorder) Plan(p *planner.Plan, first *rollout.Health) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.report.Parts = append(c.report.Parts, &Part{Plan: p, First: first})
}

// Drill records a drill's measurements.
func (c *Recorder) Drill(d Drill) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.report.Drill = &d
}

// Event records an event of the latest plan's run.
func (c *Recorder) Event(e rollout.Event) {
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
		part.Run = &Run{ID: e.Run, Began: e.Time, Steps: []Step{}, Changes: []Change{}}
	}
	part.Run.take(e)
}

func (r *Run) take(e rollout.Event) {
	switch e.Type {
	case rollout.EventStepStart:
		r.Steps = append(r.Steps, Step{ID: e.Step, State: Running, Began: e.Time})
	case rollout.EventStepWait:
		r.step(e).Said = e.Message
	case rollout.EventStepDone:
		r.end(e, Done)
	case rollout.EventStepSkip:
		r.end(e, Skipped)
	case rollout.EventStepFail:
		r.end(e, Failed)
		r.step(e).Said = e.Message
	case rollout.EventNote:
		r.Notes = append(r.Notes, e.Message)
	case rollout.EventHealth:
		r.Changes = append(r.Changes, Change{e.Time, e.Health})
	case rollout.EventRunEnd:
		r.Ended, r.Result = e.Time, e.Message
	case rollout.EventRunStart, rollout.EventFault:
	}
}

// step returns the event's step, adding it if necessary: a step that was already done has no start event.
func (r *Run) step(e rollout.Event) *Step {
	i := slices.IndexFunc(r.Steps, func(s Step) bool { return s.ID == e.Step })
	if i < 0 {
		r.Steps = append(r.Steps, Step{ID: e.Step, Began: e.Time})
		i = len(r.Steps) - 1
	}
	return &r.Steps[i]
}

func (r *Run) end(e rollout.Event, as State) {
	s := r.step(e)
	s.State, s.Ended, s.Said = as, e.Time, ""
}

// Ending is a command's exit code, error message and next step.
type Ending struct {
	Exit        int
	Error, Next string
}

// End records that the command has finished.
func (c *Recorder) End(e Ending) {
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.report.Ended, c.report.Exit, c.report.Error, c.report.Next = c.now().UTC(), e.Exit, e.Error, e.Next
}

// Write writes the report so far, in the format that the file extension selects.
func (c *Recorder) Write(w io.Writer, ending string) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.report.write(w, ending)
}
