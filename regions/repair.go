package regions

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Limits that keep validation fast for large layouts. If the search reaches one, nothing is suggested.
const (
	maxUnits     = 6 // added replicas, zones and regions in total
	maxTries     = 600
	maxTriedWork = 100_000 // members in all evaluated layouts, times the number of settings
)

// repair finds the smallest change with which a topology meets its survival goals.
//
// The size of a change is the number of replicas, zones and regions that it adds; a replica in a new region gets its own zone at no cost.
// Among changes of equal size, the one that changes fewer settings wins. The settings are a lower maxUnavailable (only for the goal while
// updating) and the number of voters (only for model ranges).
type repair struct {
	t             *Topology
	failure       Failure // the goal in steady state, if any
	whileUpdating Failure // the goal with maxUnavailable replicas down, if any
}

// change is a suggested change. Zero values mean no change.
type change struct {
	maxUnavailable int
	voters         int
	growth         []growth
	regions        []int // the replica count of each new region, with one replica per zone
}

// growth is the replicas and zones added to an existing cluster.
type growth struct {
	cluster  string
	replicas map[string]int // by pool
	zones    int
}

// smallest returns false if no change within the limits meets the goals.
func (r repair) smallest() (change, bool) {
	levels := make([][]change, maxUnits+3)
	levels[0] = []change{{}}
	seen := map[string]bool{}
	tries, work, settings := 0, 0, r.settings()
	for units := 0; units <= maxUnits; units++ {
		var here []change
		var layouts []Layout
		for _, c := range levels[units] {
			grown := c.apply(r.t)
			if sign := signature(grown); !seen[sign] {
				seen[sign] = true
				here, layouts = append(here, c), append(layouts, DeclaredLayout(grown))
				tries++
				work += (1 + len(layouts[len(layouts)-1].Members)) * len(settings)
			}
			if tries > maxTries || work > maxTriedWork {
				return change{}, false
			}
		}
		if i, c := r.firstSufficient(here, layouts, settings); i >= 0 {
			return c, true
		}
		for _, c := range here {
			levels[units+1] = append(levels[units+1], r.addOne(c)...)
			levels[units+2] = append(levels[units+2], c.withRegion())
		}
	}
	return change{}, false
}

// firstSufficient tries changes of equal size with each choice of settings in turn. It returns -1 if none meets the goals.
func (r repair) firstSufficient(changes []change, grown []Layout, choices []change) (int, change) {
	for _, settings := range choices {
		for i := range changes {
			down := cmp.Or(settings.maxUnavailable, r.t.Spec.Rollout.MaxUnavailable)
			layout := grown[i]
			layout.Voters = cmp.Or(settings.voters, layout.Voters)
			if r.isKept(layout, down) {
				c := changes[i]
				c.maxUnavailable, c.voters = settings.maxUnavailable, settings.voters
				return i, c
			}
		}
	}
	return -1, change{}
}

// settings returns the current settings, then the choices that change one setting, then two.
func (r repair) settings() []change {
	voters := []int{0} // 0 keeps the current number
	if s := r.t.Spec.Survive; s.Model == ModelRanges {
		for _, n := range []int{3, 5, 7} {
			if n != s.Voters {
				voters = append(voters, n)
			}
		}
	}
	lowered := []int{0}
	if isPromised(r.whileUpdating) {
		for down := r.t.Spec.Rollout.MaxUnavailable - 1; down >= 1; down-- {
			lowered = append(lowered, down)
		}
	}
	var out []change
	for _, down := range lowered[:min(len(lowered), 20)] {
		for _, n := range voters {
			out = append(out, change{maxUnavailable: down, voters: n})
		}
	}
	slices.SortStableFunc(out, func(a, b change) int { return a.settingsChanged() - b.settingsChanged() })
	return out
}

func (c change) settingsChanged() int { return min(1, c.maxUnavailable) + min(1, c.voters) }

// isKept reports whether a layout meets both goals, with down replicas unavailable during an update.
func (r repair) isKept(l Layout, down int) bool {
	if l.Model == ModelRanges && l.Voters > len(l.Members) {
		return false
	}
	if isPromised(r.failure) && !l.Exposure(nil).Survives[r.failure] {
		return false
	}
	return !isPromised(r.whileUpdating) || l.WorstExposure(down).Survives[r.whileUpdating]
}

func isPromised(f Failure) bool { return f != "" && f != FailureNone }

