package view

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/condition"
	"quorate.dev/quorate/cmd/internal/fullness"
	"quorate.dev/quorate/regions"
)

// gauge is the part of a status about disk and quota usage.
type gauge struct{ s *Status }

func amount(bytes int64) string {
	value, unit := float64(bytes)/(1<<20), "MiB"
	for _, larger := range []string{"GiB", "TiB"} {
		if value >= 1024 {
			value, unit = value/1024, larger
		}
	}
	return fmt.Sprintf("%.1f %s", value, unit)
}

func diskText(f fullness.Figure) string {
	name, whose := "the volume of "+regions.InLine(f.ID.String()), "the database"
	if f.Claim != "" {
		name, whose = "PVC "+f.ID.Cluster+"/"+regions.InLine(f.Claim), "the kubelet"
	}
	return fmt.Sprintf("%s is %d%% full (%s of %s according to %s; the highest usage of all volumes)", name, f.Percent, amount(f.Used),
		amount(f.Of), whose)
}

func quotaText(f fullness.Figure) string {
	return fmt.Sprintf("%s uses %d%% of its storage quota (%s of %s; %s after defragmentation)", regions.InLine(f.ID.String()), f.Percent,
		amount(f.Used), amount(f.Of), amount(f.InUse))
}

// disk describes the fullest disk. Next is set if it is nearly full.
func (g gauge) disk() condition.Advice {
	if g.s.Fullness == nil || len(g.s.Fullness.Disks) == 0 {
		return condition.Advice{}
	}
	f := g.s.Fullness.Disks[0]
	out := condition.Advice{What: diskText(f)}
	switch {
	case f.Percent < fullness.Urgent:
	case slices.ContainsFunc(g.s.Volumes, func(v VolumeStatus) bool { return v.ID == f.ID && v.Fit == regions.TooSmall }):
		out.Next = "the topology already specifies a larger size"
	default:
		out.Next = "increase " + sizeField(g.s.topology, f.ID.Cluster) + ", then run `quorate apply` to expand the PVCs"
	}
	return out
}

// sizeField names the setting that holds a cluster's volume size.
func sizeField(t *regions.Topology, cluster string) string {
	switch c, _ := t.ClusterByName(cluster); {
	case t.Spec.Base != "":
		return "the size in the volumeClaimTemplates of your manifests"
	case c.Storage.Size != "":
		return "storage.size of cluster " + cluster
	}
	return "storage.size"
}

// quotaLimit names the volume size that the database's quota must not exceed.
func (g gauge) quotaLimit() string { return sizeField(g.s.topology, "") }

// quota is diskAdvice for the database's storage quota.
func (g gauge) quota() condition.Advice {
	r := g.s.Fullness
	var out condition.Advice
	if r != nil && len(r.Quotas) > 0 {
		out.What = quotaText(r.Quotas[0])
	}
	if r == nil || r.Way == nil {
		return out
	}
	switch raise := "increase " + r.Way.Field + " (keep it below " + g.quotaLimit() + "), then run `quorate apply`"; {
	case r.Way.Needs == fullness.NeedsOnlyToDisarm:
		out.Next = "all members are below the quota again, so clear the alarm with `" + r.Way.Disarm + "`"
	case len(r.Quotas) > 0 && regions.Bytes(g.s.topology.Spec.DataQuota) > r.Quotas[0].Of:
		out.Next = "run `quorate apply` to roll out the larger quota in the topology"
	case r.Way.Needs == fullness.NeedsRoom || len(r.Way.Defragment) == 0:
		out.Next = raise
	default:
		out.Next = "defragment the members with the commands below. Alternatively, " + raise
	}
	return out
}

// facts returns the advice for a database that rejects writes, or for a nearly full disk or quota.
func (g gauge) facts() (noSpace, filling *condition.Advice) {
	disk, quota := g.disk(), g.quota()
	r := g.s.Fullness
	switch {
	case r != nil && r.Alarm != "":
		quota.What = strings.TrimSuffix(alarmText(r.Alarm)+": "+quota.What, ": ")
		return &quota, nil
	case quota.Next != "" && (disk.Next == "" || r.Quotas[0].Percent >= r.Disks[0].Percent):
		return nil, &quota
	case disk.Next != "":
		return nil, &disk
	}
	return nil, nil
}

