package regions

import (
	"fmt"
	"slices"
)

// survivalCheck checks the survival goals against the declared layout, and defaults those that are not set.
type survivalCheck struct{ checker }

func (c survivalCheck) check() {
	s := &c.t.Spec.Survive
	c.oneOf("spec.survive.failure", string(s.Failure), failureValues())
	c.oneOf("spec.survive.whileUpdating", string(s.WhileUpdating), failureValues())
	c.oneOf("spec.survive.model", string(s.Model), modelValues())
	c.model()
	if c.written("spec.survive.voters") && s.Voters < 1 {
		c.errorf("spec.survive.voters", codeInvalidVoters, "use the number of members in a quorum group, such as 3 or 5",
			"%d is not a valid number of voters", s.Voters)
	}
	if s.Model == ModelNone {
		c.noModel()
		return
	}
	if !c.layoutIsValid() {
		return
	}
	total := len(c.t.Replicas())
	c.computePromise(total)
	if c.voters(total) {
		c.atRest()
		c.whileUpdating()
	}
}

// model uses the profile's model, or the topology's for profile generic.
func (c survivalCheck) model() {
	s := &c.t.Spec.Survive
	switch own := Model(c.t.database().Model); own {
	case "": // unknown profile
	case ModelNone:
		if s.Model == "" {
			s.Model = ModelNone
		}
	default:
		if s.Model != "" && s.Model != own && slices.Contains(modelValues(), string(s.Model)) {
			c.errorf("spec.survive.model", codeModelMismatch, "remove survive.model; the profile defines it",
				"profile \"%s\" uses the quorum model \"%s\", so survive.model cannot be \"%s\"", c.t.Spec.Profile, own, s.Model)
		}
		s.Model = own
	}
}

func (c survivalCheck) noModel() {
	s := &c.t.Spec.Survive
	before := len(c.items)
	for _, p := range []struct {
		path    string
		promise *Failure
	}{{"spec.survive.failure", &s.Failure}, {"spec.survive.whileUpdating", &s.WhileUpdating}} {
		if slices.Contains(Failures(), *p.promise) {
			c.errorf(p.path, codeModelRequired, "if all replicas vote in one group, set survive.model: quorum-group. Otherwise, set "+
				"this field to \"none\"",
				"survive.model is missing. %s is \"%s\", and quorate needs a quorum model to check that survival goal", p.path, *p.promise)
		}
		if *p.promise == "" {
			*p.promise = FailureNone
		}
	}
	if len(c.items) == before && !c.written("spec.survive.model") {
		c.notef("spec.survive.model", codeNothingPromised, "set survive.model: quorum-group if all replicas vote in one group",
			"no survival goal is enforced: quorate does not know this database's quorum rules, so it only enforces maxUnavailable")
	}
}

// layoutIsValid reports whether fault tolerance can be computed. Otherwise the cause is already reported, and a second problem would
// mislead.
func (c survivalCheck) layoutIsValid() bool {
	return !c.has(codeNoRegions, codeNoClusters, codeNoReplicas, codeMissingReplicas, codeInvalidReplicas, codeReplicasAndPools,
		codeZonesRequired, codeTooManyReplicas, codeDuplicateRegion, codeDuplicateCluster, codeZoneInTwoRegions, codeDuplicateZone,
		codeInvalidZone, codeInvalidMaxUnavailable, codeInvalidVoters, codeModelMismatch, codeUnknownProfile, codeMissingProfile) &&
		c.t.Spec.Survive.Model != "" &&
		slices.Contains(append(failureValues(), ""), string(c.t.Spec.Survive.Failure)) &&
		slices.Contains(append(failureValues(), ""), string(c.t.Spec.Survive.WhileUpdating)) &&
		slices.Contains(modelValues(), string(c.t.Spec.Survive.Model)) &&
		!c.brokenUnder("spec.regions") && !c.brokenUnder("spec.survive") && !c.brokenUnder("spec.rollout.maxUnavailable") &&
		!c.brokenUnder("spec.locality") && !c.brokenUnder("metadata.name")
}

func (c survivalCheck) voters(total int) bool {
	s := c.t.Spec.Survive
	path := "spec.survive.voters"
	switch {
	case s.Model == ModelQuorumGroup && s.Voters != total:
		c.errorf(path, codeVotersMismatch, "remove survive.voters, or set it to "+fmt.Sprint(total),
			"with `survive.model: %s`, every replica votes, so survive.voters must be %d, not %d", ModelQuorumGroup, total, s.Voters)
		return false
	case s.Model == ModelQuorumGroup && total%2 == 0:
		c.warnf("spec.regions", codeEvenVoters, fmt.Sprintf("use %d or %d replicas", total-1, total+1),
			"an even number of voters adds no fault tolerance: %d voters tolerate the same number of failures as %d", total, total-1)
	case s.Model == ModelRanges && s.Voters%2 == 0:
		c.errorf(path, codeInvalidVoters, fmt.Sprintf("use %d or %d", s.Voters-1, s.Voters+1),
			"survive.voters must be an odd number, not %d: an even number adds no fault tolerance", s.Voters)
		return false
	case s.Model == ModelRanges && s.Voters > total:
		c.errorf(path, codeVotersOverReplicas, fmt.Sprintf("use at least %d replicas, or lower survive.voters", s.Voters),
			"%d voters per range require at least that many replicas, but the topology has only %d", s.Voters, total)
		return false
	}
	return true
}

