package view

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/cmd/internal/diskusage"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// diskUsageSection is the part of a status about disk and quota usage.
type diskUsageSection struct{ s *Status }

func formatBytes(bytes int64) string {
	value, unit := float64(bytes)/(1<<20), "MiB"
	for _, larger := range []string{"GiB", "TiB"} {
		if value >= 1024 {
			value, unit = value/1024, larger
		}
	}
	return fmt.Sprintf("%.1f %s", value, unit)
}

func describeDiskUsage(f diskusage.ReplicaUsage) string {
	name, source := "the volume of "+texts.SafeValue(f.ID.String()), "the database"
	if f.PVC != "" {
		name, source = "PVC "+f.ID.Cluster+"/"+texts.SafeValue(f.PVC), "the kubelet"
	}
	return fmt.Sprintf("%s is %d%% full (%s of %s according to %s; the highest usage of all volumes)", name, f.Percent, formatBytes(f.Used),
		formatBytes(f.Capacity), source)
}

func describeQuotaUsage(f diskusage.ReplicaUsage) string {
	return fmt.Sprintf("%s uses %d%% of its storage quota (%s of %s; %s after defragmentation)", texts.SafeValue(f.ID.String()),
		f.Percent,
		formatBytes(f.Used), formatBytes(f.Capacity), formatBytes(f.InUse))
}

// diskAdvice describes the fullest disk. Next is set if it is nearly full.
func (g diskUsageSection) diskAdvice() condition.ProblemWithHint {
	if g.s.DiskUsage == nil || len(g.s.DiskUsage.Disks) == 0 {
		return condition.ProblemWithHint{}
	}
	f := g.s.DiskUsage.Disks[0]
	out := condition.ProblemWithHint{Summary: describeDiskUsage(f)}
	switch {
	case f.Percent < diskusage.WarningPercent:
	case slices.ContainsFunc(g.s.Volumes, func(v VolumeStatus) bool { return v.ID == f.ID && v.Fit == regions.VolumeTooSmall }):
		out.Next = "the topology already specifies a larger size"
	default:
		out.Next = "increase " + storageSizeField(g.s.topology, f.ID.Cluster) + ", then run `quorate apply` to expand the PVCs"
	}
	return out
}

// storageSizeField names the setting that holds a cluster's volume size.
func storageSizeField(t *regions.Topology, cluster string) string {
	switch c, _ := t.ClusterByName(cluster); {
	case t.Spec.Base != "":
		return "the size in the volumeClaimTemplates of your manifests"
	case c.Storage.Size != "":
		return "storage.size of cluster " + cluster
	}
	return "storage.size"
}

// quotaLimitField names the volume size that the database's quota must not exceed.
func (g diskUsageSection) quotaLimitField() string { return storageSizeField(g.s.topology, "") }

// quotaAdvice is diskAdvice for the database's storage quota.
func (g diskUsageSection) quotaAdvice() condition.ProblemWithHint {
	r := g.s.DiskUsage
	var out condition.ProblemWithHint
	if r != nil && len(r.Quotas) > 0 {
		out.Summary = describeQuotaUsage(r.Quotas[0])
	}
	if r == nil || r.Remediation == nil {
		return out
	}
	switch raise := "increase " + r.Remediation.Field + " (keep it below " + g.quotaLimitField() + "), then run `quorate apply`"; {
	case r.Remediation.Needs == diskusage.NeedsAlarmDisarm:
		out.Next = "all members are below the quota again, so clear the alarm with `" + r.Remediation.Disarm + "`"
	case len(r.Quotas) > 0 && regions.QuantityBytes(g.s.topology.Spec.DataQuota) > r.Quotas[0].Capacity:
		out.Next = "run `quorate apply` to roll out the larger quota in the topology"
	case r.Remediation.Needs == diskusage.NeedsCapacity || len(r.Remediation.Defragment) == 0:
		out.Next = raise
	default:
		out.Next = "defragment the members with the commands below. Alternatively, " + raise
	}
	return out
}

// collectFacts returns the advice for a database that rejects writes, or for a nearly full disk or quota.
func (g diskUsageSection) collectFacts() (noSpace, filling *condition.ProblemWithHint) {
	disk, quota := g.diskAdvice(), g.quotaAdvice()
	r := g.s.DiskUsage
	switch {
	case r != nil && r.Alarm != "":
		quota.Summary = strings.TrimSuffix(describeAlarm(r.Alarm)+": "+quota.Summary, ": ")
		return &quota, nil
	case quota.Next != "" && (disk.Next == "" || r.Quotas[0].Percent >= r.Disks[0].Percent):
		return nil, &quota
	case disk.Next != "":
		return nil, &disk
	}
	return nil, nil
}

