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

// ProgressPrinter shows a run as it happens: as progress lines with a live display on a terminal, as plain lines elsewhere, or as JSON
// lines on standard output.
type ProgressPrinter struct {
	mu            sync.Mutex
	out, err      io.Writer
	style         Style
	json          bool
	now           func() time.Time
	state         runState
	live          *liveDisplay
	lastLineAt    time.Time
	stop          chan struct{} // stops the heartbeat; nil once closed
	heartbeatDone sync.WaitGroup

	plan      *planner.Plan
	operation string          // the run's name in the summary
	skipped   map[string]bool // steps that were done before this run
}

// OutputOptions controls where and how a run is printed.
type OutputOptions struct {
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

// HeartbeatInterval is the longest time without a progress line during a run.
const HeartbeatInterval = 30 * time.Second

// NewProgressPrinter returns a printer for a plan's run. The caller must close it.
func NewProgressPrinter(t OutputOptions, plan *planner.Plan) *ProgressPrinter {
	p := &ProgressPrinter{
		out: t.Out, err: t.Err, style: t.Style, json: t.JSON, now: t.Now, lastLineAt: t.Now(), stop: make(chan struct{}),
		state: newRunState(plan), plan: plan, operation: operationName(plan, t.Rollback), skipped: map[string]bool{},
	}
	switch {
	case t.JSON:
	case t.Screen != nil:
		state := newRunState(plan)
		p.live = startLiveDisplay(t.Screen, t.Style, &state, t.Now)
	default:
		stop := p.stop
		p.heartbeatDone.Go(func() { p.runHeartbeat(stop) })
	}
	return p
}

// Event prints one event. Write errors are ignored, because a closed pipe must not stop a run and the journal records everything.
func (p *ProgressPrinter) Event(e rollout.Event) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.json {
		_ = json.NewEncoder(p.out).Encode(eventJSONLine(e))
		return
	}
	p.state.applyEvent(e)
	if e.Type == rollout.EventStepSkip {
		p.skipped[e.Step] = true
	}
	line := p.formatEvent(e)
	if line != "" {
		line = sanitizeLine(p.style.colourise(ansiFaint, formatElapsed(p.state.elapsedSinceStart(e.Time))) + "  " + line)
		line = p.style.Suggestions.Complete(line)
	}
	if p.live != nil {
		p.live.handleEvent(e, line)
		return
	}
	p.printLine(line)
}

func eventJSONLine(e rollout.Event) any {
	return struct {
		FormatVersion string `json:"format_version"`
		rollout.Event
	}{planner.FormatVersion, e}
}

func (p *ProgressPrinter) printLine(line string) {
	if line != "" {
		p.lastLineAt = p.now()
		p.style.writeWrapped(p.err, line, progressHangingIndent)
	}
}

const progressHangingIndent = 8

func (p *ProgressPrinter) runHeartbeat(stop <-chan struct{}) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-stop:
			return
		case <-tick.C:
			p.printHeartbeatIfDue(p.now())
		}
	}
}

func (p *ProgressPrinter) printHeartbeatIfDue(now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.lastLineAt) >= HeartbeatInterval && !p.state.started.IsZero() {
		p.printLine(p.style.colourise(ansiFaint, formatElapsed(p.state.elapsedSinceStart(now))) + "  " + p.state.heartbeatText(now))
	}
}

func (r *runState) heartbeatText(now time.Time) string {
	parts := []string{"still running: " + describeStepProgress(r)}
	for _, s := range r.running {
		part := fmt.Sprintf("%s (%s)", s.summary, FormatDuration(now.Sub(s.since)))
		if s.waitingFor != "" {
			part += ", " + s.waitingFor
		}
		parts = append(parts, part)
	}
	if e := r.currentFaultTolerance(); e != nil {
		parts = append(parts, "the database "+e.String())
	} else if r.hasFailedHealthCheck() {
		parts = append(parts, "the fault tolerance is "+DescribeUnknownTolerance(r.health))
	}
	return strings.Join(parts, "; ")
}

