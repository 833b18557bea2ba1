package planner

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// Outlook is what people want to know before they let a plan run. Nothing in the run depends on it.
type Outlook struct {
	Length Length `json:"length"`
	// Waits are the waits for people, for a time of day, and for programs of others.
	Waits []Await `json:"waits,omitempty"`
	Undo  Undo    `json:"undo"`
}

// Length is about how long a plan takes, without its waits.
type Length struct {
	Seconds int `json:"seconds"`
	// Start is the time that each replica was given to start. It is 0 if the plan starts none.
	Start int `json:"start_seconds,omitempty"`
	// Seen: the replicas that run took that long; otherwise it is an assumption.
	Seen bool `json:"start_seen,omitempty"`
	// Open is what comes on top, and for how long nobody knows, such as "copying data".
	Open []string `json:"open,omitempty"`
}

// Awaited is whom or what a run waits for before it takes a replica down.
type Awaited string

// What a run waits for.
const (
	AwaitResume       Awaited = "resume"       // somebody has paused all runs
	AwaitApproval     Awaited = "approval"     // rollout.approve lists the region
	AwaitWindow       Awaited = "window"       // rollout.windows
	AwaitCertificates Awaited = "certificates" // cert-manager issues them
)

// Await is one wait.
type Await struct {
	For Awaited `json:"for"`
	// Place is the region that needs an approval, or the cluster that needs certificates.
	Place string `json:"place,omitempty"`
	Why   string `json:"why,omitempty"` // who has paused all runs, and since when
	// Opens is when the next window opens; zero: one is open. Closes is when that one closes.
	Opens  time.Time `json:"opens,omitzero"`
	Closes time.Time `json:"closes,omitzero"`
	In     int       `json:"in_seconds,omitempty"` // from the plan until it opens
}

// usualStart is how long a replica takes to start if none was seen to; `quorate rehearse` assumes the same.
const usualStart = 30 * time.Second

// questions is how long the questions of a health check take, beside the time between them.
const questions = time.Second

// foresee adds the outlook to a plan that can run.
func foresee(pic *picture, d *draft) {
	if len(d.plan.Steps) == 0 || len(d.plan.Refusals) > 0 {
		return
	}
	noteRemovalEffects(pic, d)
	length := d.plan.length(pic.startTime())
	d.plan.Outlook = &Outlook{Length: length, Waits: pic.expectedWaits(d.plan, length), Undo: pic.undoInstructions(d.plan)}
}

// startTime returns how long the replicas that run took to start: the median, since one that lost its readiness later shows a
// time that is far too long. So does one that waited for others, but never more than a run would have waited.
func (pic *picture) startTime() (time.Duration, bool) {
	var took []time.Duration
	for _, state := range pic.answers {
		for _, pod := range state.Pods {
			start := pod.ReadySince.Sub(pod.Created)
			if pod.Up() && !pod.Created.IsZero() && start >= 0 && start <= pic.Topology.Spec.Rollout.TimeoutDuration() {
				took = append(took, max(start, time.Second)) // the API has whole seconds
			}
		}
	}
	if len(took) == 0 {
		return usualStart, false
	}
	slices.Sort(took)
	return took[len(took)/2], true
}

// length adds up the steps along the longest line of steps that need one another. A rehearsal comes to about the same
// (planner/fleet tests that), but takes minutes where there are many replicas.
func (p *Plan) length(start time.Duration, seen bool) Length {
	ends := map[string]time.Duration{}
	var out Length
	var last time.Duration
	for _, s := range p.Steps {
		var begins time.Duration
		for _, need := range s.Needs {
			begins = max(begins, ends[need])
		}
		lasts, starts := p.lasts(s, start)
		ends[s.ID] = begins + lasts
		last = max(last, ends[s.ID])
		if starts {
			out.Start, out.Seen = int(start.Seconds()), seen
		}
		if open := s.open(); open != "" && !slices.Contains(out.Open, open) {
			out.Open = append(out.Open, open)
		}
	}
	out.Seconds = int(last.Round(time.Second).Seconds())
	return out
}

// open returns what a step does for a time that nobody knows; empty if there is nothing like that.
func (s Step) open() string {
	if s.Payload.MovesData {
		return "data rebalancing"
	}
	return s.Traits().Open
}

