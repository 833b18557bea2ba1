package view

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// Progress shows a run as it happens: as progress lines with a live display on a terminal, as plain lines elsewhere, or as JSON lines on
// standard output.
type Progress struct {
	mu       sync.Mutex
	out, err io.Writer
	style    Style
	json     bool
	now      func() time.Time
	state    runState
	live     *live
	last     time.Time
	stop     chan struct{} // stops the heartbeat; nil once closed
	ended    sync.WaitGroup

	plan      *planner.Plan
	operation string          // the run's name in the summary
	skipped   map[string]bool // steps that were done before this run
}

// Terms controls where and how a run is printed.
type Terms struct {
	Out  io.Writer // the summary, or JSON lines
	Err  io.Writer // progress messages
	JSON bool
	// Style applies to progress messages. Screen is their terminal, or nil.
	Style  Style
	Screen *Screen
	Now    func() time.Time
	// Rollback marks the run as a rollback, which its plan does not show.
	Rollback bool
}

// Heartbeat is the longest time without a progress line during a run.
const Heartbeat = 30 * time.Second

// NewProgress returns a printer for a plan's run. The caller must close it.
func NewProgress(t Terms, plan *planner.Plan) *Progress {
	p := &Progress{
		out: t.Out, err: t.Err, style: t.Style, json: t.JSON, now: t.Now, last: t.Now(), stop: make(chan struct{}),
		state: newRunState(plan), plan: plan, operation: operation(plan, t.Rollback), skipped: map[string]bool{},
	}
	switch {
	case t.JSON:
	case t.Screen != nil:
		state := newRunState(plan)
		p.live = startLive(t.Screen, t.Style, &state, t.Now)
	default:
		stop := p.stop
		p.ended.Go(func() { p.beat(stop) })
	}
	return p
}

// Event prints one event. Write errors are ignored, because a closed pipe must not stop a run and the journal records everything.
func (p *Progress) Event(e rollout.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.json {
		_ = json.NewEncoder(p.out).Encode(eventLine(e))
		return
	}
	p.state.take(e)
	if e.Type == rollout.EventStepSkip {
		p.skipped[e.Step] = true
	}
	line := p.line(e)
	if line != "" {
		line = unbroken(p.style.paint(faint, clock(p.state.elapsed(e.Time))) + "  " + line)
	}
	if p.live != nil {
		p.live.event(e, line)
		return
	}
	p.say(line)
}

func eventLine(e rollout.Event) any {
	return struct {
		FormatVersion string `json:"format_version"`
		rollout.Event
	}{planner.FormatVersion, e}
}

func (p *Progress) say(line string) {
	if line != "" {
		p.last = p.now()
		p.style.text(p.err, line, narrationHang)
	}
}

const narrationHang = 8

func (p *Progress) beat(stop <-chan struct{}) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			return
		case <-tick.C:
			p.beatIfDue(p.now())
		}
	}
}

func (p *Progress) beatIfDue(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.last) >= Heartbeat && !p.state.started.IsZero() {
		p.say(p.style.paint(faint, clock(p.state.elapsed(now))) + "  " + p.state.heartbeat(now))
	}
}

func (r *runState) heartbeat(now time.Time) string {
	parts := []string{"still running: " + steps(r)}
	for _, s := range r.running {
		part := fmt.Sprintf("%s (%s)", s.summary, Briefly(now.Sub(s.since)))
		if s.waits != "" {
			part += ", " + s.waits
		}
		parts = append(parts, part)
	}
	if e := r.tolerance(); e != nil {
		parts = append(parts, "the database "+e.String())
	}
	return strings.Join(parts, "; ")
}

func clock(d time.Duration) string {
	d = max(0, d).Round(time.Second)
	return fmt.Sprintf("%3d:%02d", int(d.Minutes()), int(d.Seconds())%60)
}

func (p *Progress) line(e rollout.Event) string {
	s := p.style
	place := s.paint(faint, fmt.Sprintf("%*d/%d", len(fmt.Sprint(e.Total)), e.Number, e.Total))
	switch e.Type {
	case rollout.EventStepStart:
		if p.live != nil {
			return "" // the live display shows the running step
		}
		return place + "  " + e.Message
	case rollout.EventStepWait:
		if p.live != nil {
			return ""
		}
		return place + "  " + s.paint(faint, "  "+e.Message)
	case rollout.EventStepDone:
		return place + "  " + s.paint(green, s.sign("✓", "ok")+" "+e.Message) + s.paint(faint, took(e.Elapsed))
	case rollout.EventStepSkip:
		return place + "  " + s.paint(faint, s.sign("–", "-")+" already done: "+e.Message)
	case rollout.EventStepFail:
		what, _, _ := strings.Cut(e.Message, ": ") // the final error gives the reason
		return place + "  " + s.paint(red, s.sign("✗", "failed:")+" "+what)
	case rollout.EventFault:
		return place + "  " + s.paint(red, e.Message)
	case rollout.EventNote:
		return s.paint(yellow, "note: ") + e.Message
	case rollout.EventRunStart, rollout.EventRunEnd, rollout.EventHealth:
		return ""
	}
	return string(e.Type) + " " + e.Message
}

func took(d time.Duration) string {
	if d < time.Second {
		return ""
	}
	return " (" + d.Round(100*time.Millisecond).String() + ")"
}

// Close stops the display and the heartbeat, and releases the terminal. It is idempotent.
func (p *Progress) Close() {
	p.mu.Lock()
	live, stop := p.live, p.stop
	p.live, p.stop = nil, nil
	p.mu.Unlock()
	if stop != nil {
		close(stop)
		p.ended.Wait()
	}
	if live != nil {
		live.end()
	}
}

// End closes the printer and prints a short summary last, for callers that keep only the end of the output.
func (p *Progress) End(err error) {
	p.Close()
	if p.json {
		return // the run_end event has the outcome
	}
	var stopped *rollout.Stopped
	elapsed := Briefly(p.state.elapsed(p.now()))
	switch {
	case err == nil:
		p.summary(p.style.paint(green, p.operation+" complete") + " in " + elapsed + ": " + results(p.plan,
			p.skipped) + "." + putOffSummary(p.plan))
	case errors.As(err, &stopped):
		p.summary(p.style.paint(red, p.operation+" stopped") + " after " + elapsed + ": " + steps(&p.state) + ". Completed steps were " +
			"not rolled back.")
	}
}

// summary prints the outcome, followed by the fault tolerance if it is known.
func (p *Progress) summary(outcome string) {
	switch e := p.state.tolerance(); {
	case e == nil:
	case !e.Available():
		outcome += " The database has no quorum."
	case e.Strongest() == regions.FailureNone:
		outcome += " Tolerates no further failure."
	default:
		outcome += " Tolerates the loss of one " + string(e.Strongest()) + "."
	}
	p.style.text(p.out, outcome, narrationHang)
}
