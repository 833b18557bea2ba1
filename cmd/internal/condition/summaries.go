package condition

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
)

func describeClusterMismatch(f Facts) (summary, next string) {
	return "this status may describe the wrong clusters or database: " + strings.TrimSuffix(f.ClusterMismatch, "."), ""
}

func describeAllUnreachable(f Facts) (summary, next string) {
	return "all clusters are unreachable, but the database may be serving",
		apiServerCheckHint(f) + ". Before you treat any replica as lost, see " + quorum.Guide
}

func apiServerCheckHint(f Facts) string {
	return "check the API server with `kubectl --context " + f.Unreachable[0].Context + " get --raw /readyz`"
}

func describeNotInstalled(Facts) (summary, next string) {
	return "the database is not installed in any cluster", "run `quorate apply` to install it"
}

func describePendingDataLoss(f Facts) (summary, next string) {
	return f.PendingDataLoss, "run `quorate plan` for recovery steps"
}

func describeSurvivalGoalNotMet(f Facts) (summary, next string) {
	goal := f.SurvivalGoal
	if f.ActiveRun != nil {
		goal = f.WhileUpdating
	}
	text := fmt.Sprintf("the database no longer tolerates the loss of a %s: %s", goal, f.formatDegradationCauses())
	if len(f.Down)+len(f.NeedReplacement)+len(f.Evacuated) == 0 { // nothing has failed, so the goal may never have been met
		text = fmt.Sprintf("the database does not tolerate the loss of a %s: %s", goal, f.formatDegradationCauses())
	}
	if f.ActiveRun != nil {
		text += "; the current run is waiting for fault tolerance to recover"
	}
	return text, f.recoveryHint()
}

func describeUnreachableClusters(f Facts) (summary, next string) {
	n, possessive := 0, "its"
	for _, s := range f.Unreachable {
		n += s.Replicas
	}
	if len(f.Unreachable) > 1 {
		possessive = "their"
	}
	text := f.formatUnreachableClusters()
	switch {
	case !f.Initialised:
		return text, apiServerCheckHint(f)
	case f.FaultTolerance.HasQuorum():
		text += fmt.Sprintf("; with %s counted as down, the database %s", formatReplicaCount(possessive, n),
			f.formatFaultTolerance())
	case f.Quorum.Verdict == quorum.Held:
		text += ", but the database has a quorum and is serving"
	}
	if len(f.Down) > 0 {
		text += "; " + f.formatDownReplicas()
	}
	return text, f.unreachableClusterHint()
}

func describeReplicasDown(f Facts) (summary, next string) {
	summary = f.formatDownReplicas() + "; the database " + f.formatFaultTolerance()
	if f.ActiveRun != nil {
		summary += "; " + f.ActiveRun.formatTitle() + " in progress"
	}
	return summary, f.recoveryHint()
}

func describeEvacuatedRegion(f Facts) (summary, next string) {
	e := f.Evacuated[0]
	text := fmt.Sprintf("region %s was evacuated at %s", e.Region, FormatTime(e.Since, f.Now))
	if f.Initialised {
		text += "; the database " + f.formatFaultTolerance()
	}
	return text, "run `quorate region restore " + e.Region + "` to start its replicas again"
}

func describeOtherProblem(f Facts) (summary, next string) {
	return fmt.Sprintf("%s, but %s", f.formatReadyCount(), f.OtherProblem), ""
}

func describeWarning(f Facts) (summary, next string) {
	return f.formatReadyCount() + ". " + f.Warning, ""
}

func describePaused(f Facts) (summary, next string) {
	return f.formatReadyCount() + "; " + f.Paused, "run `quorate resume` to let runs continue"
}

func describeOutdated(f Facts) (summary, next string) {
	switch {
	case f.Outdated > 0:
		return fmt.Sprintf("%d/%d replicas run an outdated pod template", f.Outdated, f.Desired), "run `quorate apply` to update them"
	case len(f.Missing) > 0:
		return f.formatMissingReplicas(), "run `quorate apply` to start the missing replicas"
	}
	return f.formatReadyCount(), "run `quorate plan` to see the pending changes"
}

