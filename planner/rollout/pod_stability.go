package rollout

import (
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// stabilityTimer measures how long no pod has changed.
type stabilityTimer struct {
	since       time.Time
	pods        []podInstance
	interrupted bool          // the timer was reset after it had started
	credit      time.Duration // what had elapsed when it was suspended
}

// suspend stops the timer until the next observePods, which continues it with any pods.
func (c *stabilityTimer) suspend(now time.Time) {
	if !c.since.IsZero() {
		elapsed := now.Sub(c.since)
		c.resetTimer()
		c.credit = elapsed
	}
}

func (c *stabilityTimer) resetTimer() {
	c.interrupted = c.interrupted || !c.since.IsZero()
	c.since = time.Time{}
}

// observePods returns how long the pods have been unchanged.
func (c *stabilityTimer) observePods(now time.Time, pods []podInstance) time.Duration {
	if !c.since.IsZero() && !slices.Equal(c.pods, pods) {
		c.resetTimer()
	}
	if c.since.IsZero() {
		c.since, c.pods, c.credit = now.Add(-c.credit), pods, 0
	}
	return now.Sub(c.since)
}

// hasElapsed assumes that nothing has changed since the last observation.
func (c *stabilityTimer) hasElapsed(now time.Time, duration time.Duration) bool {
	return !c.since.IsZero() && now.Sub(c.since) >= duration
}

// timeRemaining returns zero while the timer is not running.
func (c *stabilityTimer) timeRemaining(now time.Time, duration time.Duration) time.Duration {
	if c.since.IsZero() {
		return 0
	}
	return max(duration-now.Sub(c.since), time.Millisecond)
}

// podInstance identifies one uninterrupted period of readiness of a replica's pod, by its cluster's clock.
type podInstance struct {
	replica    regions.ReplicaID
	process    replicas.Instance
	readySince int64
}

func instanceOf(r replicas.Replica) podInstance {
	return podInstance{r.ID, r.Instance(), r.ReadySince().UnixNano()}
}

// podInstances lists the pods of all expected members. Two results differ if a replica restarted in between, which a watch may miss.
func podInstances(v clusterSnapshot) []podInstance {
	var out []podInstance
	for _, state := range v.sortedStates() {
		for _, id := range planner.ExpectedMembers(state) {
			if r := replicas.Of(state, id); r.Pod != nil {
				out = append(out, instanceOf(r))
			}
		}
	}
	return out
}
