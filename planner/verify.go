package planner

import "time"

// checkHealth adds a database health check after a step, if the profile has one.
func checkHealth(pic *picture, d *draft, after string) {
	if pic.Profile.Hooks.Gate == nil {
		return
	}
	id := "gate"
	if after != "" {
		id = after + "/gate"
	}
	interval := pic.healthCheckInterval()
	d.link(Step{
		ID: id, Kind: KindProbe, Summary: "Check database health in all clusters",
		Why: "must pass twice, " + interval + " apart", Exposure: d.exposureBetween(),
		Payload: Payload{Duration: interval},
	})
}

func (pic *picture) healthCheckInterval() string {
	if own := pic.Topology.Spec.Rollout.GateInterval; own != "" {
		return own
	}
	return pic.Profile.Hooks.Gate.Interval
}

func (pic *picture) hasHealthCheckOrSoak() bool {
	return pic.Profile.Hooks.Gate != nil || pic.Topology.Spec.Rollout.SoakDuration() > 0
}

// soak adds a pause after a step, during which all replicas must stay ready.
func soak(d *draft, after string, duration time.Duration) {
	if duration <= 0 {
		return
	}
	d.link(Step{
		ID: after + "/soak", Kind: KindSoak, Summary: "Soak for " + duration.String(), Exposure: d.exposureBetween(),
		Payload: Payload{Duration: duration.String()},
	})
}

// soakDuration returns the canary's soak period for the first replicas of an update, and otherwise the normal one. Positions start at 0.
func (pic *picture) soakDuration(position int) time.Duration {
	rollout := pic.Topology.Spec.Rollout
	if position >= 0 && position < rollout.Canary.Replicas {
		return rollout.Canary.SoakDuration()
	}
	return rollout.SoakDuration()
}
