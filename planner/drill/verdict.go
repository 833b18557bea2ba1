package drill

import (
	"fmt"
	"slices"
	"time"
)

// Verdict is the outcome of a drill.
type Verdict string

// The verdicts.
const (
	Passed       Verdict = "passed"
	Failed       Verdict = "failed"
	Aborted      Verdict = "aborted"      // the failure was reverted early, or never injected
	Inconclusive Verdict = "inconclusive" // the measurements allow both a pass and a failure
)

// String returns the verdict as part of a sentence, after "the drill".
func (v Verdict) String() string {
	switch v {
	case Aborted:
		return "was aborted"
	case Inconclusive:
		return "was inconclusive"
	case Passed, Failed:
	}
	return string(v)
}

// Objectives are the recovery objectives that a drill is evaluated against.
type Objectives struct {
	// Recover is the recovery time objective (RTO). If it is 0, no outage may be observed.
	Recover time.Duration `json:"recover_ns"`
	// Lost is the number of acknowledged writes that may be lost.
	Lost int `json:"lost"`
	// Duration is the intended duration of the failure, or 0 if the target recovers by itself.
	Duration time.Duration `json:"lasts_ns,omitempty"`
}

// WriteAudit is the result of checking for lost writes.
type WriteAudit struct {
	Acknowledged int    `json:"acknowledged"`
	Lost         int    `json:"lost"`             // acknowledged, but missing at the end
	Unread       string `json:"unread,omitempty"` // why the check failed; empty: it succeeded
	// Attempts are the test writes. They run one at a time, so they bound an outage only from below.
	Attempts []Sample `json:"-"`
}

// Measurements holds everything that a drill observed.
type Measurements struct {
	Accounts []ProbeReport
	Times    Timeline
	Writes   *WriteAudit // nil: writes were not audited
	Aborted  string      // why the drill was aborted; empty: it was not
	// NotRecovered is why the replicas did not come back as they were; empty: they did, or the drill does not check it.
	NotRecovered string
}

// ProbeReport summarises the samples of one Prober.
type ProbeReport struct {
	Probe      string        `json:"probe"`
	From       string        `json:"from,omitempty"` // the source region; empty: the machine that runs quorate
	Interval   time.Duration `json:"interval_ns"`
	Samples    int           `json:"samples"`
	Outages    []Outage      `json:"outages,omitempty"`
	Resolution time.Duration `json:"unseen_ns"`          // resolution: a shorter outage may be undetected
	Skipped    time.Duration `json:"blind_ns,omitempty"` // time for which probes were skipped
	// Stopped is the time after which the probe took no measurement, if that was before the end. Error is why it last could not run.
	Stopped time.Time `json:"stopped,omitzero"`
	Error   string    `json:"error,omitempty"`
}

// NewProbeReport builds the report from a Prober's samples.
func NewProbeReport(probe, from string, interval time.Duration, samples []Sample) ProbeReport {
	report := ProbeReport{
		Probe: probe, From: from, Interval: interval, Samples: len(samples),
		Outages: FindOutages(samples), Resolution: MeasurementResolution(samples), Skipped: SkippedProbeTime(samples, interval),
	}
	for i := len(samples) - 1; i >= 0 && samples[i].IsSkipped; i-- {
		report.Stopped, report.Error = samples[i].Sent, samples[i].Error
	}
	return report
}

// Timeline holds the timestamps of a drill's phases.
type Timeline struct {
	Begun        time.Time `json:"begun"`
	Struck       time.Time `json:"struck,omitzero"` // the failure was injected; zero: never
	Reverted     time.Time `json:"ended,omitzero"`  // the failure was reverted
	AllRecovered time.Time `json:"whole,omitzero"`  // all replicas had recovered
}

// Recovery bounds the time from the failure until all probes succeeded again.
type Recovery struct {
	Least time.Duration `json:"least_ns"`
	Most  time.Duration `json:"most_ns"`
	Never bool          `json:"never,omitempty"` // a probe was still failing at the end
	// Returned is true if a probe recovered only after the failure was reverted.
	Returned bool `json:"returned,omitempty"`
}

// predatesFailure reports whether an outage is unrelated to the failure: it ended before the injection, or started before it and never
// ended.
func (t Timeline) predatesFailure(o Outage) bool {
	if o.Before.IsZero() {
		return o.Failed.Before(t.Struck)
	}
	return o.Before.Before(t.Struck)
}

func (t Timeline) startsAfterRevert(o Outage) bool {
	return !t.Reverted.IsZero() && o.After.After(t.Reverted)
}

// MeasureRecovery returns the slowest recovery in all reports. It considers outages that ended after the failure was injected and started
// before it was reverted.
func MeasureRecovery(reports []ProbeReport, at Timeline) Recovery {
	var r Recovery
	for _, a := range reports {
		for _, o := range a.Outages {
			if at.predatesFailure(o) || at.startsAfterRevert(o) {
				continue
			}
			r.Least = max(r.Least, o.Failing.Sub(at.Struck))
			r.Most = max(r.Most, o.Before.Sub(at.Struck))
			r.Never = r.Never || o.Before.IsZero()
			r.Returned = r.Returned || !at.Reverted.IsZero() && o.Before.After(at.Reverted)
		}
	}
	return r
}

