package survival

import (
	"slices"
	"strconv"
)

// voterPlacement is a Layout with its members, zones and regions indexed, and the quorum model's bounds. See Layout for the notation.
type voterPlacement struct {
	members   []Member
	voters    int     // N
	placeable int     // v(all): how many of the N voters can be placed
	zone      []int   // member → zone
	zones     [][]int // region → its zones
	regionOf  []int   // zone → region
	regionCap []int   // region → c_r
	zoneCap   []int   // zone → c_z
}

func newVoterPlacement(l Layout) *voterPlacement {
	selectors := l.constraints.resolve(l.Members)
	l.Members = eligibleMembers(l.Members, selectors, l.Voters)
	p := &voterPlacement{members: l.Members, zone: make([]int, len(l.Members))}
	p.indexZones()
	if l.Model == ModelQuorumGroup {
		p.voters = len(l.Members)
		if l.votersReported { // a learner has no vote, and a voter that is unknown here may be down
			p.voters = max(1, l.Voters)
		}
		p.computeVoterLimits(len(l.Members), false)
	} else {
		p.voters = max(1, l.Voters)
		p.computeVoterLimits(maxVotersPerRegion(p.voters, l.Goal), true)
	}
	if len(selectors) > 0 {
		p.raiseVoterLimits(selectors)
	}
	return p
}

// QuorumGroupSize returns N, the number of voters in each quorum group of the layout.
func QuorumGroupSize(l Layout) int { return newVoterPlacement(l).voters }

func maxVotersPerRegion(n int, goal Failure) int {
	if goal == FailureRegion {
		return (n - 1) / 2
	}
	return n
}

// indexZones numbers the regions and their zones in order of appearance. A region counts as one zone if any member's zone is unknown,
// because it could be any of the others.
func (p *voterPlacement) indexZones() {
	unknown := map[string]bool{}
	for _, m := range p.members {
		unknown[m.Region] = unknown[m.Region] || m.Zone == ""
	}
	regions := map[string]int{}
	zones := map[[2]string]int{}
	for i, m := range p.members {
		r, ok := regions[m.Region]
		if !ok {
			r = len(regions)
			regions[m.Region] = r
			p.zones = append(p.zones, nil)
		}
		key := [2]string{m.Region, m.Zone}
		if unknown[m.Region] {
			key[1] = ""
		}
		z, ok := zones[key]
		if !ok {
			z = len(zones)
			zones[key] = z
			p.zones[r] = append(p.zones[r], z)
			p.regionOf = append(p.regionOf, r)
		}
		p.zone[i] = z
	}
}

// computeVoterLimits sets c_r and c_z. It raises c_r until N voters fit, or every member has one.
func (p *voterPlacement) computeVoterLimits(regionCap int, spread bool) {
	everything := p.countByZone(func(int) bool { return true })
	p.regionCap, p.zoneCap = make([]int, len(p.zones)), make([]int, len(p.regionOf))
	for ; ; regionCap++ {
		for z, r := range p.regionOf {
			p.regionCap[r], p.zoneCap[z] = regionCap, regionCap
			if zones := len(p.zones[r]); spread {
				p.zoneCap[z] = (regionCap + zones - 1) / zones
			}
		}
		p.placeable = p.maxVotersIn(everything)
		if p.placeable >= min(p.voters, len(p.members)) {
			return
		}
	}
}

func (p *voterPlacement) countByZone(chosen func(member int) bool) []int {
	counts := make([]int, len(p.regionOf))
	for i, z := range p.zone {
		if chosen(i) {
			counts[z]++
		}
	}
	return counts
}

// maxVotersIn is v(S) for a set of members, given as counts by zone.
func (p *voterPlacement) maxVotersIn(counts []int) int { return min(p.voters, p.newTally(counts).sum) }

// voterTally is a set of members: their count per zone, and the most voters that they can have per region and in total.
type voterTally struct {
	byZone   []int
	byRegion []int // before the region's cap is applied
	sum      int
}

func (p *voterPlacement) newTally(counts []int) *voterTally {
	t := &voterTally{byZone: counts, byRegion: make([]int, len(p.zones))}
	for r, zones := range p.zones {
		for _, z := range zones {
			t.byRegion[r] += min(p.zoneCap[z], counts[z])
		}
		t.sum += min(p.regionCap[r], t.byRegion[r])
	}
	return t
}

// adjustTally adds a member of a zone to the set (by is 1), or removes one (by is -1).
func (p *voterPlacement) adjustTally(t *voterTally, zone, by int) {
	r := p.regionOf[zone]
	t.sum -= min(p.regionCap[r], t.byRegion[r])
	t.byRegion[r] -= min(p.zoneCap[zone], t.byZone[zone])
	t.byZone[zone] += by
	t.byRegion[r] += min(p.zoneCap[zone], t.byZone[zone])
	t.sum += min(p.regionCap[r], t.byRegion[r])
}

// quorumMargin returns the worst group's margin without the lost members (down is their tally), the domain's members, and any anyDown more.
// Voters that cannot be placed count as missing.
func (p *voterPlacement) quorumMargin(lost []bool, down *voterTally, domain []int, anyDown int) int {
	for _, i := range domain {
		if !lost[i] {
			p.adjustTally(down, p.zone[i], 1)
		}
	}
	gone := min(p.placeable, min(p.voters, down.sum)+anyDown)
	for _, i := range domain {
		if !lost[i] {
			p.adjustTally(down, p.zone[i], -1)
		}
	}
	return p.placeable - gone - (p.voters/2 + 1)
}

// failureDomains returns the member indexes of each failure domain of one kind.
func (p *voterPlacement) failureDomains(f Failure) [][]int {
	var out [][]int
	index := map[[2]string]int{}
	for i, m := range p.members {
		key := p.failureDomainKey(f, i, m)
		d, ok := index[key]
		if !ok {
			d = len(out)
			index[key] = d
			out = append(out, nil)
		}
		out[d] = append(out[d], i)
	}
	return slices.Clip(out)
}

func (p *voterPlacement) failureDomainKey(f Failure, i int, m Member) [2]string {
	switch {
	case f == FailureRegion:
		return [2]string{m.Region}
	case f == FailureZone:
		return [2]string{m.Region, strconv.Itoa(p.zone[i])}
	case m.Node == "":
		return [2]string{"", m.ID.String()}
	default:
		return [2]string{m.ID.Cluster, m.Node}
	}
}