// addOne returns the changes that add one more replica or zone to c.
func (r repair) addOne(c change) []change {
	var out []change
	for _, region := range r.t.Spec.Regions {
		for _, cl := range region.Clusters {
			for _, pool := range r.t.Pools(cl) {
				out = append(out, c.with(cl.Name, func(g *growth) { g.replicas[pool.Name]++ }))
			}
		}
	}
	for _, region := range r.t.Spec.Regions {
		for _, cl := range region.Clusters {
			out = append(out, c.with(cl.Name, func(g *growth) { g.zones++ }))
		}
	}
	for i := range c.regions {
		more := c
		more.regions = slices.Clone(c.regions)
		more.regions[i]++
		out = append(out, more)
	}
	return out
}

func (c change) withRegion() change {
	c.regions = append(slices.Clone(c.regions), 1)
	return c
}

// with returns a copy of c with one cluster's addition edited.
func (c change) with(cluster string, edit func(*growth)) change {
	out := c
	out.growth = nil
	for _, g := range c.growth {
		g.replicas = maps.Clone(g.replicas)
		out.growth = append(out.growth, g)
	}
	i := slices.IndexFunc(out.growth, func(g growth) bool { return g.cluster == cluster })
	if i < 0 {
		i = len(out.growth)
		out.growth = append(out.growth, growth{cluster: cluster, replicas: map[string]int{}})
	}
	edit(&out.growth[i])
	return out
}

// apply returns the changed topology, without the changed settings.
func (c change) apply(t *Topology) *Topology {
	out := *t
	out.Spec.Regions = nil
	for _, region := range t.Spec.Regions {
		clusters := slices.Clone(region.Clusters)
		for i := range clusters {
			for _, g := range c.growth {
				if g.cluster == clusters[i].Name {
					g.apply(&clusters[i])
				}
			}
		}
		out.Spec.Regions = append(out.Spec.Regions, Region{Name: region.Name, Clusters: clusters})
	}
	for i, size := range c.regions {
		out.Spec.Regions = append(out.Spec.Regions, addedRegion(t, i, size))
	}
	return &out
}

func (g growth) apply(c *Cluster) {
	if len(c.Pools) > 0 {
		c.Pools = maps.Clone(c.Pools)
	}
	for pool, n := range g.replicas {
		if len(c.Pools) > 0 {
			c.Pools[pool] += n
		} else {
			c.Replicas += n
		}
	}
	c.Zones = slices.Clip(c.Zones)
	for i := range g.zones {
		c.Zones = append(c.Zones, fmt.Sprintf("%s, zone %d more", c.Name, i))
	}
}

// addedRegion returns a region with one cluster. Its name contains a space, so it cannot collide with a declared one.
func addedRegion(t *Topology, nth, size int) Region {
	c := Cluster{Name: fmt.Sprintf("region %d more", nth), Replicas: size}
	for i := range size {
		c.Zones = append(c.Zones, fmt.Sprintf("%s, zone %d", c.Name, i))
	}
	if first := t.Spec.Regions[0].Clusters[0]; len(first.Pools) > 0 {
		c.Pools = map[string]int{t.Pools(first)[0].Name: size}
	}
	return Region{Name: c.Name, Clusters: []Cluster{c}}
}

// signature is equal for topologies that differ only in the names and order of regions and clusters, so that the search evaluates only
// one of them. A zone that several clusters of a region share keeps its name.
func signature(t *Topology) string {
	var all []string
	for _, region := range t.Spec.Regions {
		uses := map[string]int{}
		for _, c := range region.Clusters {
			for _, zone := range c.Zones {
				uses[zone]++
			}
		}
		var clusters []string
		for _, c := range region.Clusters {
			clusters = append(clusters, clusterSignature(t, c, uses))
		}
		slices.Sort(clusters)
		all = append(all, strings.Join(clusters, "+"))
	}
	slices.Sort(all)
	return strings.Join(all, "|")
}

func clusterSignature(t *Topology, c Cluster, uses map[string]int) string {
	var s strings.Builder
	for _, pool := range t.Pools(c) {
		fmt.Fprintf(&s, "%d ", pool.Replicas)
	}
	for _, zone := range c.Zones {
		if uses[zone] > 1 {
			fmt.Fprintf(&s, "%q", zone)
		}
		s.WriteString("/")
	}
	return s.String()
}
