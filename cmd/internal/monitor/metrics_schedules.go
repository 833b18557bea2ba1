package monitor

import (
	"quorate.dev/quorate/regions/schedules"
)

func (m *metricSet) addSchedules(s Snapshot) {
	for _, h := range s.Status.Schedules {
		for _, state := range schedules.States() {
			m.add("quorate_schedule_state", "1 for the current state of the schedule, or of the monitor.", oneIf(h.State == state),
				"schedule", h.Name, "state", string(state))
		}
		if h.Cron != "" {
			m.add("quorate_schedule_last_success_timestamp_seconds", "Unix time at which a Job of the schedule last succeeded, or 0.",
				unixSeconds(h.LastSuccess), "schedule", h.Name)
		}
		for _, holder := range s.States {
			for _, issuer := range s.States { // a token for a lost cluster cannot be renewed
				token := schedules.TokenFor(h.Name, holder, issuer)
				if issuer.Cluster != holder.Cluster && holder.Schedules.Task(h.Name) != nil {
					m.add("quorate_schedule_token_expiry_timestamp_seconds",
						"Unix time at which the token expires with which the cluster's "+
							"schedule reaches the target cluster, or 0 if it has none.", unixSeconds(token.Expires),
						"schedule", h.Name, "cluster", holder.Cluster, "target_cluster", issuer.Cluster)
				}
			}
		}
	}
}
