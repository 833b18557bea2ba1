package drill

import (
	"fmt"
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
	// Lasts is the intended duration of the failure, or 0 if the target recovers by itself.
	Lasts time.Duration `json:"lasts_ns,omitempty"`
}

// Writes is the result of checking for lost writes.
type Writes struct {
	Acknowledged int    `json:"acknowledged"`
	Lost         int    `json:"lost"`             // acknowledged, but missing at the end
	Unread       string `json:"unread,omitempty"` // why the check failed; empty: it succeeded
}

// Finding holds everything that a drill observed.
type Finding struct {
	Accounts []Account
	Times    Times
	Writes   *Writes // nil: writes were not audited
	Aborted  string  // why the drill was aborted; empty: it was not
}

// Account summarises the samples of one Prober.
type Account struct {
	Probe    string        `json:"probe"`
	From     string        `json:"from,omitempty"` // the source region; empty: the machine that runs quorate
	Interval time.Duration `json:"interval_ns"`
	Samples  int           `json:"samples"`
	Outages  []Outage      `json:"outages,omitempty"`
	Unseen   time.Duration `json:"unseen_ns"`          // resolution: a shorter outage may be undetected
	Blind    time.Duration `json:"blind_ns,omitempty"` // time for which probes were skipped
}

// NewAccount builds the report from a Prober's samples.
func NewAccount(probe, from string, interval time.Duration, samples []Sample) Account {
	return Account{
		Probe: probe, From: from, Interval: interval, Samples: len(samples),
		Outages: Outages(samples), Unseen: Unseen(samples), Blind: Blind(samples, interval),
	}
}

// Times holds the timestamps of a drill's phases.
type Times struct {
	Begun  time.Time `json:"begun"`
	Struck time.Time `json:"struck,omitzero"` // the failure was injected; zero: never
	Ended  time.Time `json:"ended,omitzero"`  // the failure was reverted
	Whole  time.Time `json:"whole,omitzero"`  // all replicas had recovered
}

// Recovery bounds the time from the failure until all probes succeeded again.
type Recovery struct {
	Least time.Duration `json:"least_ns"`
	Most  time.Duration `json:"most_ns"`
	Never bool          `json:"never,omitempty"` // a probe was still failing at the end
	// Returned is true if a probe recovered only after the failure was reverted.
	Returned bool `json:"returned,omitempty"`
}

// before reports whether an outage is unrelated to the failure: it ended before the injection, or started before it and never ended.
func (t Times) before(o Outage) bool {
	if o.Before.IsZero() {
		return o.Failed.Before(t.Struck)
	}
	return o.Before.Before(t.Struck)
}

func (t Times) after(o Outage) bool { return !t.Ended.IsZero() && o.After.After(t.Ended) }

// Recovered returns the slowest recovery in all reports. It considers outages that ended after the failure was injected and started
// before it was reverted.
func Recovered(accounts []Account, at Times) Recovery {
	var r Recovery
	for _, a := range accounts {
		for _, o := range a.Outages {
			if at.before(o) || at.after(o) {
				continue
			}
			r.Least = max(r.Least, o.Failing.Sub(at.Struck))
			r.Most = max(r.Most, o.Before.Sub(at.Struck))
			r.Never = r.Never || o.Before.IsZero()
			r.Returned = r.Returned || !at.Ended.IsZero() && o.Before.After(at.Ended)
		}
	}
	return r
}

// Judge compares the measurements with the objectives, and returns a verdict and its reasons.
func Judge(aimed Objectives, f Finding) (Verdict, []string) {
	if f.Aborted != "" {
		return Aborted, []string{f.Aborted}
	}
	if f.Times.Struck.IsZero() {
		return Aborted, []string{"no failure was injected"}
	}
	j := judge{aimed: aimed}
	j.recovery(Recovered(f.Accounts, f.Times))
	for _, a := range f.Accounts {
		j.account(a, f.Times)
	}
	j.writes(f.Writes)
	switch {
	case len(j.failed) > 0:
		return Failed, j.failed
	case len(j.unclear) > 0:
		return Inconclusive, j.unclear
	}
	return Passed, nil
}

type judge struct {
	aimed           Objectives
	failed, unclear []string
}

func (j *judge) fail(format string, args ...any) {
	j.failed = append(j.failed, fmt.Sprintf(format, args...))
}

func (j *judge) doubt(format string, args ...any) {
	j.unclear = append(j.unclear, fmt.Sprintf(format, args...))
}

func (j *judge) recovery(r Recovery) {
	switch {
	case r.Never:
		j.fail("at least one probe was still failing when the drill finished")
	case r.Least > j.aimed.Recover:
		j.fail("recovery took at least %s, which exceeds the recovery time objective of %s", round(r.Least), j.aimed.Recover)
	case r.Returned && j.aimed.Lasts > 0:
		j.doubt("the recovery time objective of %s could not be verified. The drill reverted the failure after %s, before the service "+
			"had recovered. Re-run the drill with a longer --duration", j.aimed.Recover, j.aimed.Lasts)
	case r.Most > j.aimed.Recover:
		j.doubt("recovery took between %s and %s, so it may have exceeded the recovery time objective of %s", round(r.Least),
			round(r.Most), j.aimed.Recover)
	}
}

func (j *judge) account(a Account, at Times) {
	for _, o := range a.Outages {
		switch open := o.Before.IsZero(); {
		case at.before(o) && open:
			j.doubt("the probe of %s was already failing before the failure was injected: %s", a.title(), o.Error)
		case at.before(o) && o.atMost() > j.aimed.Recover:
			j.doubt("the probe of %s already failed for up to %s before the failure was injected: %s", a.title(), round(o.atMost()),
				o.Error)
		case at.after(o) && open && o.Least() > j.aimed.Recover:
			j.fail("the probe of %s started failing after the failure was reverted, and did not recover: %s", a.title(), o.Error)
		case at.after(o) && open:
			j.doubt("the probe of %s was failing when the drill finished: %s", a.title(), o.Error)
		default:
			continue
		}
		break
	}
	if a.Unseen > j.aimed.Recover {
		j.doubt("the probe of %s took no measurements for %s, so an outage in that period would have gone unnoticed", a.title(),
			round(a.Unseen))
	}
}

func (j *judge) writes(w *Writes) {
	switch {
	case w == nil:
	case w.Unread != "":
		j.doubt("could not check for lost writes: %s", w.Unread)
	case w.Acknowledged == 0:
		j.doubt("could not check for lost writes: the database acknowledged none of the test writes")
	case w.Lost > j.aimed.Lost:
		j.fail("%d of %d acknowledged writes were lost", w.Lost, w.Acknowledged)
	}
}

func (a Account) title() string {
	if a.From == "" {
		return a.Probe
	}
	return a.Probe + " from " + a.From
}

func round(d time.Duration) time.Duration { return d.Round(10 * time.Millisecond) }
