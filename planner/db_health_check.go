package planner

import "time"

// addHealthCheck adds a database health check after a step, if the profile has one.
func addHealthCheck(ps *planState, b *planBuilder, after string) {
	if ps.Profile.Hooks.HealthCheck == nil {
		return
	}
	id := "gate"
	if after != "" {
		id = after + "/gate"
	}
	interval := ps.healthCheckInterval()
	b.chainStep(Step{
		ID: id, Kind: KindHealthCheck, Summary: "Check database health in all clusters",
		Why: "must pass twice, " + interval + " apart", FaultTolerance: b.toleranceBetweenDisruptions(),
		Payload: Payload{Duration: interval},
	})
}

func (ps *planState) healthCheckInterval() string {
	if own := ps.Topology.Spec.Rollout.GateInterval; own != "" {
		return own
	}
	return ps.Profile.Hooks.HealthCheck.Interval
}

func (ps *planState) hasHealthCheckOrSoak() bool {
	return ps.Profile.Hooks.HealthCheck != nil || ps.Topology.Spec.Rollout.SoakDuration() > 0
}

// addSoak adds a pause after a step, during which all replicas must stay ready.
func addSoak(b *planBuilder, after string, duration time.Duration) {
	if duration <= 0 {
		return
	}
	b.chainStep(Step{
		ID: after + "/soak", Kind: KindSoak, Summary: "Soak for " + duration.String(), FaultTolerance: b.toleranceBetweenDisruptions(),
		Payload: Payload{Duration: duration.String()},
	})
}

// soakDuration returns the canary's soak period for the first replicas of an update, and otherwise the normal one. Positions start at 0.
func (ps *planState) soakDuration(position int) time.Duration {
	rollout := ps.Topology.Spec.Rollout
	if position >= 0 && position < rollout.Canary.Replicas {
		return rollout.Canary.SoakDuration()
	}
	return rollout.SoakDuration()
}
