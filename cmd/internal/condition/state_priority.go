package condition

import (
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
)

// Code is the machine-readable state of a deployment. New codes may be added, but existing codes never change their meaning.
type Code string

// The state codes. A run in progress uses its [Operation] as the code.
const (
	SplitBrain          Code = "split-brain"
	QuorumUnknown       Code = "quorum-unknown"
	QuorumRepaired      Code = "quorum-repaired"
	DatabaseIDChanged   Code = "database-id-changed"
	RestoreUnfinished   Code = "restore-unfinished"
	TombstoneReachable  Code = "tombstone-reachable"
	TombstoneListed     Code = "tombstone-listed"
	ClusterFenced       Code = "fenced"
	WrongCluster        Code = "wrong-cluster"
	Unknown             Code = "unknown"
	NotInstalled        Code = "not-installed"
	Corrupt             Code = "corrupt"
	NoQuorum            Code = "no-quorum"
	PendingDataLoss     Code = "data-goes"
	NoSpace             Code = "no-space"
	NotWritable         Code = "not-writable"
	SurvivalGoalNotMet  Code = "exposed"
	ClustersUnreachable Code = "silent"
	CertificateProblem  Code = "certificates"
	RunIncomplete       Code = "unfinished"
	NeedsReplacement    Code = "to-replace"
	MemberListInvalid   Code = "member-list"
	ReplicasDown        Code = "replicas-down"
	RegionEvacuated     Code = "evacuated"
	NeedsAttention      Code = "attention"
	VolumesOutOfSync    Code = "volumes"
	HighDiskUsage       Code = "filling"
	UpgradeUnfinalized  Code = "upgrade-open"
	Paused              Code = "paused"
	ReplicasOutdated    Code = "outdated"
	ChecksSkipped       Code = "unseen"
	Healthy             Code = "well"
)

// Severity says how serious a state is.
type Severity int

// The severities, in increasing order.
const (
	SeverityOK Severity = iota
	SeverityWarning
	SeverityCritical
)

type stateRule struct {
	code     Code
	severity Severity
	matches  func(Facts) bool
	// describe returns the summary and the next step, if there is one.
	describe func(Facts) (summary, next string)
}