func describeChecksSkipped(f Facts) (summary, next string) {
	return f.formatReadyCount() + "; " + f.formatFaultTolerance() + "; " + f.SkippedChecks, ""
}

func describeHealthy(f Facts) (summary, next string) {
	text := f.formatReadyCount()
	if f.FaultTolerance.LargestTolerated() != regions.FailureNone {
		text += "; " + f.formatFaultTolerance()
	}
	return text, ""
}

func (f Facts) formatReadyCount() string {
	return fmt.Sprintf("%d/%d replicas ready", f.Ready, f.Desired)
}

// formatFaultTolerance returns a verb phrase for the largest failure that the database tolerates.
func (f Facts) formatFaultTolerance() string {
	if f.ToleranceUnknown {
		return "has an unknown fault tolerance"
	}
	e := f.FaultTolerance
	if strongest := e.LargestTolerated(); strongest != regions.FailureNone {
		return "tolerates the loss of one " + string(strongest) + e.Condition()
	}
	return "tolerates no further failure"
}

func (f Facts) restoreRegionHint() string {
	return "restore the evacuated replicas with " + f.RestoreCommands
}

// formatDegradationCauses explains why the fault tolerance is reduced.
func (f Facts) formatDegradationCauses() string {
	out := lists.Map(f.Evacuated, func(e EvacuatedRegion) string { return "region " + e.Region + " is evacuated" })
	if len(f.Missing) > 0 {
		out = append(out, f.formatMissingReplicas())
	}
	if len(f.Down) > 0 {
		out = append(out, f.formatDownReplicas())
	}
	for _, r := range []*RunProgress{f.ActiveRun, f.IncompleteRun} {
		if r != nil && r.MembershipProgress != "" {
			out = append(out, r.MembershipProgress)
		}
	}
	if len(out) > 0 {
		return strings.Join(out, ", and ")
	}
	if f.UnplacedRanges != "" {
		return "all replicas are ready, but the database has " + f.UnplacedRanges
	}
	text := "all replicas are ready, but they are spread over too few nodes, zones or regions"
	if f.ReplicationRule != "" {
		text += " (based on " + f.ReplicationRule + ")"
	}
	return text
}

const maxListedNames = 2

func abbreviateNames(names []string) []string {
	if more := len(names) - maxListedNames; more > 1 {
		return append(names[:maxListedNames], fmt.Sprintf("%d more", more))
	}
	return names
}

// formatDownReplicas names the replicas that are down, followed by those that do not serve although their pods are ready.
func (f Facts) formatDownReplicas() string {
	var parts []string
	if down := lists.Filter(f.Down, func(d DownReplica) bool { return !d.PodReady }); len(down) > 0 {
		parts = append(parts, formatReplicaProblem(down, "down", f.Now))
	}
	if running := lists.Filter(f.Down, func(d DownReplica) bool { return d.PodReady }); len(running) > 0 {
		parts = append(parts, formatReplicaProblem(running, "running but not serving", f.Now))
	}
	return strings.Join(parts, ", and ")
}

// formatReplicaProblem names replicas that share a problem, with the time and reason if they are known.
func formatReplicaProblem(replicas []DownReplica, problem string, now time.Time) string {
	var names []string
	first := time.Time{}
	for _, d := range replicas {
		names = append(names, d.Replica)
		if !d.Since.IsZero() && (first.IsZero() || d.Since.Before(first)) {
			first = d.Since
		}
	}
	names = abbreviateNames(names)
	text := joinNamesWithVerb(names, "is ", "are ") + problem
	if !first.IsZero() {
		text = joinNamesWithVerb(names, "has", "have") + " been " + problem + " since " + FormatTime(first, now)
	}
	if why := replicas[0].Reason; len(replicas) == 1 && why != "" {
		text += " (" + texts.SafeValue(why) + ")"
	}
	return text
}

