package evictions

import (
	"time"

	"quorate.dev/quorate/regions/drains"
)

const (
	// patience is how long an attempt continues after an answer. It covers `kubectl drain`, Karpenter and the Cluster Autoscaler, which
	// retry within ten seconds. A client that has paused for longer is slow, and no attempt waits for it.
	patience = 12 * time.Second
	// An attempt starts this long before a slow client's request is due, if earlier ones ran out of time. The lead doubles each time.
	minLead, maxLead = 15 * time.Second, drains.MaxChecks - answerWithin - 10*time.Second
)

// clientRhythm predicts the next request for one pod. It decides only when the checks run, and holds no result of theirs.
type clientRhythm struct {
	requested, answered time.Time
	// period is the time between the last two requests, or 0 after the first.
	period time.Duration
	isSlow bool
	lead   time.Duration
	missed time.Time // the last request that has extended the lead
}

func (c *clientRhythm) recordRequest(now time.Time) {
	if !c.requested.IsZero() {
		c.period, c.isSlow = now.Sub(c.requested), !c.answered.Before(c.requested) && now.Sub(c.answered) > patience
	}
	c.requested = now
}

// isNear reports whether a request is expected soon enough to use an attempt that runs now.
func (c *clientRhythm) isNear(now time.Time) bool {
	if !c.isSlow {
		return now.Sub(c.answered) < patience
	}
	early := c.requested.Add(c.period).Sub(now)
	return c.lead > 0 && early < c.lead && -early < patience
}

// startEarlier takes effect once for each request.
func (c *clientRhythm) startEarlier() {
	if !c.missed.Equal(c.requested) {
		c.lead, c.missed = min(max(2*c.lead, minLead), maxLead), c.requested
	}
}
