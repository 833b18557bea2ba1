package condition

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/planner/database/quorum"
)

// TombstoneFacts describe the clusters that were removed without being cleaned up.
type TombstoneFacts struct {
	// Listed are those that the topology file still lists, and Rebuilt those of them that are now new, empty clusters.
	Listed, Rebuilt []string
	// Reachable are those that respond again. RunningReplicas and HasCAKey describe all of them together.
	Reachable       []string
	RunningReplicas int
	HasCAKey        bool
	// UnqueriedReplicas counts the replicas in the reachable clusters that could not be queried, and so may have a quorum.
	UnqueriedReplicas int
	// UnqueriedClusters are the clusters of those replicas.
	UnqueriedClusters []string
	// WithQuorum are those whose replicas have a quorum of their own.
	WithQuorum []string
	// KeepCommand keeps the current clusters, and fences the tombstoned ones.
	KeepCommand string
	// Conflict is set if two groups of clusters have removed each other.
	Conflict bool
}

func (t TombstoneFacts) describeSplitBrain() (summary, next string) {
	return "the replicas in " + strings.Join(t.WithQuorum, ", ") + " were removed from the deployment, but have a quorum of their own " +
			"and accept writes as a separate database",
		"keep clients away from those replicas, and run `" + t.KeepCommand + "`. It saves their data and fences them, but does not " +
			"merge their writes. See " + quorum.Guide
}

// DescribeListed returns nil unless the topology file lists a tombstoned cluster.
func (t TombstoneFacts) DescribeListed() *ProblemWithHint {
	switch {
	case len(t.Listed) == 0:
		return nil
	case t.Conflict:
		return &ProblemWithHint{
			Summary: "runs are refused, because two groups of clusters have removed each other from the deployment",
			Next:    "find out which group has the data that you need, and name its clusters: `" + t.KeepCommand + "`. See " + quorum.Guide,
		}
	}
	problem := &ProblemWithHint{
		Summary: "runs are refused, because the topology still lists " + formatTombstonedClusters(t.Listed),
		Next: "remove " + strings.Join(t.Listed, ", ") + " from the topology. If the remaining regions cannot meet `survive`, add other " +
			"regions or lower the goal in the same edit. Then run `quorate apply`",
	}
	if len(t.Rebuilt) > 0 {
		problem.Next += ". To add a rebuilt cluster instead, first run `" + applyCommandWith("--drop-tombstone", t.Rebuilt) + "`"
	}
	return problem
}

// DescribeReachable returns nil unless a tombstoned cluster is reachable, and can be cleaned up.
func (t TombstoneFacts) DescribeReachable() *ProblemWithHint {
	if len(t.Reachable) == 0 || len(t.WithQuorum) > 0 {
		return nil
	}
	summary := fmt.Sprintf("%s can be reached again, with %d running replica", formatTombstonedClusters(t.Reachable), t.RunningReplicas)
	if t.RunningReplicas != 1 {
		summary += "s"
	}
	if t.HasCAKey {
		summary += " and a copy of the CA key"
	}
	if t.UnqueriedReplicas > 0 {
		summary += fmt.Sprintf(". A split brain cannot be ruled out, because %d of the replicas could not be queried", t.UnqueriedReplicas)
	}
	return &ProblemWithHint{Summary: summary, Next: "run `" + applyCommandWith("--clean-up", t.Reachable) + "`, which deletes no volume"}
}

func formatTombstonedClusters(names []string) string {
	if len(names) == 1 {
		return "tombstoned cluster " + names[0]
	}
	return "tombstoned clusters " + strings.Join(names, ", ")
}

func applyCommandWith(flag string, clusters []string) string {
	return "quorate apply " + flag + " " + strings.Join(clusters, " "+flag+" ")
}

func describeReachableTombstones(f Facts) (summary, next string) {
	problem := f.Tombstones.DescribeReachable()
	return problem.Summary, problem.Next
}

// describeListedTombstones also says whether the database serves, because this is the state right after a recovery.
func describeListedTombstones(f Facts) (summary, next string) {
	problem := f.Tombstones.DescribeListed()
	if f.Tombstones.Conflict {
		return problem.Summary, problem.Next
	}
	return fmt.Sprintf("%s. The other clusters have %d/%d replicas ready", problem.Summary, f.Ready, f.Desired), problem.Next
}
