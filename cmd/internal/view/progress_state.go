package view

import (
	"slices"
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
}

func newRunState(plan *planner.Plan) runState {
	r := runState{
		deployment: plan.Deployment, survivalGoal: plan.Promise.WhileUpdating, destroying: plan.Destroys,
		installing: plan.InstallsDatabase(), unstarted: map[regions.ReplicaID]bool{},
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
	if r.health == nil || r.health.Unsure || r.destroying || r.installing {
		return nil
	}
	return &r.health.Exposure
}

func (r *runState) hasFailedHealthCheck() bool { return r.health != nil && r.health.HealthCheckFailed }

// DescribeUnknownTolerance returns the text that replaces the fault tolerance if h.Unsure is set.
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
}

func (r *runState) applyEvent(e rollout.Event) {
	switch e.Type {
	case rollout.EventRunStart:
		if r.started.IsZero() { // a rehearsal may have several runs
			r.started = e.Time
		}
		r.total, r.stepsDone, r.running = e.Total, 0, nil
	case rollout.EventStepStart:
		r.running = append(r.running, runningStep{id: e.Step, number: e.Number, since: e.Time, summary: e.Message})
	case rollout.EventStepWait:
		for i := range r.running {
			if r.running[i].id == e.Step {
				r.running[i].waitingFor = e.Message
			}
		}
	case rollout.EventStepDone, rollout.EventStepSkip:
		r.stepsDone++
		r.removeRunningStep(e.Step)
	case rollout.EventStepFail:
		r.removeRunningStep(e.Step)
	case rollout.EventHealth:
		r.updateHealth(e.Health)
	case rollout.EventFault, rollout.EventNote, rollout.EventRunEnd:
	}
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
