package planner

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

// EvacuationOf returns a cluster's current evacuation according to all state ConfigMaps, or false if it is not evacuated.
func EvacuationOf(cluster string, observed []Observation, now time.Time) (regions.Evacuation, bool) {
	return regions.EvacuationOf(cluster, now, func(yield func(map[string]regions.Evacuation) bool) {
		for i := range observed {
			if !yield(observed[i].State.Record.Evacuations) {
				return
			}
		}
	})
}

// Heard returns the observations with only those user decisions that enough clusters confirm ([regions.Votes]). Observations of
// unreachable clusters are unchanged.
func Heard(t *regions.Topology, without []string, observed []Observation) []Observation {
	out := slices.Clone(observed)
	var states []regions.ClusterState
	for _, o := range out {
		if o.Unreachable == "" {
			states = append(states, o.State)
		}
	}
	states = regions.VotesOf(t, ClustersOf(t, without)).Hear(states)
	for i := range out {
		if out[i].Unreachable == "" {
			out[i].State, states = states[0], states[1:]
		}
	}
	return out
}

// evacuated reports whether the cluster's region is evacuated and this plan does not restore it.
func (in Input) evacuated(cluster string) bool {
	if in.Offline || regions.Leaves(in.Topology, cluster) { // no replicas are started in a removed cluster
		return false
	}
	_, away := EvacuationOf(cluster, in.Observed, in.Now)
	return away && !slices.Contains(in.Returns, in.Topology.RegionOf(cluster))
}

// doubt describes how the state ConfigMaps disagree on the region's evacuation. It is empty if they agree.
func (pic *picture) doubt(region string) string {
	for _, s := range pic.in(region) {
		for _, o := range pic.Observed {
			if doubt := o.State.Record.Evacuations[s.name].Doubt; doubt != "" {
				return doubt
			}
		}
	}
	return ""
}

// noteEvacuated also notes the regions on which the state ConfigMaps disagree.
func noteEvacuated(pic *picture, d *draft) {
	away := d.plan.Evacuated()
	for _, region := range pic.Topology.Spec.Regions {
		doubt, left := pic.doubt(region.Name), slices.Contains(away, region.Name)
		switch {
		case left && doubt != "":
			d.note(fmt.Sprintf("the clusters disagree on whether region %s is evacuated: %s. Until a majority of clusters agree, "+
				"quorate skips the region and counts its replicas as down. To bring the region back, run `quorate region restore %s`. "+
				"To keep it evacuated, run `quorate region evacuate %s`", region.Name, doubt, region.Name, region.Name))
		case left:
			d.note("region " + region.Name + " is evacuated: its replicas count as down, and plans skip it until you run `quorate " +
				"region restore " + region.Name + "`")
		case doubt != "" && !slices.Contains(pic.Returns, region.Name):
			d.note(fmt.Sprintf("quorate treats region %s as running, but some state ConfigMaps disagree: %s. To correct those "+
				"ConfigMaps, run `quorate region restore %s`", region.Name, doubt, region.Name))
		}
	}
}

func (p *Plan) names(picks func(ClusterView) bool) []string {
	var out []string
	for _, c := range p.Clusters {
		if picks(c) {
			out = append(out, c.Name)
		}
	}
	return out
}

// Unreachable returns the clusters that are unreachable or whose namespace is being deleted, in plan order. It omits evacuated clusters.
func (p *Plan) Unreachable() []string {
	return p.names(func(c ClusterView) bool { return !c.Reachable && !c.Evacuated })
}

// Away returns the unreachable and evacuated clusters. The plan skips them and counts their replicas as down.
func (p *Plan) Away() []string {
	return p.names(func(c ClusterView) bool { return !c.Reachable || c.Evacuated })
}

// Answering returns the reachable clusters, including evacuated ones, which still vote in the lock quorum.
func (p *Plan) Answering() []string {
	return p.names(func(c ClusterView) bool { return c.Reachable })
}

// Evacuated returns the evacuated regions, in plan order.
func (p *Plan) Evacuated() []string {
	var out []string
	for _, c := range p.Clusters {
		if c.Evacuated && !slices.Contains(out, c.Region) {
			out = append(out, c.Region)
		}
	}
	return out
}

// Restorable returns the evacuated regions whose clusters are all reachable.
func (p *Plan) Restorable() []string {
	return slices.DeleteFunc(p.Evacuated(), func(region string) bool {
		return slices.ContainsFunc(p.Clusters, func(c ClusterView) bool { return c.Region == region && !c.Reachable })
	})
}

// BringBack returns the commands that restore evacuated regions, as part of a sentence.
func BringBack(regions []string) string {
	var out []string
	for _, region := range regions {
		out = append(out, "`quorate region restore "+region+"`")
	}
	return strings.Join(out, ", then ")
}
