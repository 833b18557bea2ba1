package cli

import (
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"time"

	"quorate.dev/quorate/dns/sync"
)

// zoneMetric is a Prometheus metric with one value per DNS zone.
type zoneMetric struct {
	name, kind, help string
	value            func(sync.ZoneStatus) float64
}

func unixSeconds(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixMilli()) / 1000
}

func boolToFloat(b bool) float64 {
	if b {
		return 1
	}
	return 0
}

func zoneMetrics() []zoneMetric {
	return []zoneMetric{
		{"quorate_dns_zone_right", "gauge", "Whether the DNS zone is known to be in sync (1) or not (0).", func(z sync.ZoneStatus) float64 {
			return boolToFloat(z.Err == nil && !z.LastRight.IsZero())
		}},
		{
			"quorate_dns_zone_last_read_timestamp_seconds", "gauge", "Unix time at which the DNS zone was last read.",
			func(z sync.ZoneStatus) float64 {
				return unixSeconds(z.LastRead)
			},
		},
		{
			"quorate_dns_zone_last_right_timestamp_seconds", "gauge", "Unix time at which the DNS zone was last known to be in sync.",
			func(z sync.ZoneStatus) float64 {
				return unixSeconds(z.LastRight)
			},
		},
		{"quorate_dns_zone_changes_total", "counter", "Number of record sets written.", func(z sync.ZoneStatus) float64 {
			return float64(z.Changed)
		}},
		{
			"quorate_dns_zone_conflicts_total", "counter", "Number of DNS names not updated because of a concurrent modification.",
			func(z sync.ZoneStatus) float64 {
				return float64(z.Conflicts)
			},
		},
		{"quorate_dns_zone_drift_total", "counter", "Number of DNS names found modified outside quorate.", func(z sync.ZoneStatus) float64 {
			return float64(z.Drift)
		}},
		{"quorate_dns_zone_failures_total", "counter", "Number of failed zone reads and writes.", func(z sync.ZoneStatus) float64 {
			return float64(z.Failures)
		}},
		{
			"quorate_dns_zone_obstacles", "gauge", "Number of DNS names that cannot be published because of conflicting records.",
			func(z sync.ZoneStatus) float64 {
				return float64(z.Obstacles)
			},
		},
		{
			"quorate_dns_zone_withheld_deletes", "gauge", "Number of DNS names not deleted because the deletion limit was exceeded.",
			func(z sync.ZoneStatus) float64 {
				return float64(z.Withheld)
			},
		},
	}
}

// syncMetricsHandler serves the sync status in the Prometheus text format, version 0.0.4.
func syncMetricsHandler(status func() sync.Status) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/plain; version=0.0.4; charset=utf-8")
		fmt.Fprint(w, formatSyncMetrics(status()))
	})
}

func formatSyncMetrics(status sync.Status) string {
	var out strings.Builder
	fmt.Fprintf(&out, "# HELP quorate_dns_writer_leading Whether this process is the active writer (1) or not (0).\n"+
		"# TYPE quorate_dns_writer_leading gauge\nquorate_dns_writer_leading %g\n", boolToFloat(status.Leading))
	for _, m := range zoneMetrics() {
		fmt.Fprintf(&out, "# HELP %s %s\n# TYPE %s %s\n", m.name, m.help, m.name, m.kind)
		for _, z := range status.Zones {
			fmt.Fprintf(&out, "%s{server=%q,zone=%q} %s\n", m.name, z.Server, z.Zone, strconv.FormatFloat(m.value(z), 'f', -1, 64))
		}
	}
	return out.String()
}
