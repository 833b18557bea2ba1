package survival

import "slices"

// PlacementConstraints restrict the members on which a replication rule's voters are placed.
type PlacementConstraints struct {
	// Text is the constraints in the database's syntax. Equal texts mean equal constraints.
	Text string `json:"text"`
	// Sets all apply. The constraints of one set are met by different replicas, but a replica may meet a constraint of each set.
	Sets [][]Constraint `json:"sets"`
}

// Constraint requires Count replicas, or all if Count is 0, on members that match every term.
type Constraint struct {
	Count int              `json:"count,omitempty"`
	Terms []ConstraintTerm `json:"terms"`
}

// ConstraintTerm requires or prohibits a region or an availability zone. A term with neither was not understood, and may select any
// members.
type ConstraintTerm struct {
	Prohibited bool   `json:"prohibited,omitempty"`
	Region     string `json:"region,omitempty"`
	Zone       string `json:"zone,omitempty"`
}

// memberSelector is a Constraint, resolved against the members of a layout.
type memberSelector struct {
	count, set int
	terms      []ConstraintTerm // only those that can be evaluated
	// region is set if the constraint only requires that region, even if no member is known to be in it.
	region string
	// anyRegion and anyZone mean that the other terms may confine the replicas to any one region or zone.
	anyRegion, anyZone bool
}

// resolve cannot evaluate a name that no member has, because the database may name its locations differently from the topology.
func (c *PlacementConstraints) resolve(members []Member) []memberSelector {
	if c == nil {
		return nil
	}
	regions, zones := map[string]bool{}, map[string]bool{}
	for _, m := range members {
		regions[m.Region], zones[m.Zone] = true, true
	}
	var out []memberSelector
	for set, constraints := range c.Sets {
		for _, constraint := range constraints {
			s := memberSelector{count: constraint.Count, set: set}
			for _, term := range constraint.Terms {
				if term.Region != "" && regions[term.Region] || zones[term.Zone] && !zones[""] {
					s.terms = append(s.terms, term)
				} else {
					s.anyRegion, s.anyZone = true, s.anyZone || term.Region == ""
				}
				if len(constraint.Terms) == 1 && !term.Prohibited {
					s.region = term.Region
				}
			}
			out = append(out, s)
		}
	}
	return out
}

func (s memberSelector) matches(m Member) bool {
	return !slices.ContainsFunc(s.terms, func(t ConstraintTerm) bool {
		return t.Prohibited == (t.Region == m.Region || t.Zone != "" && t.Zone == m.Zone)
	})
}

// eligibleMembers returns the members that the constraints on all replicas allow. If those are too few, the remaining voters stay on
// other members, in violation of the constraint.
func eligibleMembers(members []Member, selectors []memberSelector, voters int) []Member {
	for _, s := range selectors {
		if s.count > 0 {
			continue
		}
		if matching := slices.DeleteFunc(slices.Clone(members), func(m Member) bool { return !s.matches(m) }); len(matching) >= voters {
			members = matching
		}
	}
	return members
}

// raiseVoterLimits raises c_r and c_z to the number of voters that the constraints can force into each region and zone. Any constrained
// replica may be a voter.
func (p *voterPlacement) raiseVoterLimits(selectors []memberSelector) {
	type regionInSet struct {
		region string
		set    int
	}
	// Constraints add up, unless they require different regions, or the same replicas may meet them.
	domains := len(p.zones) + len(p.regionOf)
	others, exclusive := make([]int, domains), map[regionInSet][]int{}
	limits := slices.Concat(p.regionCap, p.zoneCap)
	for _, s := range selectors {
		sum := others
		switch key := (regionInSet{s.region, s.set}); {
		case s.count == 0:
			for d, n := range p.forcedVoters(s, p.voters) {
				limits[d] = max(limits[d], n)
			}
			continue
		case s.region != "":
			if exclusive[key] == nil {
				exclusive[key] = make([]int, domains)
			}
			sum = exclusive[key]
		}
		for d, n := range p.forcedVoters(s, s.count) {
			sum[d] += n
		}
	}
	for d := range limits {
		limits[d] = max(limits[d], others[d])
		for _, sum := range exclusive {
			limits[d] = max(limits[d], others[d]+sum[d])
		}
	}
	p.regionCap, p.zoneCap = limits[:len(p.zones)], limits[len(p.zones):]
}

// forcedVoters returns the most of a constraint's replicas that each region, followed by each zone, can have.
func (p *voterPlacement) forcedVoters(s memberSelector, replicas int) []int {
	byZone := p.countByZone(func(i int) bool { return s.matches(p.members[i]) })
	byRegion := make([]int, len(p.zones))
	for z, n := range byZone {
		byRegion[p.regionOf[z]] += n
	}
	out := append(largestShares(replicas, byRegion, s.anyRegion), byZone...)
	for r, zones := range p.zones {
		members := make([]int, len(zones))
		for i, z := range zones {
			members[i] = byZone[z]
		}
		for i, n := range largestShares(out[r], members, s.anyZone) {
			out[len(p.zones)+zones[i]] = n
		}
	}
	return out
}

// largestShares returns the most replicas that each domain can get if they are spread evenly, or if they may all be in one domain.
func largestShares(replicas int, members []int, concentrated bool) []int {
	total := 0
	for _, n := range members {
		total += n
	}
	shares, placed := make([]int, len(members)), 0
	for level := 1; level <= min(replicas, total) && (concentrated || placed < replicas); level++ {
		for d, n := range members {
			if n >= level {
				shares[d]++
				placed++
			}
		}
	}
	return shares
}
