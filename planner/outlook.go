package planner

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// Outlook tells the user how long a run takes, what it waits for, and how to undo it. The run does not depend on it.
type Outlook struct {
	Length Length `json:"length"`
	// Waits are the waits for approvals, maintenance windows and external controllers.
	Waits []Await `json:"waits,omitempty"`
	Undo  Undo    `json:"undo"`
}

// Length is the approximate duration of a plan, excluding its waits.
type Length struct {
	Seconds int `json:"seconds"`
	// Start is the startup time assumed for each replica. It is 0 if the plan starts none.
	Start int `json:"start_seconds,omitempty"`
	// Seen is set if Start was measured on the running replicas.
	Seen bool `json:"start_seen,omitempty"`
	// Open lists additional work of unknown duration, such as "data rebalancing".
	Open []string `json:"open,omitempty"`
}

// Awaited is what a run waits for before it takes a replica down.
type Awaited string

// The wait reasons.
const (
	AwaitResume       Awaited = "resume"       // the deployment is paused
	AwaitApproval     Awaited = "approval"     // rollout.approve lists the region
	AwaitWindow       Awaited = "window"       // rollout.windows
	AwaitCertificates Awaited = "certificates" // cert-manager has yet to issue them
)

// Await is one wait in a run.
type Await struct {
	For Awaited `json:"for"`
	// Place is the region that needs an approval, or the cluster that needs certificates.
	Place string `json:"place,omitempty"`
	Why   string `json:"why,omitempty"` // who paused the deployment, and when
	// Opens is when the next window opens, or zero if one is open. Closes is when that window closes.
	Opens  time.Time `json:"opens,omitzero"`
	Closes time.Time `json:"closes,omitzero"`
	In     int       `json:"in_seconds,omitempty"` // seconds from planning until the window opens
}

// usualStart is used if no startup was observed. `quorate rehearse` assumes the same value.
const usualStart = 30 * time.Second

// questions is how long the queries of a health check take, excluding the interval between them.
const questions = time.Second

// foresee sets Plan.Outlook for a plan that can run.
func foresee(pic *picture, d *draft) {
	if len(d.plan.Steps) == 0 || len(d.plan.Refusals) > 0 {
		return
	}
	noteRemovalEffects(pic, d)
	length := d.plan.length(pic.startTime())
	d.plan.Outlook = &Outlook{Length: length, Waits: pic.expectedWaits(d.plan, length), Undo: pic.undoInstructions(d.plan)}
}

// startTime measures the running replicas. It uses the median and ignores values above rollout.timeout, because a replica that lost
// readiness later, or waited for others, shows too long a time.
func (pic *picture) startTime() (time.Duration, bool) {
	var took []time.Duration
	for _, state := range pic.answers {
		for _, pod := range state.Pods {
			start := pod.ReadySince.Sub(pod.Created)
			if pod.Up() && !pod.Created.IsZero() && start >= 0 && start <= pic.Topology.Spec.Rollout.TimeoutDuration() {
				took = append(took, max(start, time.Second)) // API timestamps have whole seconds
			}
		}
	}
	if len(took) == 0 {
		return usualStart, false
	}
	slices.Sort(took)
	return took[len(took)/2], true
}

// length sums the step durations along the critical path. A rehearsal gives about the same result (tested in planner/fleet), but takes
// minutes with many replicas.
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

// open names the step's work of unknown duration, if any.
func (s Step) open() string {
	if s.Payload.MovesData {
		return "data rebalancing"
	}
	return s.Traits().Open
}

// lasts also reports whether the duration comes from replicas starting or stopping.
func (p *Plan) lasts(s Step, start time.Duration) (lasts time.Duration, starts bool) {
	t := s.Traits()
	if declared, is := s.declaredLength(); is {
		return declared, false
	}
	switch {
	case t.KeepsDisks && s.Payload.Condition == "":
		return start / 3, true // a pod terminates, and the step does not wait for a new one
	case t.Replicas != "" && t.Replicas != Ends && len(s.Payload.Targets) == 0 && !s.Disruptive():
		return 0, false // a later step waits for the replicas
	case s.Payload.Condition == ConditionRunning && !s.Disruptive():
		return start / 2, true // becoming ready takes the other half
	case t.Replicas == Looks && !p.Promise.InForce:
		return 0, false // all replicas become ready together after the initialisation
	case s.Disruptive(), t.Replicas == Adds, t.Replicas == Ends, t.Whole, t.KeepsDisks:
		return start, true
	}
	return 0, false
}

// declaredLength returns the duration of a health check, a soak or a fault, and false for other steps.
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

// regionsOf returns the regions that may have to approve a step. Members that are removed together may be in several.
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

// asksFirst mirrors the engine's rules (planner/rollout): repairs, rollbacks and drills need neither.
func (pic *picture) asksFirst(p *Plan, s Step) bool {
	t := s.Traits()
	switch {
	case pic.GoesBack, !p.Promise.InForce, t.Calm, s.Payload.Missing, s.Payload.Together:
		return false
	case s.Payload.Replaces:
		return slices.ContainsFunc(s.Disrupts, pic.serves)
	case t.Replicas == Adds, t.Replicas == Regroups && t.Removes:
		return !slices.ContainsFunc(regions.Moving(pic.answers...), func(m regions.Move) bool {
			return slices.Contains(s.Payload.Targets, m.Replica) // an earlier run was already allowed to start it
		})
	}
	return t.Replicas == Restarts && slices.ContainsFunc(s.Disrupts, pic.serves)
}
