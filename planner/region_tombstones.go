package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// TombstonedCluster is a cluster that was removed without being cleaned up, with what is known about it now
// (docs/decisions/membership-and-recovery.md).
type TombstonedCluster struct {
	regions.Tombstone
	// ListedAs is the name under which the topology file still lists the cluster, if it does.
	ListedAs string
	// Observed is the cluster's state, or the reason why it was not read.
	Observed Observation
	// Reports has what its running replicas report about themselves, if they were queried.
	Reports []regions.ReplicaReport
	// HasCAKey is nil if that is unknown, or if quorate issues no certificates.
	HasCAKey *bool
}

// IsReachable reports whether the removed cluster itself was read, and not another cluster or namespace that now has its name.
func (c TombstonedCluster) IsReachable() bool {
	state := c.Observed.State
	return c.Observed.Unreachable == "" && c.UID != "" && state.UID == c.UID && state.Namespace == c.Namespace
}

// IsReplaced reports whether the cluster's name now stands for a different, empty Kubernetes cluster.
func (c TombstonedCluster) IsReplaced() bool {
	return c.Observed.Unreachable == "" && c.Observed.State.UID != c.UID && c.Observed.State.IsEmpty()
}

// SeparateTombstonedClusters fills in Input.Tombstoned, unless it is set. It takes the tombstoned clusters that the topology file still
// lists out of the topology and the observations, so that their state decides nothing. They stay if no cluster of the deployment would
// remain, which means that two groups of clusters have removed each other.
func SeparateTombstonedClusters(in Input) Input {
	if in.Tombstoned != nil || in.Offline {
		return in
	}
	declared := regions.ClusterNames(regions.WithoutRemovedClusters(in.Topology))
	var listed []string
	for _, t := range regions.RecordedTombstones(in.remainingStates()) {
		c := TombstonedCluster{Tombstone: t, Observed: Observation{Cluster: t.Name, Unreachable: reasonNotContacted}}
		for _, o := range in.Observed {
			if slices.Contains(declared, o.Cluster) && (o.Cluster == t.Name || t.Matches(o.State)) {
				c.ListedAs, c.Observed, listed = o.Cluster, o, append(listed, o.Cluster)
			}
		}
		in.Tombstoned = append(in.Tombstoned, c)
	}
	survives := func(s regions.ClusterState) bool {
		return len(s.Stored.Clusters) > 0 && !slices.Contains(listed, s.Cluster)
	}
	if len(listed) == 0 || !slices.ContainsFunc(in.remainingStates(), survives) {
		return in
	}
	in.FileTopology, in.Topology = in.Topology, regions.WithoutClusters(in.Topology, listed)
	in.Observed = lists.Filter(in.Observed, func(o Observation) bool { return !slices.Contains(listed, o.Cluster) })
	return in
}

// ListedTombstones returns the tombstoned clusters that the topology file still lists.
func (in Input) ListedTombstones() []TombstonedCluster {
	return lists.Filter(in.Tombstoned, func(c TombstonedCluster) bool { return c.ListedAs != "" })
}

// HasConflictingTombstones reports whether two groups of clusters have removed each other, so that neither is known to be current.
func (in Input) HasConflictingTombstones() bool {
	return len(in.ListedTombstones()) > 0 && in.FileTopology == nil
}

// RecoverKeepCommand returns the command that keeps the deployment's current clusters, and saves and fences the tombstoned ones.
func (in Input) RecoverKeepCommand() string {
	if in.HasConflictingTombstones() {
		return "quorate recover --keep CLUSTER,…"
	}
	states := in.remainingStates()
	current := lists.Filter(regions.ClusterNames(regions.WithoutRemovedClusters(in.Topology)), func(name string) bool {
		return slices.ContainsFunc(states, func(s regions.ClusterState) bool { return s.Stored.Clusters[name] != "" })
	})
	// An outdated file lacks the clusters that joined later, and the command would fence those.
	joined := regions.ClustersMissingFromTopology(regions.WithoutRemovedClusters(cmp.Or(in.FileTopology, in.Topology)), states)
	for _, c := range in.Tombstoned {
		delete(joined, c.Name)
	}
	return "quorate recover --keep " + strings.Join(append(current, slices.Sorted(maps.Keys(joined))...), ",")
}

const codeTombstonedCluster = "tombstoned-cluster"

// refuseTombstonedClusters refuses a topology file that lists a tombstoned cluster, whose replicas would start on outdated volumes.
func refuseTombstonedClusters(ps *planState, b *planBuilder) {
	in := SeparateTombstonedClusters(ps.Input)
	for _, c := range in.ListedTombstones() {
		message := fmt.Sprintf("cluster %s was removed from deployment %s by run %s, and has not been cleaned up, but the topology "+
			"lists it", c.Name, b.plan.Deployment, texts.SafeValue(c.Run))
		if c.ListedAs != c.Name {
			message += " as " + c.ListedAs
		}
		b.addRefusal(Refusal{Code: codeTombstonedCluster, Cluster: c.ListedAs, Message: message, Hint: in.tombstonedClusterHint(c)})
	}
}

func (in Input) tombstonedClusterHint(c TombstonedCluster) string {
	remove := "remove " + c.ListedAs + " from the topology. If the remaining regions cannot meet `survive`, add other regions or lower " +
		"the goal in the same edit. "
	cleanUp, drop := "`quorate apply --clean-up "+c.Name+"`", "`quorate apply --drop-tombstone "+c.Name+"`"
	switch {
	case in.HasConflictingTombstones():
		return "this is a split brain: two groups of clusters have removed each other from the deployment. Find out which group has " +
			"the data that you need, " +
			"then name its clusters: " + in.RecoverKeepCommand()
	case c.IsReplaced():
		return remove + "If the Kubernetes cluster was rebuilt, run " + drop + " instead. It then joins as a new cluster"
	case c.IsReachable() && !slices.ContainsFunc(c.Observed.State.AllPods(), regions.PodState.Running):
		return remove + "To add the cluster again with empty volumes, run " + cleanUp + " instead"
	case c.IsReachable():
		return remove + "To add the cluster again with empty volumes, run " + cleanUp + " instead. If its replicas still serve as a " +
			"separate database, first run `" + in.RecoverKeepCommand() + "`"
	}
	return remove + "To add the cluster again once it is reachable, run " + cleanUp + ", or " + drop + " if it was rebuilt"
}