// Evaluate compares the measurements with the objectives, and returns a verdict and its reasons.
func Evaluate(objectives Objectives, f Measurements) (Verdict, []string) {
	if f.Aborted != "" {
		return Aborted, []string{f.Aborted}
	}
	if f.Times.Struck.IsZero() {
		return Aborted, []string{"no failure was injected"}
	}
	e := evaluator{objectives: objectives}
	if f.NotRecovered != "" {
		e.addFailure("%s", f.NotRecovered)
	}
	recovery := MeasureRecovery(f.Accounts, f.Times)
	e.checkRecoveryTime(recovery)
	for _, a := range f.Accounts {
		e.checkProbeReport(a, f.Times)
	}
	e.checkWriteLoss(f.Writes)
	if f.Writes != nil {
		e.checkWriteOutages(f.Writes.Attempts, f.Times, recovery)
	}
	switch {
	case len(e.failed) > 0:
		return Failed, e.failed
	case len(e.inconclusive) > 0:
		return Inconclusive, e.inconclusive
	}
	return Passed, nil
}

type evaluator struct {
	objectives           Objectives
	failed, inconclusive []string
}

func (e *evaluator) addFailure(format string, args ...any) {
	e.failed = append(e.failed, fmt.Sprintf(format, args...))
}

func (e *evaluator) addInconclusive(format string, args ...any) {
	e.inconclusive = append(e.inconclusive, fmt.Sprintf(format, args...))
}

func (e *evaluator) checkRecoveryTime(r Recovery) {
	switch {
	case r.Never:
		e.addFailure("at least one probe was still failing when the drill finished")
	case r.Least > e.objectives.Recover:
		e.addFailure("recovery took at least %s, which exceeds the recovery time objective of %s", roundDuration(r.Least),
			e.objectives.Recover)
	case r.Returned && e.objectives.Duration > 0:
		e.addInconclusive("the recovery time objective of %s could not be verified. The drill reverted the failure after %s, before the "+
			"service "+
			"had recovered. Re-run the drill with a longer --duration", e.objectives.Recover, e.objectives.Duration)
	case r.Most > e.objectives.Recover:
		e.addInconclusive("recovery took between %s and %s, so it may have exceeded the recovery time objective of %s",
			roundDuration(r.Least),
			roundDuration(r.Most), e.objectives.Recover)
	}
}

func (e *evaluator) checkProbeReport(a ProbeReport, at Timeline) {
	for _, o := range a.Outages {
		switch open := o.Before.IsZero(); {
		case at.predatesFailure(o) && open:
			e.addInconclusive("the probe of %s was already failing before the failure was injected: %s", a.displayName(), o.Error)
		case at.predatesFailure(o) && o.maxObservedDuration() > e.objectives.Recover:
			e.addInconclusive("the probe of %s already failed for up to %s before the failure was injected: %s", a.displayName(),
				roundDuration(o.maxObservedDuration()),
				o.Error)
		case at.startsAfterRevert(o) && o.MinDuration() > e.objectives.Recover:
			e.addFailure("the probe of %s failed for at least %s after the failure was reverted: %s", a.displayName(),
				roundDuration(o.MinDuration()), o.Error)
		case at.startsAfterRevert(o) && open:
			e.addInconclusive("the probe of %s was failing when the drill finished: %s", a.displayName(), o.Error)
		default:
			continue
		}
		break
	}
	if !a.Stopped.IsZero() && !a.Stopped.After(at.AllRecovered) {
		e.addInconclusive("the probe of %s stopped taking measurements before the replicas had recovered: %s", a.displayName(), a.Error)
	}
	if a.Resolution > e.objectives.Recover {
		e.addInconclusive("the probe of %s took no measurements for %s, so an outage in that period would have gone unnoticed",
			a.displayName(),
			roundDuration(a.Resolution))
	}
}

func (e *evaluator) checkWriteLoss(w *WriteAudit) {
	switch {
	case w == nil:
	case w.Unread != "":
		e.addInconclusive("could not check for lost writes: %s", w.Unread)
	case w.Acknowledged == 0:
		e.addInconclusive("could not check for lost writes: the database acknowledged none of the test writes")
	case w.Lost > e.objectives.Lost:
		e.addFailure("%d of %d acknowledged writes were lost", w.Lost, w.Acknowledged)
	}
}

// checkWriteOutages covers a database that serves the probes' reads, but accepts no writes.
func (e *evaluator) checkWriteOutages(attempts []Sample, at Timeline, probes Recovery) {
	for _, o := range FindOutages(attempts) {
		if !at.predatesFailure(o) && o.MinDuration() > e.objectives.Recover {
			e.addFailure("the test writes failed for at least %s, which exceeds the recovery time objective of %s: %s",
				roundDuration(o.MinDuration()), e.objectives.Recover, o.Error)
		}
	}
	unacknowledged := slices.Clone(attempts) // writes are also skipped while earlier ones hang
	for i := range unacknowledged {
		unacknowledged[i].IsSkipped = false
	}
	for _, o := range FindOutages(unacknowledged) {
		outlastsProbes := o.Failing.After(at.Struck.Add(probes.Most))
		switch {
		case o.MinDuration() > e.objectives.Recover:
			e.addInconclusive("no test write was acknowledged for at least %s: %s", roundDuration(o.MinDuration()), o.Error)
		case at.startsAfterRevert(o):
		case o.Before.IsZero():
			e.addInconclusive("the test writes were still failing when the drill finished: %s", o.Error)
		case e.objectives.Duration > 0 && o.Before.After(at.Reverted) && o.Failed.Before(at.Reverted) && outlastsProbes:
			e.addInconclusive("the test writes recovered only after the drill had reverted the failure: %s. Re-run the drill with a "+
				"longer --duration", o.Error)
		}
	}
}

func (a ProbeReport) displayName() string {
	if a.From == "" {
		return a.Probe
	}
	return a.Probe + " from " + a.From
}

func roundDuration(d time.Duration) time.Duration { return d.Round(10 * time.Millisecond) }