// statesByPriority lists the states, most important first: actual or imminent unavailability, reduced fault tolerance, runs in progress,
// incomplete runs, and finally problems that are not urgent.
func statesByPriority() []stateRule {
	return []stateRule{
		{SplitBrain, SeverityCritical, func(f Facts) bool {
			return f.Quorum.Verdict == quorum.SplitBrain || len(f.Tombstones.WithQuorum) > 0
		}, describeSplitBrain},
		{WrongCluster, SeverityCritical, func(f Facts) bool { return f.ClusterMismatch != "" }, describeClusterMismatch},
		{Unknown, SeverityCritical, func(f Facts) bool { return f.ReachableClusters == 0 }, describeAllUnreachable},
		{NotInstalled, SeverityWarning, func(f Facts) bool { return f.NotInstalled && f.ActiveRun == nil }, describeNotInstalled},
		{Code(Uninstalling), SeverityWarning, func(f Facts) bool { return f.hasActiveRun(Uninstalling) }, describeActiveRun},
		{Code(RestoringData), SeverityWarning, func(f Facts) bool { return f.hasActiveRun(RestoringData) }, describeActiveRun},
		{RestoreUnfinished, SeverityCritical, func(f Facts) bool { return f.UnfinishedRestore != nil }, func(f Facts) (string, string) {
			return f.UnfinishedRestore.Summary, f.UnfinishedRestore.Next
		}},
		{Corrupt, SeverityCritical, func(f Facts) bool { return f.Corrupt != nil }, describeCorruption}, // no pod is ready despite quorum
		{NoQuorum, SeverityCritical, func(f Facts) bool { return f.hasVerdict(quorum.Lost) }, describeNoQuorum},
		{PendingDataLoss, SeverityCritical, func(f Facts) bool { return f.PendingDataLoss != "" }, describePendingDataLoss},
		{NotWritable, SeverityCritical, Facts.isNotWritable, describeNotWritable},
		{QuorumUnknown, SeverityCritical, Facts.isQuorumUnknown, describeUnknownQuorum},
		{ClusterFenced, SeverityCritical, func(f Facts) bool { return f.Fenced != nil }, func(f Facts) (string, string) {
			return f.Fenced.Summary, f.Fenced.Next
		}},
		{QuorumRepaired, SeverityCritical, func(f Facts) bool { return len(f.Quorum.RegionsWithoutVoters) > 0 }, describeRepairedQuorum},
		{DatabaseIDChanged, SeverityCritical, func(f Facts) bool { return f.Quorum.UnrecordedID != "" }, describeUnrecordedDatabaseID},
		{NoSpace, SeverityCritical, func(f Facts) bool { return f.NoSpace != nil }, describeNoSpace},
		{TombstoneReachable, SeverityWarning, func(f Facts) bool {
			return len(f.Tombstones.Reachable) > 0 && len(f.Tombstones.Listed) > 0 && f.ActiveRun == nil
		}, describeReachableTombstones},
		{TombstoneListed, SeverityWarning, func(f Facts) bool { // the next steps of the states below would be refused
			return len(f.Tombstones.Listed) > 0 && f.ActiveRun == nil
		}, describeListedTombstones},
		{SurvivalGoalNotMet, SeverityCritical, Facts.violatesSurvivalGoal, describeSurvivalGoalNotMet},
		{ClustersUnreachable, SeverityCritical, func(f Facts) bool { return len(f.Unreachable) > 0 }, describeUnreachableClusters},
		{CertificateProblem, SeverityCritical, func(f Facts) bool { return f.CertificateError != "" }, func(f Facts) (string,
			string,
		) {
			return f.CertificateError, ""
		}},
		{ReplicasDown, SeverityWarning, Facts.isDegradedRegardlessOfRun, describeReplicasDown},
		{"", SeverityWarning, func(f Facts) bool { return f.ActiveRun != nil }, describeActiveRun}, // the code is the run's operation
		{NeedsReplacement, SeverityCritical, Facts.canReplaceReplica, describeNeedsReplacement},
		{TombstoneReachable, SeverityWarning, func(f Facts) bool { return len(f.Tombstones.Reachable) > 0 }, describeReachableTombstones},
		{RunIncomplete, SeverityWarning, func(f Facts) bool { return f.IncompleteRun != nil }, describeIncompleteRun},
		{MemberListInvalid, SeverityCritical, func(f Facts) bool { return f.MemberList != nil }, describeMemberListProblem},
		{ReplicasDown, SeverityWarning, func(f Facts) bool { return len(f.Down) > 0 }, describeReplicasDown},
		{RegionEvacuated, SeverityWarning, func(f Facts) bool { return len(f.Evacuated) > 0 }, describeEvacuatedRegion},
		{NeedsAttention, SeverityWarning, func(f Facts) bool { return f.OtherProblem != "" }, describeOtherProblem},
		{
			VolumesOutOfSync, SeverityWarning, func(f Facts) bool { return f.Volumes != nil && !f.Volumes.LowPriority },
			describeVolumeMismatch,
		},
		{HighDiskUsage, SeverityWarning, func(f Facts) bool { return f.HighUsage != nil }, describeHighDiskUsage},
		{NeedsAttention, SeverityWarning, func(f Facts) bool { return f.Warning != "" && !f.OnlyRestartPending }, describeWarning},
		{CertificateProblem, SeverityWarning, func(f Facts) bool { return f.CertificateWarning != "" }, func(f Facts) (string,
			string,
		) {
			return f.CertificateWarning, ""
		}},
		{UpgradeUnfinalized, SeverityWarning, func(f Facts) bool { return f.UnfinalizedUpgrade != "" }, func(f Facts) (string,
			string,
		) {
			return f.UnfinalizedUpgrade, ""
		}},
		{Paused, SeverityWarning, func(f Facts) bool { return f.Paused != "" }, describePaused},
		{
			ReplicasOutdated, SeverityWarning, func(f Facts) bool { return f.Outdated+len(f.Missing) > 0 || f.Ready < f.Desired },
			describeOutdated,
		},
		{VolumesOutOfSync, SeverityWarning, func(f Facts) bool { return f.Volumes != nil }, describeVolumeMismatch},
		{NeedsAttention, SeverityWarning, func(f Facts) bool { return f.Warning != "" }, describeWarning},
		{ChecksSkipped, SeverityWarning, func(f Facts) bool { return f.SkippedChecks != "" }, describeChecksSkipped},
		{Healthy, SeverityOK, func(Facts) bool { return true }, describeHealthy},
	}
}

