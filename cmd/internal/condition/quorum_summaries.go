package condition

import (
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/quorum"
	"quorate.dev/quorate/regions"
)

// QuorumFacts describe whether the database has a quorum, and how to recover it.
type QuorumFacts struct {
	quorum.Assessment
	// CanRebuild means that `quorate recover` can rebuild the database from its surviving members.
	CanRebuild bool
	// RegionsWithoutVoters still belong to the deployment, although the database serves without them after a manual repair.
	RegionsWithoutVoters []string
	// ReplaceableRegion is the only unreachable region, if an apply could remove it.
	ReplaceableRegion string
	// UnrecordedID is the ID that the database reports, if it differs from RecordedID.
	UnrecordedID, RecordedID string
}

func (f Facts) hasVerdict(verdict quorum.Verdict) bool {
	return f.Initialised && f.Quorum.Verdict == verdict && !f.hasActiveRun(Installing)
}

// isQuorumUnknown is false if the pods are ready and expired certificates explain why the database cannot be queried.
func (f Facts) isQuorumUnknown() bool {
	return f.hasVerdict(quorum.Unknown) && (f.CertificateError == "" || !f.FaultTolerance.HasQuorum())
}

func describeSplitBrain(f Facts) (summary, next string) {
	summary, next = f.Quorum.DescribeSplitBrain(), f.Quorum.SplitBrainHint()
	if len(f.Tombstones.WithQuorum) > 0 {
		summary, next = f.Tombstones.describeSplitBrain()
	}
	if f.hasActiveRun(RestoringData) {
		return summary + "; a recovery is in progress", ""
	}
	return summary, next
}

func describeNoQuorum(f Facts) (summary, next string) {
	if f.NoWorkloads {
		return "the database is not running: its StatefulSets and pods were deleted in all clusters, for example by `quorate destroy`",
			"run `quorate plan` to see how to start it again, or `quorate destroy --delete-data NAME` to delete its data too"
	}
	if f.isNotWritable() { // its voters respond, so a recovery is not the next step
		return describeNotWritable(f)
	}
	summary, next = "the database has no quorum: "+f.formatDegradationCauses(), f.recoveryHint()
	if len(f.Unreachable) > 0 {
		summary += "; " + f.formatUnreachableClusters()
	}
	switch lost := f.Quorum.LostRegions; {
	case f.ActiveRun != nil, f.RestoreCommands != "":
		return summary, next
	case len(lost) > 0 && f.Quorum.CanRebuild:
		return summary, next + ". If the replicas in " + strings.Join(lost, ", ") + " cannot be started again, run `" +
			recoverCommand(lost) + "`, which may lose the latest writes. See " + quorum.Guide
	}
	return summary, next + ". If a quorum of replicas cannot be recovered, see " + quorum.Guide
}

func (f Facts) isNotWritable() bool { return f.NotWritable != nil && !f.hasActiveRun(Installing) }

func describeNotWritable(f Facts) (summary, next string) {
	summary = "the database accepts no writes. " + f.NotWritable.Summary
	if len(f.Down) > 0 {
		summary += "; " + f.formatDownReplicas()
	}
	if len(f.Unreachable) > 0 {
		summary += "; " + f.formatUnreachableClusters()
	}
	return summary, f.NotWritable.Next
}

func recoverCommand(lost []string) string { return "quorate recover --lost " + strings.Join(lost, ",") }

// describeUnknownQuorum never suggests `quorate recover`: the reachable replicas may be a minority that is cut off from a serving majority.
func describeUnknownQuorum(f Facts) (summary, next string) {
	var causes []string
	if len(f.Unreachable) > 0 {
		causes = append(causes, f.formatUnreachableClusters()+", and the replicas there may be serving")
	}
	if len(f.Down) > 0 {
		causes = append(causes, f.formatDownReplicas())
	}
	if len(f.Unreachable) == 0 {
		names := lists.Map(f.Quorum.Unobserved, regions.ReplicaID.String)
		causes = append(causes, "quorate cannot confirm that "+joinNamesWithVerb(abbreviateNames(names), "has", "have")+
			" stopped, so the database may be serving")
	}
	summary = "cannot determine whether the database has a quorum: " + strings.Join(causes, "; ")
	switch {
	case f.RestoreCommands != "":
		next = f.restoreRegionHint()
	case len(f.Unreachable) > 0:
		next = "find out whether the unreachable regions are down or only cut off from you, because both look the same from here: " +
			apiServerCheckHint(f) + ", and query the database from a client in those regions"
	default:
		next = f.recoveryHint()
	}
	return summary, strings.TrimPrefix(next+". Before you treat any replica as lost, see "+quorum.Guide, ". ")
}

func describeRepairedQuorum(f Facts) (summary, next string) {
	lost := f.Quorum.RegionsWithoutVoters
	return "the database is serving without any voter in " + strings.Join(lost, ", ") + ", but the deployment still includes the " +
			"clusters there. If their replicas start again, they may form a second database",
		"run `" + recoverCommand(lost) + "` to remove those clusters from the lock and the state. The surviving replicas keep running"
}

func describeUnrecordedDatabaseID(f Facts) (summary, next string) {
	q := f.Quorum
	return "the replicas report database ID " + texts.SafeValue(q.UnrecordedID) + ", but the state ConfigMaps record " +
			texts.SafeValue(q.RecordedID),
		quorum.AcceptDatabaseIDHint(q.UnrecordedID) + ". Otherwise, the replicas have bootstrapped a new database; see " + quorum.Guide
}

func (f Facts) formatUnreachableClusters() string {
	names := lists.Map(f.Unreachable, func(c UnreachableCluster) string { return c.Cluster })
	if len(names) == 1 {
		return "cluster " + names[0] + " is unreachable"
	}
	return "clusters " + joinNamesWithVerb(names, "", "are unreachable")
}

// unreachableClusterHint suggests waiting, and names the procedure for regions that will not return.
func (f Facts) unreachableClusterHint() string {
	switch region := f.Quorum.ReplaceableRegion; {
	case f.RestoreCommands != "":
		return f.restoreRegionHint()
	case region != "":
		return apiServerCheckHint(f) + ", and wait for the region. If " + region + " will not return, " + quorum.ReplaceRegionHint(region)
	}
	return apiServerCheckHint(f) + ". If a cluster will not return, see " + quorum.Guide
}
