package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// refuseLowerFaultTolerance refuses a layout that tolerates less than the installed one, unless the topology sets survive.failure. The
// default goal is computed from the new layout, so it would accept any edit.
func refuseLowerFaultTolerance(ps *planState, b *planBuilder) {
	file := regions.WithoutRemovedClusters(ps.Topology)
	if !file.Omitted.Failure || ps.IsRollback || !ps.stage.IsInstalled() {
		return
	}
	declared := regions.DeclaredLayout(file)
	latest, applied := ps.recordedTopologies()
	setsVoters := !file.Omitted.Voters && file.Spec.Survive.Model == regions.ModelRanges
	if latest != nil && slices.Equal(ps.declaredVoters(latest), ps.declaredVoters(file)) &&
		(!setsVoters || latest.Spec.Survive.Voters == file.Spec.Survive.Voters) {
		return // the layout is unchanged, or an earlier run has begun this change
	}
	installed := *file
	if setsVoters && applied != nil {
		installed.Spec.Survive.Voters = applied.Spec.Survive.Voters
	}
	before := installed.LayoutUnderDefaultGoal(ps.installedMembers(applied, declared)).FaultTolerance(nil).LargestTolerated()
	after := declared.FaultTolerance(nil)
	if after.LargestTolerated().Covers(before) {
		return
	}
	b.addRefusal(Refusal{
		Code: "lowers-fault-tolerance",
		Message: fmt.Sprintf("the installed layout tolerates the loss of one %s, and survive.failure is not set. After this plan, the "+
			"database %s", before, after),
		Hint: fmt.Sprintf("check the regions and replica counts in the topology. To accept the lower fault tolerance, set "+
			"`survive.failure: %s`", file.Spec.Survive.Failure),
	})
}

// countsAsLost reports whether a cluster's fault tolerance is gone already: it has been removed, or is removed while it is unavailable.
func (ps *planState) countsAsLost(cluster string) bool {
	s := ps.findCluster(cluster)
	return s == nil || s.beingRemoved && s.isUnavailable()
}

// declaredVoters returns a topology's voting replicas outside the lost clusters, with their regions and zones, sorted.
func (ps *planState) declaredVoters(t *regions.Topology) []regions.Member {
	members := slices.DeleteFunc(regions.DeclaredLayout(t).Members, func(m regions.Member) bool { return ps.countsAsLost(m.ID.Cluster) })
	slices.SortFunc(members, func(a, b regions.Member) int { return a.ID.Compare(b.ID) })
	return members
}

// installedMembers returns the members of the last applied topology, because the live ones may be halfway through a change. If the run
// history no longer has that topology, it returns the live members. It omits the lost clusters.
func (ps *planState) installedMembers(applied *regions.Topology, declared regions.Layout) []regions.Member {
	members := regions.LiveLayout(ps.Topology, ps.clusterStates).Members
	for i, live := range members { // so that only a changed layout makes a difference, and not where its pods were scheduled
		if at := slices.IndexFunc(declared.Members, func(m regions.Member) bool { return m.ID == live.ID }); at >= 0 {
			members[i] = declared.Members[at]
		}
	}
	if applied != nil {
		members = regions.DeclaredLayout(applied).Members
	}
	return slices.DeleteFunc(members, func(m regions.Member) bool { return ps.countsAsLost(m.ID.Cluster) })
}

// recordedTopologies returns the topologies of the latest run that has one, and of the latest successful run. Either may be nil.
func (ps *planState) recordedTopologies() (latest, applied *regions.Topology) {
	// corrupt entries are skipped
	runs, _ := regions.NewStateQuorum(ps.Topology, ps.unavailableClusters()).RecordedRuns(ps.clusterStates, ps.Now)
	runs = lists.Filter(runs, func(r regions.KnownRun) bool { return r.Unconfirmed == "" && r.Topology != "" })
	topologyOf := func(at int) *regions.Topology {
		if at < 0 || at >= len(runs) {
			return nil
		}
		t, _ := load.Parse([]byte(regions.TopologyOfRun(ps.clusterStates, runs[at].ID, ps.Now)), "")
		if t != nil { // a profile's directory is not recorded
			t.ProfileSource, t.Spec.Survive.Model = ps.Topology.ProfileSource, ps.Topology.Spec.Survive.Model
		}
		return t
	}
	return topologyOf(0), topologyOf(slices.IndexFunc(runs, regions.KnownRun.Succeeded))
}

// lastAppliedTopology returns the topology of the latest successful run, or else of the latest run. It is nil if none is recorded.
func (ps *planState) lastAppliedTopology() *regions.Topology {
	latest, applied := ps.recordedTopologies()
	return cmp.Or(applied, latest)
}
