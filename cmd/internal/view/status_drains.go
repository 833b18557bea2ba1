package view

import (
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

// webhookHealth returns nil if the cluster has no eviction webhook, or no replica for it to protect yet.
func (s *Status) webhookHealth(state regions.ClusterState, observed []planner.Observation) *drains.Health {
	if state.Webhook == nil || !state.Webhook.Server.Exists && len(state.Pods) == 0 {
		return nil
	}
	return new(drains.HealthOf(state, planner.ReachableStates(observed), s.Time))
}

func (s *Status) describeDrains() string {
	var parts []string
	for _, c := range s.Clusters {
		if c.Drains != nil {
			parts = append(parts, c.Name+" "+string(c.Drains.State))
		}
	}
	return strings.Join(parts, ", ")
}

func (s *Status) describeWebhookProblems() (out []string) {
	for _, c := range s.Clusters {
		if h := c.Drains; h != nil && h.Problem != "" {
			out = append(out, fmt.Sprintf("the eviction webhook in %s is %s: %s; see `quorate explain QuorateEvictionWebhookDown`", c.Name,
				h.State, texts.SafeLine(h.Problem)))
		}
	}
	return out
}

func (s *Status) describeWaitingDrains() (out []string) {
	for _, c := range s.Clusters {
		if c.Drains == nil {
			continue
		}
		for _, e := range c.Drains.Unadmitted {
			out = append(out, fmt.Sprintf("%s/%s was evicted at %s without the webhook's admission; see "+
				"`quorate explain QuorateEvictionNotAdmitted`", c.Name, texts.SafeValue(e.Pod), e.Time.UTC().Format(time.RFC3339)))
		}
		for _, e := range c.Drains.Waiting {
			out = append(out, fmt.Sprintf("a node drain has waited %s to evict %s/%s: %s", s.Time.Sub(e.Since).Round(time.Second), c.Name,
				e.Pod, texts.SafeLine(e.Reason)))
		}
	}
	return out
}