func (f Facts) formatMissingReplicas() string {
	var out []string
	for _, m := range f.Missing {
		out = append(out, fmt.Sprintf("%s has %d of %d replicas", m.Cluster, m.Current, m.Desired))
	}
	if more := len(out) - maxListedNames; more > 1 {
		out = append(out[:maxListedNames], fmt.Sprintf("%d more clusters are missing replicas", more))
	}
	return strings.Join(out, ", ")
}

// restoreFirst starts a hint with the restore of an evacuated region, if one is due.
func (f Facts) restoreFirst() string {
	if f.RestoreCommands == "" || f.ActiveRun != nil {
		return ""
	}
	return f.restoreRegionHint() + ". Then, "
}

// recoveryHint returns the next step for replicas that are down.
func (f Facts) recoveryHint() string {
	switch {
	case f.lostNodeHint() != "":
		return f.restoreFirst() + f.lostNodeHint()
	case f.ActiveRun != nil:
		return "" // the run waits until it can continue
	case f.RestoreCommands != "":
		return f.restoreRegionHint()
	case f.MemberList != nil && f.MemberList.Missing:
		return "run `quorate apply` to recreate the missing member list ConfigMap"
	case f.canReplaceReplica():
		return f.NeedReplacement[0].Next
	case f.IncompleteRun != nil && (f.IncompleteRun.ChangesMembership || f.IncompleteRun.Operation == RunningDrill):
		return f.IncompleteRun.resumeHint()
	case f.hasIncompleteVolumeChange():
		return f.Volumes.Next
	case f.CanRollBack:
		return "run `quorate rollback` to revert the failed run. To continue instead, fix the cause and " + f.IncompleteRun.resumeHint()
	case f.IncompleteRun != nil:
		return "fix the cause, then " + f.IncompleteRun.resumeHint()
	}
	return f.downReplicaHint()
}

func (f Facts) lostNodeHint() string {
	return cmp.Or(lists.Map(f.Down, func(d DownReplica) string { return d.LostNodeHint })...)
}

func (f Facts) downReplicaHint() string {
	if at := slices.IndexFunc(f.Down, func(d DownReplica) bool { return d.Next != "" }); at >= 0 &&
		!slices.ContainsFunc(f.Down, func(d DownReplica) bool { return !d.RunningNotReady && !d.PodReady }) { // a stopped one comes first
		return f.Down[at].Next
	}
	if len(f.Down) == 1 && f.Down[0].RunningNotReady {
		return "if the replica is stuck, run `quorate restart " + f.Down[0].Replica + "`"
	}
	if command := f.diagnosticCommand(); command != "" {
		return "find the cause with `" + command + "`"
	}
	return "run `quorate plan` to see the proposed repair"
}

// diagnosticCommand returns a command that shows why replicas are down, unless some are missing or outdated, which a run can fix. It
// prefers a replica that is not running, because that may be why the others are not ready.
func (f Facts) diagnosticCommand() string {
	if len(f.Missing)+f.Outdated > 0 || len(f.Down) == 0 {
		return ""
	}
	notRunning := slices.IndexFunc(f.Down, func(d DownReplica) bool { return !d.RunningNotReady && !d.PodReady })
	if notRunning >= 0 {
		return f.Down[notRunning].DiagnosticCommand
	}
	return f.Down[max(0, slices.IndexFunc(f.Down, func(d DownReplica) bool { return !d.PodReady }))].DiagnosticCommand
}

func joinNamesWithVerb(names []string, singular, plural string) string {
	if len(names) == 1 {
		return names[0] + " " + singular
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " and " + names[last] + " " + plural
}

func formatReplicaCount(possessive string, n int) string {
	if n == 1 {
		return possessive + " replica"
	}
	return fmt.Sprintf("%s %d replicas", possessive, n)
}
