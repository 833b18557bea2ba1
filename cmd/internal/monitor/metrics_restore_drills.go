package monitor

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/regions"
)

// addRestoreDrills adds nothing for a deployment that cannot have any.
func (m *metricSet) addRestoreDrills(s Snapshot) {
	if s.Topology.Spec.Archive == nil {
		return
	}
	drills := lists.Filter(regions.RecordedRestoreDrills(s.States), func(d regions.RestoreDrillRecord) bool {
		return drill.Verdict(d.Verdict) != drill.Aborted && d.Began.Sub(s.Status.Time) <= maxClockSkew
	})
	const name, help = "quorate_last_passed_restore_drill_timestamp_seconds", "Unix time of the latest restore drill that passed, or 0."
	if at := slices.IndexFunc(drills, regions.RestoreDrillRecord.Passed); at >= 0 {
		m.add(name, help, unixSeconds(drills[at].Began))
	} else if s.areAllReachable() {
		m.add(name, help, 0)
	}
	if len(drills) == 0 {
		return
	}
	last := drills[0]
	m.add("quorate_last_restore_drill_passed", "1 if the latest restore drill that was not aborted passed.", oneIf(last.Passed()))
	if last.RecoveryTime > 0 {
		m.add("quorate_last_restore_drill_recovery_time_seconds", "How long that drill's restore took.", last.RecoveryTime.Seconds())
	}
	if last.RecoveryPoint != nil {
		m.add("quorate_last_restore_drill_recovery_point_seconds", "How far that drill's copy was behind the live database.",
			last.RecoveryPoint.Seconds())
	}
}
