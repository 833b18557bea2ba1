package monitor

import (
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions/drains"
)

func (m *metricSet) addDrains(s *view.Status) {
	for _, c := range lists.Filter(s.Clusters, func(c view.ClusterStatus) bool { return c.Drains != nil }) {
		for _, state := range drains.States() {
			m.add("quorate_eviction_webhook_state", "1 for the current state of the cluster's eviction webhook.",
				oneIf(c.Drains.State == state), "cluster", c.Name, "state", string(state))
		}
		for _, e := range c.Drains.Unadmitted {
			m.add("quorate_eviction_unadmitted_timestamp_seconds", "When the replica was last evicted without the webhook's admission.",
				float64(e.Time.Unix()), "cluster", c.Name, "replica", e.Pod)
		}
		for _, e := range c.Drains.Waiting {
			m.add("quorate_eviction_waiting_seconds", "How long a node drain has been waiting to evict the replica.",
				s.Time.Sub(e.Since).Seconds(), "cluster", c.Name, "replica", e.Pod)
		}
	}
}
