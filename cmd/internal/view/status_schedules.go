package view

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// scheduleRows returns one row of the overview for each schedule, and one for the monitor.
func (s *Status) scheduleRows() (rows [][]string) {
	label := "Schedules:"
	for _, h := range s.Schedules {
		parts := []string{h.Name + " " + string(h.State)}
		switch {
		case h.Cron == "", s.omitTimeDependent:
		case h.LastSuccess.IsZero():
			parts = append(parts, "no success yet")
		default:
			parts = append(parts, "last success "+formatTableTime(h.LastSuccess)+" UTC")
		}
		if !h.NextRun.IsZero() && !s.omitTimeDependent {
			parts = append(parts, "next run "+formatTableTime(h.NextRun)+" UTC")
		}
		rows, label = append(rows, []string{label, strings.Join(parts, ", ")}), ""
	}
	return rows
}

// describeScheduleProblems omits what RBAC hides, because a role from before the schedules must not make the deployment look unwell.
func (s *Status) describeScheduleProblems() (out []string) {
	for _, h := range s.Schedules {
		if h.State != schedules.OK && h.State != schedules.Unknown {
			out = append(out, fmt.Sprintf("%s is %s: %s", schedules.Title(h.Name), h.State, h.Problem))
		}
	}
	return out
}

func (s *Status) describeSkippedJobs() (out []string) {
	for _, h := range s.Schedules {
		if h.Skipped != "" && h.State == schedules.OK {
			out = append(out, "the last Job of "+schedules.Title(h.Name)+" was skipped: "+h.Skipped)
		}
	}
	return out
}

// WarningAbout returns a warning that names the replica, or "".
func (s *Status) WarningAbout(id regions.ReplicaID) (text string) {
	for _, finding := range s.Warnings {
		if finding.Replica == id {
			return finding.Summary()
		}
	}
	usage := cmp.Or(s.DiskUsage, &diskusage.Report{})
	for _, u := range slices.Concat(usage.Disks, usage.Quotas) {
		if u.ID == id && u.Percent >= diskusage.WarningPercent {
			return id.String() + " is running out of space"
		}
	}
	for _, u := range usage.Unknown { // a disk's usage may need nodes/proxy, which no Job has
		if u.Kind == diskusage.KindQuota && slices.Contains(u.Replicas, id) {
			return "the quota usage of " + id.String() + " is unknown"
		}
	}
	s.forEachReplica(func(_ ClusterStatus, _ PoolStatus, m ReplicaStatus) {
		if m.ID == id && !m.Ready {
			text = id.String() + " is not ready"
		}
	})
	return text
}