func formatElapsed(d time.Duration) string {
	d = max(0, d).Round(time.Second)
	return fmt.Sprintf("%3d:%02d", int(d.Minutes()), int(d.Seconds())%60)
}

func (p *ProgressPrinter) formatEvent(e rollout.Event) string {
	s := p.style
	position := s.colourise(ansiFaint, fmt.Sprintf("%*d/%d", len(fmt.Sprint(e.Total)), e.Number, e.Total))
	switch e.Type {
	case rollout.EventStepStart:
		if p.live != nil {
			return "" // the live display shows the running step
		}
		return position + "  " + e.Message
	case rollout.EventStepWait:
		if p.live != nil {
			return ""
		}
		return position + "  " + s.colourise(ansiFaint, "  "+e.Message)
	case rollout.EventStepDone:
		return position + "  " + s.colourise(ansiGreen, s.symbol("✓", "ok")+" "+e.Message) + s.colourise(ansiFaint,
			durationSuffix(e.Elapsed))
	case rollout.EventStepSkip:
		return position + "  " + s.colourise(ansiFaint, s.symbol("–", "-")+" already done: "+e.Message)
	case rollout.EventStepFail:
		what, _, _ := strings.Cut(e.Message, ": ") // the final error gives the reason
		return position + "  " + s.colourise(ansiRed, s.symbol("✗", "failed:")+" "+what)
	case rollout.EventFault:
		return position + "  " + s.colourise(ansiRed, e.Message)
	case rollout.EventNote:
		return s.colourise(ansiYellow, "note: ") + e.Message
	case rollout.EventRunStart, rollout.EventRunEnd, rollout.EventHealth:
		return ""
	}
	return string(e.Type) + " " + e.Message
}

func durationSuffix(d time.Duration) string {
	if d < time.Second {
		return ""
	}
	return " (" + d.Round(100*time.Millisecond).String() + ")"
}

// Close stops the display and the heartbeat, and releases the terminal. It is idempotent.
func (p *ProgressPrinter) Close() {
	p.mu.Lock()
	live, stop := p.live, p.stop
	p.live, p.stop = nil, nil
	p.mu.Unlock()
	if stop != nil {
		close(stop)
		p.heartbeatDone.Wait()
	}
	if live != nil {
		live.stop()
	}
}

// Finish closes the printer and prints a short summary last, for callers that keep only the end of the output.
func (p *ProgressPrinter) Finish(err error) {
	p.Close()
	if p.json {
		return // the run_end event has the outcome
	}
	var stopped *rollout.StoppedError
	elapsed := FormatDuration(p.state.elapsedSinceStart(p.now()))
	switch {
	case err == nil:
		p.printSummary(p.style.colourise(ansiGreen, p.operation+" complete") + " in " + elapsed + ": " + describeRunResults(p.plan,
			p.skipped) + "." + describeDeferredCount(p.plan))
	case errors.As(err, &stopped):
		outcome := p.style.colourise(ansiRed, p.operation+" stopped") + " after " + elapsed + ": " + describeStepProgress(&p.state) + "."
		if _, isDrill := p.plan.Request.(planner.Drill); !isDrill { // a drill reverts its failure, and its error has the result
			outcome += " Completed steps were not rolled back."
		}
		p.printSummary(outcome)
	}
}

// printSummary prints the outcome and the fault tolerance.
func (p *ProgressPrinter) printSummary(outcome string) {
	switch e := p.state.currentFaultTolerance(); {
	case p.state.hasFailedHealthCheck():
		outcome += " The fault tolerance is " + DescribeUnknownTolerance(p.state.health) + "."
	case e == nil:
	case !e.HasQuorum() && HasUnreachableReplicas(p.state.health):
		outcome += " Too few replicas are reachable to confirm a quorum."
	case !e.HasQuorum():
		outcome += " The database has no quorum."
	case e.LargestTolerated() == regions.FailureNone:
		outcome += " Tolerates no further failure."
	default:
		outcome += " Tolerates the loss of one " + string(e.LargestTolerated()) + e.Condition() + "."
	}
	p.style.writeWrapped(p.out, outcome, progressHangingIndent)
}
