package drill

import (
	"fmt"
	"time"
)

// Verdict is how a drill ended, in a word.
type Verdict string

// The verdicts.
const (
	Passed       Verdict = "passed"
	Failed       Verdict = "failed"
	Aborted      Verdict = "aborted"      // the failure was ended early, or never came
	Inconclusive Verdict = "inconclusive" // what was seen allows both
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

// Objectives are the aims with which the result of a drill is compared.
type Objectives struct {
	// Recover is how long after a failure the service may take to answer everywhere again; 0: no outage may be seen.
	Recover time.Duration `json:"recover_ns"`
	// Lost is how many acknowledged writes may be gone.
	Lost int `json:"lost"`
	// Lasts is for how long something was to be lost; 0: it came back at once, by itself.
	Lasts time.Duration `json:"lasts_ns,omitempty"`
}

// Writes says what became of the writes of a drill that audits them.
type Writes struct {
	Acknowledged int    `json:"acknowledged"`
	Lost         int    `json:"lost"`             // acknowledged, and gone at the end
	Unread       string `json:"unread,omitempty"` // why it is not known which are gone; empty: it is known
}

// Finding is what a drill has found out.
type Finding struct {
	Accounts []Account
	Times    Times
	Writes   *Writes // nil: none were audited
	Aborted  string  // why it ended early; empty: it did not
}

// Account is what one prober saw.
type Account struct {
	Probe    string        `json:"probe"`
	From     string        `json:"from,omitempty"` // the region that asked; empty: the machine that runs quorate
	Interval time.Duration `json:"interval_ns"`
	Samples  int           `json:"samples"`
	Outages  []Outage      `json:"outages,omitempty"`
	Unseen   time.Duration `json:"unseen_ns"`          // an outage shorter than this may not have been seen
	Blind    time.Duration `json:"blind_ns,omitempty"` // for how long nothing was asked
}

// NewAccount sums up what a prober saw.
func NewAccount(probe, from string, interval time.Duration, samples []Sample) Account {
	return Account{
		Probe: probe, From: from, Interval: interval, Samples: len(samples),
		Outages: Outages(samples), Unseen: Unseen(samples), Blind: Blind(samples, interval),
	}
}

// Times are the moments of a drill.
type Times struct {
	Begun  time.Time `json:"begun"`
	Struck time.Time `json:"struck,omitzero"` // the failure began; zero: it never did
	Ended  time.Time `json:"ended,omitzero"`  // it was taken back
	Whole  time.Time `json:"whole,omitzero"`  // every replica was back
}

// Recovery is how long after the failure the service answered everywhere again, within bounds.
type Recovery struct {
	Least time.Duration `json:"least_ns"`
	Most  time.Duration `json:"most_ns"`
	Never bool          `json:"never,omitempty"` // some prober got no answer until the end
	// Returned says that some prober got no answer until what was lost came back.
	Returned bool `json:"returned,omitempty"`
}

// before tells whether an outage has nothing to do with the failure: it was over by then, or had begun before and never
// ended.
func (t Times) before(o Outage) bool {
	if o.Before.IsZero() {
		return o.Failed.Before(t.Struck)
	}
	return o.Before.Before(t.Struck)
}

// after tells whether an outage began once the failure was taken back.
func (t Times) after(o Outage) bool { return !t.Ended.IsZero() && o.After.After(t.Ended) }

// Recovered finds the latest recovery of all accounts. It looks at outages that ended after the failure and began
// before that was taken back.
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

// Judge returns a verdict and the reasons for it.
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
