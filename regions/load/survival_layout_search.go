package load

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// Limits that keep validation fast for large layouts. If the search reaches one, nothing is suggested.
const (
	maxSearchAdditions         = 6 // added replicas, zones and regions in total
	maxSearchLayouts           = 600
	maxSearchMemberEvaluations = 100_000 // members in all evaluated layouts, times the number of settings
)

// layoutSearch finds the smallest change with which a topology meets its survival goals.
//
// The size of a change is the number of replicas, zones and regions that it adds; a replica in a new region gets its own zone at no cost.
// Among changes of equal size, one that keeps the number of voters wins.
type layoutSearch struct {
	t             *regions.Topology
	failure       regions.Failure // the goal in steady state, if any
	whileUpdating regions.Failure // the goal with one replica down, if any
}

// layoutChange is a suggested change. Zero values mean no change.
type layoutChange struct {
	voters    int
	additions []clusterAddition
	regions   []int // the replica count of each new region, with one replica per zone
}

// clusterAddition is the replicas and zones added to an existing cluster.
type clusterAddition struct {
	cluster  string
	replicas map[string]int // by pool
	zones    int
}

// findSmallestChange returns false if no change within the limits meets the goals.
func (r layoutSearch) findSmallestChange() (layoutChange, bool) {
	levels := make([][]layoutChange, maxSearchAdditions+3)
	levels[0] = []layoutChange{{}}
	seen := map[string]bool{}
	tries, work, settings := 0, 0, r.candidateVoters()
	for units := 0; units <= maxSearchAdditions; units++ {
		var candidates []layoutChange
		var layouts []regions.Layout
		for _, c := range levels[units] {
			grown := c.applyToTopology(r.t)
			if sign := layoutSignature(grown); !seen[sign] {
				seen[sign] = true
				candidates, layouts = append(candidates, c), append(layouts, regions.DeclaredLayout(grown))
				tries++
				work += (1 + len(layouts[len(layouts)-1].Members)) * len(settings)
			}
			if tries > maxSearchLayouts || work > maxSearchMemberEvaluations {
				return layoutChange{}, false
			}
		}
		if i, c := r.firstSufficientChange(candidates, layouts, settings); i >= 0 {
			return c, true
		}
		for _, c := range candidates {
			levels[units+1] = append(levels[units+1], r.oneStepExtensions(c)...)
			levels[units+2] = append(levels[units+2], c.withNewRegion())
		}
	}
	return layoutChange{}, false
}

// firstSufficientChange tries changes of equal size with each number of voters in turn. It returns -1 if none meets the goals.
func (r layoutSearch) firstSufficientChange(changes []layoutChange, grown []regions.Layout, choices []int) (int, layoutChange) {
	for _, voters := range choices {
		for i, c := range changes {
			layout := grown[i]
			if c.voters, layout.Voters = voters, cmp.Or(voters, layout.Voters); r.meetsGoals(layout) {
				return i, c
			}
		}
	}
	return -1, layoutChange{}
}

// candidateVoters starts with 0, which keeps the current number.
func (r layoutSearch) candidateVoters() []int {
	if s := r.t.Spec.Survive; s.Model == regions.ModelRanges {
		return lists.Difference([]int{0, 3, 5, 7}, []int{max(1, s.Voters)})
	}
	return []int{0}
}

func (r layoutSearch) meetsGoals(l regions.Layout) bool {
	if l.Model == regions.ModelRanges && l.Voters > len(l.Members) {
		return false
	}
	if isGoalSet(r.failure) && !l.FaultTolerance(nil).Survives[r.failure] {
		return false
	}
	return !isGoalSet(r.whileUpdating) || l.WorstFaultTolerance(1).Survives[r.whileUpdating]
}

func isGoalSet(f regions.Failure) bool { return f != "" && f != regions.FailureNone }

