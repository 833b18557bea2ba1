package preflight

import (
	"fmt"
	"time"

	"quorate.dev/quorate/internal/leadership"
)

// RoundTrips returns the slowest successful connection for each source and destination cluster.
func RoundTrips(clusters []TargetCluster) map[[2]string]time.Duration {
	out := map[[2]string]time.Duration{}
	for _, path := range NetworkPaths(clusters) {
		if key := [2]string{path.From, path.To}; path.Error == "" {
			out[key] = max(out[key], path.RTT)
		}
	}
	return out
}

func (ch *checker) reportCommitLatency(clusters []TargetCluster) {
	if ch.settings.Topology == nil {
		return
	}
	for _, l := range leadership.ExpectedCommitLatencies(ch.settings.Topology, RoundTrips(clusters)) {
		ch.addFinding(OK, "commit-latency", fmt.Sprintf("with the leader in %s, a commit waits about %s for %s", l.Region,
			FormatRTT(l.Duration()), l.WaitsFor), "")
	}
}
