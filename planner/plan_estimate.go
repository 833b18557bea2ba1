package planner

import (
	"slices"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// RunEstimate tells the user how long a run takes, what it waits for, and how to undo it. The run does not depend on it.
type RunEstimate struct {
	Length DurationEstimate `json:"length"`
	// Waits are the waits for approvals, maintenance windows and external controllers.
	Waits []ExpectedWait `json:"waits,omitempty"`
	Undo  Undo           `json:"undo"`
}

// DurationEstimate is the approximate duration of a plan, excluding its waits.
type DurationEstimate struct {
	Seconds int `json:"seconds"`
	// Start is the startup time assumed for each replica. It is 0 if the plan starts none.
	Start int `json:"start_seconds,omitempty"`
	// Seen is set if Start was measured on the running replicas.
	Seen bool `json:"start_seen,omitempty"`
	// Open lists additional work of unknown duration, such as "data rebalancing".
	Open []string `json:"open,omitempty"`
}

// WaitReason is what a run waits for before it takes a replica down.
type WaitReason string

// The wait reasons.
const (
	AwaitResume       WaitReason = "resume"       // the deployment is paused
	AwaitApproval     WaitReason = "approval"     // rollout.approve lists the region
	AwaitWindow       WaitReason = "window"       // rollout.windows
	AwaitCertificates WaitReason = "certificates" // cert-manager has yet to issue them
)

// ExpectedWait is one wait in a run.
type ExpectedWait struct {
	For WaitReason `json:"for"`
	// Place is the region that needs an approval, or the cluster that needs certificates.
	Place string `json:"place,omitempty"`
	Why   string `json:"why,omitempty"` // who paused the deployment, and when
	// Opens is when the next window opens, or zero if one is open. Closes is when that window closes.
	Opens  time.Time `json:"opens,omitzero"`
	Closes time.Time `json:"closes,omitzero"`
	In     int       `json:"in_seconds,omitempty"` // seconds from planning until the window opens
}

// defaultStartupTime is used if no startup was observed. `quorate rehearse` assumes the same value.
const defaultStartupTime = 30 * time.Second

// healthQueryTime is how long the queries of a health check take, excluding the interval between them.
const healthQueryTime = time.Second

// estimateRun sets Plan.Estimate for a plan that can run.
func estimateRun(ps *planState, b *planBuilder) {
	if len(b.plan.Steps) == 0 || len(b.plan.Refusals) > 0 {
		return
	}
	noteRemovalEffects(ps, b)
	start, measured := ps.medianStartupTime()
	length := b.plan.estimateDuration(start, measured, nil, nil)
	b.plan.Estimate = &RunEstimate{Length: length, Waits: ps.expectedWaits(b.plan, length), Undo: ps.undoInstructions(b.plan)}
}

// medianStartupTime measures the running replicas. It uses the median and ignores values above rollout.timeout, because a replica that lost
// readiness later, or waited for others, shows too long a time.
func (ps *planState) medianStartupTime() (time.Duration, bool) {
	var took []time.Duration
	for _, r := range replicas.WithReadReplicas(ps.clusterStates...) {
		start := r.ReadySince().Sub(r.Pod.Created)
		if r.IsUp() && !r.Pod.Created.IsZero() && start >= 0 && start <= ps.Topology.Spec.Rollout.TimeoutDuration() {
			took = append(took, max(start, time.Second)) // API timestamps have whole seconds
		}
	}
	if len(took) == 0 {
		return defaultStartupTime, false
	}
	slices.Sort(took)
	return took[len(took)/2], true
}

// EstimateRemaining estimates the rest of a run, from the IDs of its finished steps and the time that each running step has taken so far.
// It returns the zero value if the plan has no estimate.
func (p *Plan) EstimateRemaining(finished map[string]bool, running map[string]time.Duration) DurationEstimate {
	if p.Estimate == nil {
		return DurationEstimate{}
	}
	return p.estimateDuration(time.Duration(p.Estimate.Length.Start)*time.Second, p.Estimate.Length.Seen, finished, running)
}

// estimateDuration sums the step durations along the critical path. A rehearsal gives about the same result (tested in planner/simulator),
// but takes minutes with many replicas.
func (p *Plan) estimateDuration(start time.Duration, measured bool, finished map[string]bool, running map[string]time.Duration,
) DurationEstimate {
	ends := map[string]time.Duration{}
	var out DurationEstimate
	var last time.Duration
	for _, s := range p.Steps {
		if finished[s.ID] {
			continue
		}
		var begins time.Duration
		for _, need := range s.Needs {
			begins = max(begins, ends[need])
		}
		duration, starts := p.estimateStepDuration(s, start)
		ends[s.ID] = begins + max(0, duration-running[s.ID])
		last = max(last, ends[s.ID])
		if starts {
			out.Start, out.Seen = int(start.Seconds()), measured
		}
		if open := s.workOfUnknownDuration(); open != "" && !slices.Contains(out.Open, open) {
			out.Open = append(out.Open, open)
		}
	}
	out.Seconds = int(last.Round(time.Second).Seconds())
	return out
}

// workOfUnknownDuration names the step's work of unknown duration, if any.
func (s Step) workOfUnknownDuration() string {
	if s.Payload.MovesData {
		return "data rebalancing"
	}
	return s.Traits().UnboundedWork
}

// estimateStepDuration also reports whether the duration comes from replicas starting or stopping.
func (p *Plan) estimateStepDuration(s Step, start time.Duration) (duration time.Duration, starts bool) {
	t := s.Traits()
	if declared, is := s.declaredDuration(); is {
		return declared, false
	}
	switch {
	case t.RetainsVolumes && s.Payload.Condition == "":
		return start / 3, true // a pod terminates, and the step does not wait for a new one
	case t.Replicas != "" && t.Replicas != EffectStops && len(s.Payload.Targets) == 0 && !s.Disruptive(), s.Payload.Wave > 0:
		return 0, false // a later step waits for the replicas
	case s.Payload.Condition == ConditionRunning && !s.Disruptive():
		return start / 2, true // becoming ready takes the other half
	case t.Replicas == EffectChecks && p.Lifecycle().IsNew():
		return 0, false // all replicas become ready together after the initialisation
	case s.Disruptive(), t.Replicas == EffectAdds, t.Replicas == EffectStops, t.LeavesReady, t.RetainsVolumes:
		return start, true
	}
	return 0, false
}

// declaredDuration returns the duration of a health check, a soak or a fault, and false for other steps.
func (s Step) declaredDuration() (time.Duration, bool) {
	declared, err := time.ParseDuration(s.Payload.Duration)
	if s.Traits().IsHealthCheck {
		return declared + healthQueryTime, err == nil
	}
	return declared, err == nil && s.Traits().Hook == ""
}

// expectedWaits returns a run's waits in order.
func (ps *planState) expectedWaits(p *Plan, length DurationEstimate) []ExpectedWait {
	var out []ExpectedWait
	for _, s := range p.Steps {
		if s.Payload.Reissue {
			out = append(out, ExpectedWait{For: AwaitCertificates, Place: s.Cluster})
		}
	}
	if by := regions.ActivePause(ps.clusterStates); by != nil && p.Summary.Disruptive+p.Summary.Added > 0 &&
		!slices.ContainsFunc(p.Steps, func(s Step) bool { return s.StopsOnPause() || s.Payload.Replaces }) {
		out = append(out, ExpectedWait{For: AwaitResume, Why: texts.SafeLine(by.Reason())})
	}
	if window := ps.maintenanceWindowWait(p, length); window != nil {
		out = append(out, *window)
	}
	for _, s := range p.Steps {
		for _, region := range ps.regionsAffectedBy(s) {
			approval := ExpectedWait{For: AwaitApproval, Place: region}
			if slices.Contains(ps.Topology.Spec.Rollout.Approve, region) && ps.needsApprovalOrWindow(p, s) && !slices.Contains(out,
				approval) {
				out = append(out, approval)
			}
		}
	}
	return out
}

// regionsAffectedBy returns the regions that may have to approve a step. Members that are removed together may be in several.
func (ps *planState) regionsAffectedBy(s Step) []string {
	out := []string{s.Region}
	if s.Traits().Removes {
		for _, id := range s.Payload.Targets {
			out = append(out, ps.Topology.RegionOf(id.Cluster))
		}
	}
	return out
}

// maintenanceWindowWait returns the window that a run waits for, or the one that closes before the run can finish. Otherwise it returns
// nil.
func (ps *planState) maintenanceWindowWait(p *Plan, length DurationEstimate) *ExpectedWait {
	if ps.Now.IsZero() || !slices.ContainsFunc(p.Steps, func(s Step) bool { return ps.needsApprovalOrWindow(p, s) }) {
		return nil
	}
	rollout := ps.Topology.Spec.Rollout
	if opens := rollout.NextWindowStart(ps.Now); !opens.IsZero() {
		return &ExpectedWait{For: AwaitWindow, Opens: opens, Closes: rollout.CurrentWindowEnd(opens), In: int(opens.Sub(ps.Now).Seconds())}
	}
	closes, ends := rollout.CurrentWindowEnd(ps.Now), ps.Now.Add(time.Duration(length.Seconds)*time.Second)
	if closes.IsZero() || !closes.Before(ends) {
		return nil
	}
	return &ExpectedWait{For: AwaitWindow, Closes: closes}
}

// needsApprovalOrWindow mirrors the engine's rules (planner/rollout): repairs, rollbacks and drills need neither.
func (ps *planState) needsApprovalOrWindow(p *Plan, s Step) bool {
	t := s.Traits()
	switch {
	case ps.IsRollback, p.Lifecycle().IsNew(), t.IsPlannedOutage, s.Payload.Missing, s.Payload.Together:
		return false
	case s.Payload.Replaces:
		return slices.ContainsFunc(s.Disrupts, ps.isReady)
	case t.Replicas == EffectAdds, t.Replicas == EffectChangesMembership && t.Removes && !s.Payload.Stopped, t.PreparesRemoval:
		return !slices.ContainsFunc(regions.PendingMembershipChanges(ps.clusterStates...), func(m regions.MembershipChange) bool {
			return slices.Contains(s.Payload.Targets, m.Replica) // an earlier run was already allowed to start it
		})
	}
	return (t.Replicas == EffectRestarts || t.Reroutes) && slices.ContainsFunc(s.Disrupts, ps.isReady)
}
