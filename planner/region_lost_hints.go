package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// unreachableRegions returns the regions that have an unreachable cluster, including clusters that are being removed.
func (ps *planState) unreachableRegions() []string {
	var out []string
	for _, s := range ps.clusters {
		if s.unavailable == ReasonUnreachable {
			out = append(out, s.region)
		}
	}
	for _, l := range ps.removedClusters {
		if l.lost {
			out = append(out, l.Region)
		}
	}
	return lists.SortedUnique(out)
}

// hasLockMajority reports whether the reachable clusters can acquire the deployment lock without --exclude-region.
func (ps *planState) hasLockMajority(b *planBuilder) bool {
	return regions.ObservedLockQuorum(ps.fullTopology, ps.clusterStates).HasMajority(func(cluster string) bool {
		return slices.Contains(b.plan.ReachableClusters(), cluster)
	})
}

// lostMajorityHint names `quorate recover` only together with its condition. This machine may be cut off with a minority of the regions,
// and a recovery would then cause a split brain.
func (ps *planState) lostMajorityHint() string {
	const status = "Run `quorate status` to check whether the database has a quorum, and see `quorate explain guides/disaster-recovery`"
	lost := ps.unreachableRegions()
	if len(lost) == 0 {
		return status
	}
	return status + ". Unreachable regions may still be serving clients. Only if " + describeRegionsAs(lost, "permanently lost") +
		", run `quorate recover --lost " + strings.Join(lost, ",") + "`"
}

func describeRegionsAs(names []string, state string) string {
	if len(names) == 1 {
		return "region " + names[0] + " is " + state
	}
	return "regions " + joinWithAnd(names) + " are " + state
}

// lostRegionsHint says what to do if the unreachable regions do not return. It is empty if quorate cannot remove them.
func (ps *planState) lostRegionsHint(b *planBuilder) string {
	lost := ps.unreachableRegions()
	switch {
	case !ps.stage.IsInstalled() || len(lost) == 0:
		return ""
	case !ps.hasLockMajority(b), ps.Topology.UsesMemberList() && !b.hasQuorum():
		return ps.lostMajorityHint()
	case !ps.canRemoveMembers():
		return ""
	}
	return "If " + describeRegionsAs(lost, "permanently lost") + ", delete " + itOrThem(len(lost)) + " from the topology, and add any " +
		"replacement region in the same edit. Then run `quorate apply --exclude-region " + strings.Join(lost, " --exclude-region ") + "`"
}

// noteLostRegions shows the alternative to waiting, because steps that need all clusters would otherwise be deferred forever.
func noteLostRegions(ps *planState, b *planBuilder) {
	hint := ps.lostRegionsHint(b)
	switch {
	case hint == "" || len(ps.removedClusters)+len(b.plan.Refusals) > 0:
	case ps.hasLockMajority(b):
		b.addNote("this plan does not remove the members in unreachable clusters. " + hint)
	default:
		b.addNote("--exclude-region lets this run acquire the deployment lock, but does not restore the database's quorum. " + hint)
	}
}

// canReplaceDuringOutage reports whether a replica can be replaced although other clusters are unreachable. The replacement must take
// nothing down, and the database must admit the new member by itself. Such a database may need that member in order to decommission the
// members of a lost cluster.
func (ps *planState) canReplaceDuringOutage(id regions.ReplicaID) bool {
	p := ps.findPool(id)
	if p == nil || p.cluster.isUnavailable() || !ps.stage.IsInstalled() {
		return false
	}
	if p.isRead || ps.Topology.UsesMemberList() || !ps.canRemoveMembers() || len(ps.unreachableRegions()) == 0 {
		return p.isRead
	}
	needsAttention := func(s *targetCluster) bool {
		return s.unavailable != ReasonUnreachable && (s.isUnavailable() || s.beingRemoved)
	}
	return !slices.ContainsFunc(ps.clusters, needsAttention) && !replacementOf(ps, id).disruptsReplica()
}
