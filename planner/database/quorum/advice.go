package quorum

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// This file has the messages that the status, plans and runs share.

// Guide is the command that prints the page which leads to the recovery runbooks.
const Guide = "`quorate explain guides/disaster-recovery`"

// DescribeSplitBrain names the clusters of each group.
func (a Assessment) DescribeSplitBrain() string {
	sides := lists.Map(a.Groups, func(g Group) string { return "one in " + strings.Join(g.Clusters(), ", ") })
	return fmt.Sprintf("%d separate databases each have a quorum and accept writes: %s", len(a.Groups), strings.Join(sides, "; "))
}

// SplitBrainHint returns the next step in a split brain.
func (a Assessment) SplitBrainHint() string {
	var commands []string
	for i, g := range a.Groups {
		others := lists.FlatMap(slices.Delete(slices.Clone(a.Groups), i, i+1), Group.Clusters)
		if len(lists.Difference(g.Clusters(), others)) < len(g.Clusters()) {
			return "stop the clients, and find out which database has the data that you need. The databases share a cluster, so you must " +
				"stop the other one's replicas manually. See " + Guide
		}
		// A group also needs the clusters of its voters that are down or unreachable.
		voters := lists.Map(g.Voters(), func(id regions.ReplicaID) string { return id.Cluster })
		keep := lists.Difference(lists.SortedUnique(append(voters, g.Clusters()...)), append(others, ""))
		commands = append(commands, "`quorate recover --keep "+strings.Join(keep, ",")+"`")
	}
	return "stop the clients, choose the database to keep, and run " + strings.Join(commands, " or ") + ". The other clusters are " +
		"fenced and their volumes are retained, but their writes are not merged. See " + Guide
}

// UnrecordedDatabaseID returns the ID of the one database that has a quorum, if its clusters record only other IDs. It returns "" during
// a restore, which records the new ID itself.
func (a Assessment) UnrecordedDatabaseID(states []regions.ClusterState) string {
	if a.Verdict != Held || slices.ContainsFunc(states, func(s regions.ClusterState) bool { return s.Stored.Restore.IsUnfinished() }) {
		return ""
	}
	group, differs := a.Groups[0], false
	for _, state := range states {
		if recorded := state.Stored.Database.ClusterID; recorded != "" && slices.Contains(group.Clusters(), state.Cluster) {
			if recorded == group.DatabaseID {
				return ""
			}
			differs = true
		}
	}
	if !differs {
		return ""
	}
	return group.DatabaseID
}

// AcceptDatabaseIDHint returns the next step for replicas that agree on an ID other than the recorded one.
func AcceptDatabaseIDHint(id string) string {
	if !profiles.IsValidMemberID(id) { // the ID comes from the database, and must not become shell syntax
		id = "ID"
	}
	return "if you restored the database manually, check its data, then run `quorate recover --accept-database-id " + id + "`"
}

// ReplaceRegionHint returns the procedure for one lost region while the others have a quorum.
func ReplaceRegionHint(region string) string {
	return "replace it with a new region in the topology file in one edit, then run `quorate apply --exclude-region " + region + "`"
}