// atRest rejects a layout that does not meet survive.failure.
func (c survivalCheck) atRest() {
	s := c.t.Spec.Survive
	layout := DeclaredLayout(c.t)
	if s.Failure != FailureNone && !layout.Exposure(nil).Survives[s.Failure] {
		c.errorf("spec.survive.failure", codePromiseNotKept, promiseHint(c).text(layout, s.Failure, 0),
			"this layout does not tolerate the loss of one %s: %s", s.Failure, promiseHint(c).reason(layout, s.Failure))
	}
	if c.t.Spec.Locality.Zone == zoneByPodLabel {
		c.undeclaredZones()
	}
}

// undeclaredZones warns about clusters without availability zones, because their whole region counts as one zone. A region with one
// replica is exempt.
func (c survivalCheck) undeclaredZones() {
	members := map[string]int{}
	for _, r := range c.t.Replicas() {
		members[r.Region]++
	}
	c.eachCluster(func(cl Cluster, r Region, path string) {
		if len(cl.Zones) == 0 && members[r.Name] > 1 {
			c.warnf(path+".zones", codeZonesNotDeclared, "set \"zones\" to the availability zones of the cluster's nodes",
				"cluster %q lists no availability zones, so quorate assumes that all replicas in region %s are in one zone",
				shorten(cl.Name), shorten(r.Name))
		}
	})
}

// whileUpdating checks survive.whileUpdating with maxUnavailable replicas down, or defaults it if it is not set.
func (c survivalCheck) whileUpdating() {
	s := &c.t.Spec.Survive
	down := c.t.Spec.Rollout.MaxUnavailable
	layout := DeclaredLayout(c.t)
	exposure := layout.WorstExposure(down)
	if !exposure.Available() {
		c.updatesStop(layout, down)
	}
	if s.WhileUpdating == "" {
		s.WhileUpdating = exposure.Strongest()
		c.notef("spec.survive.whileUpdating", codePromiseComputed, "",
			"survive.whileUpdating is not set, so it defaults to \"%s\". While an update has %s down, the database %s", s.WhileUpdating,
			replicas(down), exposure)
		return
	}
	if s.WhileUpdating != FailureNone && !exposure.Survives[s.WhileUpdating] {
		c.errorf("spec.survive.whileUpdating", codeUpdatePromiseNotKept, promiseHint(c).text(layout, s.WhileUpdating, down),
			"this layout does not tolerate the loss of one %s during an update. With %s down, the database %s", s.WhileUpdating,
			replicas(down), exposure)
	}
}

// updatesStop reports that maxUnavailable alone breaks quorum. If no lower value would help, it only warns, because the deployment can
// still be installed.
func (c survivalCheck) updatesStop(l Layout, down int) {
	for fewer := down - 1; fewer >= 1; fewer-- {
		if l.WorstExposure(fewer).Available() {
			c.errorf("spec.rollout.maxUnavailable", codeMaxUnavailableQuorum, fmt.Sprintf("set maxUnavailable to at most %d", fewer),
				"the database loses quorum with %s down", replicas(down))
			return
		}
	}
	c.warnf("spec.rollout.maxUnavailable", codeUpdatesStopService, "add replicas",
		"the database loses quorum when one replica is down, so every update will be refused")
}

// computePromise defaults survive.failure to the largest failure that the declared layout tolerates, and survive.voters to match.
func (c survivalCheck) computePromise(total int) {
	s := &c.t.Spec.Survive
	voters := func(f Failure) int {
		if c.written("spec.survive.voters") {
			return s.Voters
		}
		return c.t.votersFor(f, total)
	}
	if s.Failure != "" {
		s.Voters = voters(s.Failure)
		return
	}
	s.Failure = FailureNone
	for _, f := range []Failure{FailureRegion, FailureZone, FailureNode} {
		layout := DeclaredLayout(c.t)
		layout.Promise, layout.Voters = f, voters(f)
		if total >= layout.Voters && layout.Exposure(nil).Survives[f] {
			s.Failure = f
			break
		}
	}
	s.Voters = voters(s.Failure)
	c.notef("spec.survive.failure", codePromiseComputed, "set the field explicitly, so that a later layout change cannot silently lower "+
		"the survival goal",
		"survive.failure is not set and defaults to \"%s\" (computed for %s)", s.Failure, counted(s.Voters, "voter"))
}

// RepairFor returns the start of the hint that names the smallest change for a survival goal.
func RepairFor(want Failure) string { return "to tolerate the loss of one " + string(want) + ", " }

func replicas(n int) string { return counted(n, "replica") }
