package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// EvacuationOf returns a cluster's current evacuation according to all state ConfigMaps, or false if it is not evacuated.
func EvacuationOf(cluster string, observed []Observation, now time.Time) (regions.Evacuation, bool) {
	return regions.ActiveEvacuation(cluster, now, func(yield func(map[string]regions.Evacuation) bool) {
		for i := range observed {
			if record := observed[i].State.Stored.Evacuations; len(record) > 0 && !yield(record) {
				return
			}
		}
	})
}

// MajorityView returns the observations with only those user decisions that enough clusters confirm ([regions.StateQuorum]). Observations
// of unreachable clusters are unchanged.
func MajorityView(t *regions.Topology, without []string, observed []Observation) []Observation {
	out := slices.Clone(observed)
	states := regions.NewStateQuorum(t, ClustersInRegions(t, without)).MajorityView(ReachableStates(out))
	for i := range out {
		if out[i].Unreachable == "" {
			out[i].State, states = states[0], states[1:]
		}
	}
	return out
}

// isEvacuated reports whether the cluster's region is evacuated and this plan does not restore it.
func (in Input) isEvacuated(cluster string) bool {
	if _, evacuated := EvacuationOf(cluster, in.Observed, in.Now); in.Offline || !evacuated {
		return false
	}
	// No replicas are started in a removed cluster.
	return !regions.IsClusterBeingRemoved(in.Topology, cluster) && !slices.Contains(in.Returns, in.Topology.RegionOf(cluster))
}

// evacuationDisagreement describes how the state ConfigMaps disagree on the region's evacuation. It is empty if they agree.
func (ps *planState) evacuationDisagreement(region string) string {
	for _, s := range ps.clustersInRegion(region) {
		for _, o := range ps.Observed {
			if disagreement := o.State.Stored.Evacuations[s.name].Unconfirmed; disagreement != "" {
				return disagreement
			}
		}
	}
	return ""
}

// noteEvacuatedRegions also notes the regions on which the state ConfigMaps disagree.
func noteEvacuatedRegions(ps *planState, b *planBuilder) {
	evacuated := b.plan.EvacuatedRegions()
	for _, region := range ps.Topology.Spec.Regions {
		disagreement, skipped := ps.evacuationDisagreement(region.Name), slices.Contains(evacuated, region.Name)
		switch {
		case skipped && disagreement != "":
			b.addNote(fmt.Sprintf("the clusters disagree on whether region %s is evacuated: %s. Until a majority of clusters agree, "+
				"quorate skips the region and counts its replicas as down. To bring the region back, run `quorate region restore %s`. "+
				"To keep it evacuated, run `quorate region evacuate %s`", region.Name, disagreement, region.Name, region.Name))
		case skipped:
			b.addNote("region " + region.Name + " is evacuated: its replicas count as down, and plans skip it until you run `quorate " +
				"region restore " + region.Name + "`")
		case disagreement != "" && !slices.Contains(ps.Returns, region.Name):
			b.addNote(fmt.Sprintf("quorate treats region %s as running, but some state ConfigMaps record an evacuation: %s. To correct "+
				"those ConfigMaps, run `quorate region restore %s`", region.Name, disagreement, region.Name))
		}
	}
}

func (p *Plan) clusterNamesWhere(matches func(ClusterView) bool) []string {
	var out []string
	for _, c := range p.Clusters {
		if matches(c) {
			out = append(out, c.Name)
		}
	}
	return out
}

// UnreachableOrTerminating returns the clusters that are unreachable or whose namespace is being deleted, in plan order. It omits
// evacuated clusters.
func (p *Plan) UnreachableOrTerminating() []string {
	return p.clusterNamesWhere(func(c ClusterView) bool { return !c.Reachable && !c.Evacuated })
}

// UnavailableClusters returns the unreachable and evacuated clusters. The plan skips them and counts their replicas as down.
func (p *Plan) UnavailableClusters() []string {
	return p.clusterNamesWhere(func(c ClusterView) bool { return !c.Reachable || c.Evacuated })
}

// ReachableClusters returns the reachable clusters, including evacuated ones, which still vote in the lock quorum.
func (p *Plan) ReachableClusters() []string {
	return p.clusterNamesWhere(func(c ClusterView) bool { return c.Reachable })
}

// EvacuatedRegions returns the evacuated regions, in plan order.
func (p *Plan) EvacuatedRegions() []string {
	var out []string
	for _, c := range p.Clusters {
		if c.Evacuated && !slices.Contains(out, c.Region) {
			out = append(out, c.Region)
		}
	}
	return out
}

// RestorableRegions returns the evacuated regions whose clusters are all reachable.
func (p *Plan) RestorableRegions() []string {
	return slices.DeleteFunc(p.EvacuatedRegions(), func(region string) bool {
		return slices.ContainsFunc(p.Clusters, func(c ClusterView) bool { return c.Region == region && !c.Reachable })
	})
}

// RestoreRegionsHint returns the commands that restore evacuated regions, as part of a sentence.
func RestoreRegionsHint(regions []string) string {
	out := lists.Map(regions, func(region string) string { return "`quorate region restore " + region + "`" })
	return strings.Join(out, ", then ")
}
