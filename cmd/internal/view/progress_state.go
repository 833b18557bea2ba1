package view

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// runState is the state of a run, according to its events so far.
type runState struct {
	deployment   string
	survivalGoal regions.Failure // applies during every step
	destroying   bool            // the survival goal does not apply to a destroy
	started      time.Time
	total        int
	stepsDone    int // including skipped steps
	running      []runningStep
	health       *rollout.Health
	installing   bool                       // a first installation, until all replicas have been ready
	unstarted    map[regions.ReplicaID]bool // replicas that the run adds, until each has been ready
	plan         *planner.Plan
	finished     map[string]bool // by step ID
	hasDisrupted bool            // a disruptive step has started
}

func newRunState(plan *planner.Plan) runState {
	r := runState{
		deployment: plan.Deployment, survivalGoal: plan.Goal.WhileUpdating, destroying: plan.Destroys,
		installing: plan.InstallsDatabase(), unstarted: map[regions.ReplicaID]bool{}, plan: plan, finished: map[string]bool{},
	}
	for _, step := range plan.Steps {
		if step.Traits().Replicas == planner.EffectAdds && !step.Payload.Missing {
			for _, id := range step.Payload.Targets {
				r.unstarted[id] = true
			}
		}
	}
	return r
}

// isPending reports whether a replica is expected to have no pod yet.
func (r *runState) isPending(id regions.ReplicaID) bool { return r.installing || r.unstarted[id] }

// currentFaultTolerance returns nil if the fault tolerance is unknown or does not apply.
func (r *runState) currentFaultTolerance() *regions.FaultTolerance {
	if r.health == nil || r.health.IsUnknown || r.destroying || r.installing {
		return nil
	}
	return &r.health.FaultTolerance
}

func (r *runState) hasFailedHealthCheck() bool { return r.health != nil && r.health.HealthCheckFailed }

// DescribeUnknownTolerance returns the text that replaces the fault tolerance if h.IsUnknown is set.
func DescribeUnknownTolerance(h *rollout.Health) string {
	if h.HealthCheckFailed {
		return "unknown, because the last health check or safety check did not pass"
	}
	return "unknown until the database reports that all data is fully replicated"
}

func (r *runState) updateHealth(health *rollout.Health) {
	if r.health = health; health == nil {
		return
	}
	allReady := true
	for _, replica := range health.Replicas {
		if replica.State == rollout.ReplicaServing {
			delete(r.unstarted, replica.ID)
		} else {
			allReady = false
		}
	}
	r.installing = r.installing && !allReady
}

type runningStep struct {
	id         string
	number     int
	since      time.Time
	summary    string
	waitingFor string // empty unless the step is waiting
	isBlocked  bool   // it waits for a user, a maintenance window or an unreachable cluster
	planned    planner.Step
}

func (r *runState) applyEvent(e rollout.Event) {
	switch e.Type {
	case rollout.EventRunStart:
		if r.started.IsZero() { // a rehearsal may have several runs
			r.started = e.Time
		}
		r.total, r.stepsDone, r.running, r.finished = e.Total, 0, nil, map[string]bool{}
	case rollout.EventStepStart:
		r.startStep(e)
	case rollout.EventStepWait:
		for i := range r.running {
			if r.running[i].id == e.Step {
				r.running[i].waitingFor, r.running[i].isBlocked = e.Message, e.Awaits != "" || !e.Until.IsZero()
			}
		}
	case rollout.EventStepDone, rollout.EventStepSkip:
		r.stepsDone++
		r.finished[e.Step] = true
		r.removeRunningStep(e.Step)
	case rollout.EventStepFail:
		r.removeRunningStep(e.Step)
	case rollout.EventHealth:
		r.updateHealth(e.Health)
	case rollout.EventFault, rollout.EventNote, rollout.EventRunEnd:
	}
}

func (r *runState) startStep(e rollout.Event) {
	step := runningStep{id: e.Step, number: e.Number, since: e.Time, summary: e.Message}
	if r.plan != nil && e.Number > 0 && e.Number <= len(r.plan.Steps) {
		step.planned = r.plan.Steps[e.Number-1]
	}
	r.running, r.hasDisrupted = append(r.running, step), r.hasDisrupted || step.planned.Disruptive()
}

// describeRemainingTime returns "" if there is no estimate, or while the run waits for an unknown time.
func (r *runState) describeRemainingTime(now time.Time) string {
	if r.plan == nil || slices.ContainsFunc(r.running, func(s runningStep) bool { return s.isBlocked }) {
		return ""
	}
	elapsed := map[string]time.Duration{}
	for _, s := range r.running {
		elapsed[s.id] = now.Sub(s.since)
	}
	left := r.plan.EstimateRemaining(r.finished, elapsed)
	if left.Seconds == 0 {
		return ""
	}
	return strings.Join(append([]string{FormatApproxDuration(time.Duration(left.Seconds)*time.Second) + " left"}, left.Open...), ", plus ")
}

// catchUpPeriod is how long a health check normally fails after a restart, while the replica catches up.
const catchUpPeriod = time.Minute

// isRoutineCheckPending reports whether the fault tolerance is unconfirmed only because a scheduled health check has not finished.
func (r *runState) isRoutineCheckPending(now time.Time) bool {
	return slices.ContainsFunc(r.running, func(s runningStep) bool {
		if r.hasFailedHealthCheck() {
			return s.planned.Traits().IsHealthCheck && r.hasDisrupted && now.Sub(s.since) < catchUpPeriod
		}
		return s.planned.Traits().IsHealthCheck || s.planned.Disruptive()
	})
}

func (r *runState) removeRunningStep(step string) {
	r.running = slices.DeleteFunc(r.running, func(s runningStep) bool { return s.id == step })
}

func (r *runState) elapsedSinceStart(now time.Time) time.Duration {
	if r.started.IsZero() {
		return 0
	}
	return now.Sub(r.started)
}