// lasts returns how long a step takes, and whether that is because replicas start or end.
func (p *Plan) lasts(s Step, start time.Duration) (lasts time.Duration, starts bool) {
	t := s.Traits()
	if declared, is := s.declaredLength(); is {
		return declared, false
	}
	switch {
	case t.KeepsDisks && s.Payload.Condition == "":
		return start / 3, true // a pod ends, and nothing waits for another
	case t.Replicas != "" && t.Replicas != Ends && len(s.Payload.Targets) == 0 && !s.Disruptive():
		return 0, false // a step after it waits for them
	case s.Payload.Condition == ConditionRunning && !s.Disruptive():
		return start / 2, true // the other half is for getting ready
	case t.Replicas == Looks && !p.Promise.InForce:
		return 0, false // once there is a database, all get ready at once
	case s.Disruptive(), t.Replicas == Adds, t.Replicas == Ends, t.Whole, t.KeepsDisks:
		return start, true
	}
	return 0, false
}

// declaredLength returns how long a health check or a pause takes; false for other steps.
func (s Step) declaredLength() (time.Duration, bool) {
	declared, err := time.ParseDuration(s.Payload.Duration)
	if s.Traits().Gate {
		return declared + questions, err == nil
	}
	return declared, err == nil && s.Traits().Hook == ""
}

// expectedWaits returns a run's waits in order.
func (pic *picture) expectedWaits(p *Plan, length Length) []Await {
	var out []Await
	for _, s := range p.Steps {
		if s.Payload.AskedAnew {
			out = append(out, Await{For: AwaitCertificates, Place: s.Cluster})
		}
	}
	if by := regions.Paused(pic.answers); by != nil && p.Summary.Disruptive+p.Summary.Added > 0 &&
		!slices.ContainsFunc(p.Steps, func(s Step) bool { return s.StopsOnPause() || s.Payload.Replaces }) {
		out = append(out, Await{For: AwaitResume, Why: regions.OneLine(by.Reason())})
	}
	if window := pic.maintenanceWindowWait(p, length); window != nil {
		out = append(out, *window)
	}
	for _, s := range p.Steps {
		for _, region := range pic.regionsOf(s) {
			approval := Await{For: AwaitApproval, Place: region}
			if slices.Contains(pic.Topology.Spec.Rollout.Approve, region) && pic.asksFirst(p, s) && !slices.Contains(out, approval) {
				out = append(out, approval)
			}
		}
	}
	return out
}

// regionsOf returns the regions in which a step has to be allowed. Members that leave together may be of several.
func (pic *picture) regionsOf(s Step) []string {
	out := []string{s.Region}
	if s.Traits().Removes {
		for _, id := range s.Payload.Targets {
			out = append(out, pic.Topology.RegionOf(id.Cluster))
		}
	}
	return out
}

// maintenanceWindowWait returns the window that a run waits for, or the one that closes before the run can finish. Otherwise it returns
// nil.
func (pic *picture) maintenanceWindowWait(p *Plan, length Length) *Await {
	if pic.Now.IsZero() || !slices.ContainsFunc(p.Steps, func(s Step) bool { return pic.asksFirst(p, s) }) {
		return nil
	}
	rollout := pic.Topology.Spec.Rollout
	if opens := rollout.Opens(pic.Now); !opens.IsZero() {
		return &Await{For: AwaitWindow, Opens: opens, Closes: rollout.Closes(opens), In: int(opens.Sub(pic.Now).Seconds())}
	}
	closes, ends := rollout.Closes(pic.Now), pic.Now.Add(time.Duration(length.Seconds)*time.Second)
	if closes.IsZero() || !closes.Before(ends) {
		return nil
	}
	return &Await{For: AwaitWindow, Closes: closes}
}

// asksFirst reports whether a step waits for approvals and windows, by the rules of the engine (planner/rollout/permission.go):
// what mends replicas, takes back an update or is a drill does not.
func (pic *picture) asksFirst(p *Plan, s Step) bool {
	t := s.Traits()
	switch {
	case pic.GoesBack, !p.Promise.InForce, t.Calm, s.Payload.Missing, s.Payload.Together:
		return false
	case s.Payload.Replaces:
		return slices.ContainsFunc(s.Disrupts, pic.serves)
	case t.Replicas == Adds, t.Replicas == Regroups && t.Removes:
		return !slices.ContainsFunc(regions.Moving(pic.answers...), func(m regions.Move) bool {
			return slices.Contains(s.Payload.Targets, m.Replica) // an earlier run was allowed to begin it
		})
	}
	return t.Replicas == Restarts && slices.ContainsFunc(s.Disrupts, pic.serves)
}