// oneStepExtensions returns the changes that add one more replica or zone to c.
func (r layoutSearch) oneStepExtensions(c layoutChange) []layoutChange {
	var out []layoutChange
	for _, region := range r.t.Spec.Regions {
		for _, cl := range region.Clusters {
			for _, pool := range r.t.VotingPools(cl) {
				out = append(out, c.withClusterAddition(cl.Name, func(g *clusterAddition) { g.replicas[pool.Name]++ }))
			}
		}
	}
	for _, region := range r.t.Spec.Regions {
		for _, cl := range region.Clusters {
			out = append(out, c.withClusterAddition(cl.Name, func(g *clusterAddition) { g.zones++ }))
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

func (c layoutChange) withNewRegion() layoutChange {
	c.regions = append(slices.Clone(c.regions), 1)
	return c
}

// withClusterAddition returns a copy of c with one cluster's addition edited.
func (c layoutChange) withClusterAddition(cluster string, edit func(*clusterAddition)) layoutChange {
	out := c
	out.additions = nil
	for _, g := range c.additions {
		g.replicas = maps.Clone(g.replicas)
		out.additions = append(out.additions, g)
	}
	i := slices.IndexFunc(out.additions, func(g clusterAddition) bool { return g.cluster == cluster })
	if i < 0 {
		i = len(out.additions)
		out.additions = append(out.additions, clusterAddition{cluster: cluster, replicas: map[string]int{}})
	}
	edit(&out.additions[i])
	return out
}

// applyToTopology returns the changed topology, without the changed settings.
func (c layoutChange) applyToTopology(t *regions.Topology) *regions.Topology {
	out := *t
	out.Spec.Regions = nil
	for _, region := range t.Spec.Regions {
		clusters := slices.Clone(region.Clusters)
		for i := range clusters {
			for _, g := range c.additions {
				if g.cluster == clusters[i].Name {
					g.applyToCluster(&clusters[i])
				}
			}
		}
		out.Spec.Regions = append(out.Spec.Regions, regions.Region{Name: region.Name, Clusters: clusters})
	}
	for i, size := range c.regions {
		out.Spec.Regions = append(out.Spec.Regions, newHypotheticalRegion(t, i, size))
	}
	return &out
}

func (g clusterAddition) applyToCluster(c *regions.Cluster) {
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

// newHypotheticalRegion returns a region with one cluster. Its name contains a space, so it cannot collide with a declared one.
func newHypotheticalRegion(t *regions.Topology, nth, size int) regions.Region {
	c := regions.Cluster{Name: fmt.Sprintf("region %d more", nth), Replicas: size}
	for i := range size {
		c.Zones = append(c.Zones, fmt.Sprintf("%s, zone %d", c.Name, i))
	}
	if first := t.Spec.Regions[0].Clusters[0]; len(first.Pools) > 0 || !t.IsVotingPool(t.Metadata.Name) {
		c.Pools = map[string]int{t.VotingReplicas()[0].ID.Pool: size}
	}
	return regions.Region{Name: c.Name, Clusters: []regions.Cluster{c}}
}

// layoutSignature is equal for topologies that differ only in the names and order of regions and clusters, so that the search evaluates
// only one of them. A zone that several clusters of a region share keeps its name.
func layoutSignature(t *regions.Topology) string {
	var all []string
	for _, region := range t.Spec.Regions {
		uses := map[string]int{}
		for _, c := range region.Clusters {
			for _, zone := range c.Zones {
				uses[zone]++
			}
		}
		clusters := lists.Map(region.Clusters, func(c regions.Cluster) string { return clusterSignature(t, c, uses) })
		slices.Sort(clusters)
		all = append(all, strings.Join(clusters, "+"))
	}
	slices.Sort(all)
	return strings.Join(all, "|")
}

func clusterSignature(t *regions.Topology, c regions.Cluster, uses map[string]int) string {
	var s strings.Builder
	for _, pool := range t.VotingPools(c) {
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