// CodesByPriority lists all codes, most important first.
func CodesByPriority() []Code {
	var out []Code
	for _, s := range statesByPriority() {
		if s.code != "" {
			out = append(out, s.code)
			continue
		}
		for _, w := range []Operation{
			Installing, Updating, ScalingUp, ScalingDown, Replacing, ChangingVolumes, Restarting, RenewingCertificates, Evacuating,
			RestoringRegion, RunningDrill, Applying,
		} {
			out = append(out, Code(w))
		}
	}
	return out
}

// Classify returns the deployment's most important state.
func Classify(f Facts) (Code, Severity) {
	s := f.firstMatchingState()
	if s.code == "" {
		return Code(f.ActiveRun.Operation), s.severity
	}
	return s.code, s.severity
}

// Outage returns the first state in which the database does not serve, or is not known to, even if a more important state hides it. It is
// "" if there is none.
func Outage(f Facts) Code {
	for _, s := range statesByPriority() {
		if slices.Contains([]Code{SplitBrain, Corrupt, NoQuorum, NotWritable, QuorumUnknown, NoSpace}, s.code) && s.matches(f) {
			return s.code
		}
	}
	return ""
}

// Describe returns a one-sentence summary that starts with the status label, and the next step, which may be empty.
func Describe(f Facts) (summary, next string) {
	text, next := f.firstMatchingState().describe(f)
	if next != "" {
		next = texts.SafeLine("Next: " + next + ".")
	}
	return texts.SafeLine(StatusLabel(Classify(f)) + ": " + text + "."), next
}

func (f Facts) firstMatchingState() stateRule {
	for _, s := range statesByPriority() {
		if s.matches(f) {
			return s
		}
	}
	return stateRule{}
}

// hasActiveRun reports whether a run with one of these operations is in progress.
func (f Facts) hasActiveRun(operations ...Operation) bool {
	return f.ActiveRun != nil && slices.Contains(operations, f.ActiveRun.Operation)
}

// isDegradedRegardlessOfRun reports whether a replica is down for a reason that a run, which may be in progress or incomplete, must not
// hide: its node is lost, it was down before the run, or the run takes other or fewer replicas down.
func (f Facts) isDegradedRegardlessOfRun() bool {
	switch {
	case f.lostNodeHint() != "":
		return f.ActiveRun != nil || !f.canReplaceReplica() && f.MemberList == nil // those states are critical
	case f.ActiveRun != nil && f.ActiveRun.Replicas != nil:
		return slices.ContainsFunc(f.Down, func(d DownReplica) bool { return !slices.Contains(f.ActiveRun.Replicas, d.Replica) })
	case !f.hasActiveRun(Updating, Restarting, RenewingCertificates, ChangingVolumes, ScalingUp, ScalingDown, Applying):
		return false
	}
	wasDownBefore := func(d DownReplica) bool { return !d.Since.IsZero() && d.Since.Before(f.ActiveRun.StartedAt) }
	return f.Initialised && (slices.ContainsFunc(f.Down, wasDownBefore) || len(f.Down) > f.MaxUnavailable && !f.hasActiveRun(ScalingUp) ||
		len(f.Down) > 0 && len(f.NeedReplacement) > 0)
}

// violatesSurvivalGoal reports whether the fault tolerance is below the current survival goal. During a run the whileUpdating goal
// applies, and an evacuated region alone is not a violation.
func (f Facts) violatesSurvivalGoal() bool {
	goal := f.SurvivalGoal
	switch {
	case !f.Initialised, f.hasActiveRun(Installing):
		return false
	case f.hasActiveRun(Evacuating, RestoringRegion, RunningDrill, Replacing), f.ActiveRun != nil && len(f.Evacuated) > 0:
		return false // a higher-priority state checks quorum
	case f.ActiveRun != nil:
		goal = f.WhileUpdating
	case len(f.Evacuated) > 0 && len(f.Down)+len(f.Missing) == 0:
		return false
	}
	return goal != regions.FailureNone && goal != "" && !f.BestCaseTolerance.Survives[goal]
}