func (g diskUsageSection) isDuplicateOfAlarm(problem string) bool {
	return g.s.State == condition.NoSpace && strings.Contains(problem, g.s.DiskUsage.Alarm)
}

func describeAlarm(alarm string) string { return "the database rejects writes (alarm " + alarm + ")" }

// detailLines returns the usage figures that the summary lacks, including unknown ones.
func (g diskUsageSection) detailLines(style Style) []string {
	r := g.s.DiskUsage
	if r == nil {
		return nil
	}
	var out []string
	if r.Alarm != "" && g.s.State != condition.NoSpace {
		out = append(out, style.colourise(ansiRed, describeAlarm(r.Alarm)))
	}
	out = append(out, g.s.formatAdvice(style, g.quotaAdvice()), g.s.formatAdvice(style, g.diskAdvice()))
	for _, u := range r.Unknown {
		out = append(out, style.colourise(ansiFaint, g.describeUnknownUsage(u)))
	}
	return out
}

// writeRemedy prints the commands that free up space, if any.
func (g diskUsageSection) writeRemedy(w io.Writer, style Style) {
	if r := g.s.DiskUsage; r != nil && r.Remediation != nil && len(r.Remediation.Defragment) > 0 {
		writeFreeSpaceSteps(w, style, *r.Remediation, g.quotaLimitField())
	}
}

// formatAdvice returns "" if the summary already has the finding, and highlights one that needs action.
func (s *Status) formatAdvice(style Style, a condition.ProblemWithHint) string {
	switch {
	case strings.Contains(s.Sentence, a.Summary):
		return ""
	case a.Next != "":
		return style.colourise(ansiYellow, a.Summary+"; "+a.Next)
	}
	return a.Summary
}

func (g diskUsageSection) describeUnknownUsage(u diskusage.MissingUsage) string {
	all := 0
	g.s.forEachReplica(func(ClusterStatus, PoolStatus, ReplicaStatus) { all++ })
	scope := " for " + texts.SafeValue(u.Replicas[0].String()) + andMoreSuffix(len(u.Replicas)-1)
	if len(u.Replicas) == all && !g.s.hasUnreachableCluster() {
		scope = ""
	}
	return u.Kind + " usage is unknown" + scope + ": " + texts.SafeLine(u.Reason)
}

// writeFreeSpaceSteps does not wrap the commands, so that they can be copied.
func writeFreeSpaceSteps(w io.Writer, style Style, remedy diskusage.QuotaRemediation, limit string) {
	step := func(text string, commands ...string) {
		if commands = slices.DeleteFunc(slices.Clone(commands), func(c string) bool { return c == "" }); len(commands) == 0 {
			return
		}
		style.writeWrapped(w, "  "+text, 2)
		for _, command := range commands {
			fmt.Fprintln(w, "    "+sanitizeLine(command))
		}
	}
	style.writeHeading(w, "To free up space")
	style.writeWrapped(w, "  "+map[diskusage.RequiredAction]string{
		diskusage.NeedsCapacity:   "Defragmentation alone will not free enough space: most of the quota holds live data.",
		diskusage.NeedsDefragment: "Defragmentation will free enough space.",
		diskusage.MayNeedCapacity: "Defragmentation may free enough space. Try it first if you have already compacted the key history.",
	}[remedy.Needs], 2)
	raise := "Option 1: increase " + remedy.Field + " (keep it below " + limit + ") and apply the change, which restarts one member at " +
		"a time"
	if remedy.Disarm != "" {
		raise += ", then disarms the alarm"
	}
	step(raise+":", "quorate apply")
	step("Option 2 consists of all the remaining steps. First, delete keys that you no longer need:", remedy.Delete)
	step("Then re-run `quorate status` to get the latest revision, and compact the history up to that revision:", remedy.Compact)
	then := "Then"
	if remedy.Delete == "" {
		then = "Option 2 consists of all the remaining steps. First,"
	}
	step(then+" defragment one member at a time, while all others are up. A member serves no requests during defragmentation:",
		remedy.Defragment...)
	if remedy.LivenessSeconds > 0 {
		style.writeWrapped(w, fmt.Sprintf("  If defragmentation takes longer than about %s, the liveness probe restarts the member. "+
			"This aborts "+
			"the defragmentation without data loss. If that happens, increase both livenessProbe.failureThreshold and the quota. Run "+
			"`quorate apply` once for both changes, then defragment again.", time.Duration(remedy.LivenessSeconds)*time.Second), 2)
	}
	step("Finally, disarm the alarm to allow writes again:", remedy.Disarm)
}