func (g gauge) explains(problem string) bool {
	return g.s.State == condition.NoSpace && strings.Contains(problem, g.s.Fullness.Alarm)
}

func alarmText(alarm string) string { return "the database rejects writes (alarm " + alarm + ")" }

// details returns the usage figures that the summary lacks, including unknown ones.
func (g gauge) details(style Style) []string {
	r := g.s.Fullness
	if r == nil {
		return nil
	}
	var out []string
	if r.Alarm != "" && g.s.State != condition.NoSpace {
		out = append(out, style.paint(red, alarmText(r.Alarm)))
	}
	out = append(out, g.s.advise(style, g.quota()), g.s.advise(style, g.disk()))
	for _, u := range r.Unknown {
		out = append(out, style.paint(faint, g.unknownText(u)))
	}
	return out
}

// remedy prints the commands that free up space, if any.
func (g gauge) remedy(w io.Writer, style Style) {
	if r := g.s.Fullness; r != nil && r.Way != nil && len(r.Way.Defragment) > 0 {
		wayText(w, style, *r.Way, g.quotaLimit())
	}
}

// advise returns "" if the summary already has the finding, and highlights one that needs action.
func (s *Status) advise(style Style, a condition.Advice) string {
	switch {
	case strings.Contains(s.Sentence, a.What):
		return ""
	case a.Next != "":
		return style.paint(yellow, a.What+"; "+a.Next)
	}
	return a.What
}

func (g gauge) unknownText(u fullness.Unknown) string {
	all := 0
	g.s.members(func(ClusterStatus, PoolStatus, ReplicaStatus) { all++ })
	of := " for " + regions.InLine(u.Replicas[0].String()) + more(len(u.Replicas)-1)
	if len(u.Replicas) == all && !g.s.silent() {
		of = ""
	}
	return u.What + " usage is unknown" + of + ": " + regions.OneLine(u.Why)
}

// wayText does not wrap the commands, so that they can be copied.
func wayText(w io.Writer, style Style, way fullness.Way, limit string) {
	step := func(text string, commands ...string) {
		if commands = slices.DeleteFunc(slices.Clone(commands), func(c string) bool { return c == "" }); len(commands) == 0 {
			return
		}
		style.text(w, "  "+text, 2)
		for _, command := range commands {
			fmt.Fprintln(w, "    "+unbroken(command))
		}
	}
	style.heading(w, "To free up space")
	style.text(w, "  "+map[fullness.Need]string{
		fullness.NeedsRoom:       "Defragmentation alone will not free enough space: most of the quota holds live data.",
		fullness.NeedsDefragment: "Defragmentation will free enough space.",
		fullness.MayNeedRoom:     "Defragmentation may free enough space. Try it first if you have already compacted the key history.",
	}[way.Needs], 2)
	raise := "Either increase " + way.Field + " (keep it below " + limit + ") and apply the change, which restarts one member at a time"
	if way.Disarm != "" {
		raise += ", then disarms the alarm"
	}
	step(raise+":", "quorate apply")
	step("Or delete keys that you no longer need:", way.Delete)
	step("Then re-run `quorate status` to get the latest revision, and compact the history up to that revision:", way.Compact)
	then := "Then"
	if way.Delete == "" {
		then = "Or"
	}
	step(then+" defragment one member at a time, while all others are up. A member serves no requests during defragmentation:",
		way.Defragment...)
	if way.LivenessSeconds > 0 {
		style.text(w, fmt.Sprintf("  If defragmentation takes longer than about %s, the liveness probe restarts the member. This aborts "+
			"the defragmentation without data loss. If that happens, increase both livenessProbe.failureThreshold and the quota. Run "+
			"`quorate apply` once for both changes, then defragment again.", time.Duration(way.LivenessSeconds)*time.Second), 2)
	}
	step("Finally, disarm the alarm to allow writes again:", way.Disarm)
}
