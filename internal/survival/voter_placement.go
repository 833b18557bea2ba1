package survival

import (
	"slices"
	"strconv"
)

// placement is a Layout with its members, zones and regions indexed, and the quorum model's bounds. See Layout for the notation.
type placement struct {
	members   []Member
	voters    int     // N
	room      int     // v(all): how many of the N voters can be placed
	zone      []int   // member → zone
	zones     [][]int // region → its zones
	regionOf  []int   // zone → region
	regionCap int     // c_r
	zoneCap   []int   // region → c_z
}

func newPlacement(l Layout) *placement {
	p := &placement{members: l.Members, zone: make([]int, len(l.Members))}
	p.indexZones()
	if l.Model == ModelQuorumGroup {
		p.voters = len(l.Members)
		if l.told { // a learner has no vote, and a voter that is unknown here may be down
			p.voters = max(1, l.Voters)
		}
		p.bound(len(l.Members), false)
	} else {
		p.voters = max(1, l.Voters)
		p.bound(homeVoters(p.voters, l.Promise), true)
	}
	return p
}

// GroupSize returns N, the number of voters in each quorum group of the layout.
func GroupSize(l Layout) int { return newPlacement(l).voters }

func homeVoters(n int, promise Failure) int {
	if promise == FailureRegion {
		return (n - 1) / 2
	}
	return n
}

// indexZones numbers the regions and their zones in order of appearance. A region counts as one zone if any member's zone is unknown,
// because it could be any of the others.
func (p *placement) indexZones() {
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

// bound sets c_r and c_z. It raises c_r until N voters fit, or every member has one.
func (p *placement) bound(regionCap int, spread bool) {
	everything := p.count(func(int) bool { return true })
	p.zoneCap = make([]int, len(p.zones))
	for p.regionCap = regionCap; ; p.regionCap++ {
		for r, zones := range p.zones {
			p.zoneCap[r] = p.regionCap
			if spread {
				p.zoneCap[r] = (p.regionCap + len(zones) - 1) / len(zones)
			}
		}
		p.room = p.rank(everything)
		if p.room >= min(p.voters, len(p.members)) {
			return
		}
	}
}

func (p *placement) count(chosen func(member int) bool) []int {
	counts := make([]int, len(p.regionOf))
	for i, z := range p.zone {
		if chosen(i) {
			counts[z]++
		}
	}
	return counts
}

// rank is v(S) for a set of members, given as counts by zone.
func (p *placement) rank(counts []int) int { return min(p.voters, p.tally(counts).sum) }

// tally is a set of members: their count per zone, and the most voters that they can have per region and in total.
type tally struct {
	byZone   []int
	byRegion []int // before the region's cap is applied
	sum      int
}

func (p *placement) tally(counts []int) *tally {
	t := &tally{byZone: counts, byRegion: make([]int, len(p.zones))}
	for r, zones := range p.zones {
		for _, z := range zones {
			t.byRegion[r] += min(p.zoneCap[r], counts[z])
		}
		t.sum += min(p.regionCap, t.byRegion[r])
	}
	return t
}

// add adds a member of a zone to the set (by is 1), or removes one (by is -1).
func (p *placement) add(t *tally, zone, by int) {
	r := p.regionOf[zone]
	t.sum -= min(p.regionCap, t.byRegion[r])
	t.byRegion[r] -= min(p.zoneCap[r], t.byZone[zone])
	t.byZone[zone] += by
	t.byRegion[r] += min(p.zoneCap[r], t.byZone[zone])
	t.sum += min(p.regionCap, t.byRegion[r])
}

// slack returns the worst group's margin without the lost members (down is their tally), the domain's members, and any anyDown more.
// Voters that cannot be placed count as missing.
func (p *placement) slack(lost []bool, down *tally, domain []int, anyDown int) int {
	for _, i := range domain {
		if !lost[i] {
			p.add(down, p.zone[i], 1)
		}
	}
	gone := min(p.room, min(p.voters, down.sum)+anyDown)
	for _, i := range domain {
		if !lost[i] {
			p.add(down, p.zone[i], -1)
		}
	}
	return p.room - gone - (p.voters/2 + 1)
}

// domains returns the member indexes of each failure domain of one kind.
func (p *placement) domains(f Failure) [][]int {
	var out [][]int
	index := map[[2]string]int{}
	for i, m := range p.members {
		key := p.domainKey(f, i, m)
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

func (p *placement) domainKey(f Failure, i int, m Member) [2]string {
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
