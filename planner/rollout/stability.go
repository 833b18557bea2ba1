package rollout

import (
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// stability measures how long no pod has changed.
type stability struct {
	since     time.Time
	picture   []service
	disturbed bool // the timer was reset after it had started
}

func (c *stability) disturb() {
	c.disturbed = c.disturbed || !c.since.IsZero()
	c.since = time.Time{}
}

// lasted returns how long the pods have been unchanged.
func (c *stability) lasted(now time.Time, picture []service) time.Duration {
	if !c.since.IsZero() && !slices.Equal(c.picture, picture) {
		c.disturb()
	}
	if c.since.IsZero() {
		c.since, c.picture = now, picture
	}
	return now.Sub(c.since)
}

// over assumes that nothing has changed since the last observation.
func (c *stability) over(now time.Time, duration time.Duration) bool {
	return !c.since.IsZero() && now.Sub(c.since) >= duration
}

// left returns zero while the timer is not running.
func (c *stability) left(now time.Time, duration time.Duration) time.Duration {
	if c.since.IsZero() {
		return 0
	}
	return max(duration-now.Sub(c.since), time.Millisecond)
}

// service identifies one uninterrupted period of readiness of a replica's pod, by its cluster's clock.
type service struct {
	replica  regions.ReplicaID
	pod      string
	restarts int
	since    int64
}

// restarts lists the pods of all expected replicas. Two results differ if a replica restarted in between, which a watch may miss.
func restarts(v view) []service {
	var out []service
	for _, state := range v.all() {
		for _, id := range planner.Expected(state) {
			if pod := planner.FindPod(state, id); pod != nil {
				out = append(out, service{id, pod.UID, pod.Restarts, pod.ReadySince.UnixNano()})
			}
		}
	}
	return out
}
