package load

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// survivalValidator checks the survival goals against the declared layout, and defaults those that are not set.
type survivalValidator struct{ validator }

func (c survivalValidator) validate() {
	s := &c.t.Spec.Survive
	c.validateEnum("spec.survive.failure", string(s.Failure), failureValues())
	c.validateEnum("spec.survive.whileUpdating", string(s.WhileUpdating), failureValues())
	c.validateEnum("spec.survive.model", string(s.Model), quorumModelValues())
	c.resolveQuorumModel()
	c.validateNonVotingPools()
	if c.isSet("spec.survive.voters") && s.Voters < 1 {
		c.errorf("spec.survive.voters", codeInvalidVoters, "use the number of members in a quorum group, such as 3 or 5",
			"%d is not a valid number of voters", s.Voters)
	}
	if s.Model == regions.ModelNone {
		c.rejectGoalsWithoutModel()
		return
	}
	if !c.isLayoutValid() {
		return
	}
	c.warnPoolsShareQuorum()
	total := len(c.t.VotingReplicas())
	c.setDefaultGoalAndVoters(total)
	if c.validateVoterCount(total) {
		c.validateSteadyStateGoal()
		c.validateUpdateGoal()
	}
}

// resolveQuorumModel uses the profile's model, or the topology's for profile generic.
func (c survivalValidator) resolveQuorumModel() {
	s := &c.t.Spec.Survive
	switch own := regions.Model(c.t.ProfileFacts().Model); own {
	case "": // unknown profile
	case regions.ModelNone:
		s.Model = cmp.Or(s.Model, regions.ModelNone)
	default:
		if s.Model != "" && s.Model != own && slices.Contains(quorumModelValues(), string(s.Model)) {
			c.errorf("spec.survive.model", codeModelMismatch, "remove survive.model; the profile defines it",
				"profile \"%s\" uses the quorum model \"%s\", so survive.model cannot be \"%s\"", c.t.Spec.Profile, own, s.Model)
		}
		s.Model = own
	}
}

func (c survivalValidator) rejectGoalsWithoutModel() {
	s := &c.t.Spec.Survive
	before := len(c.items)
	for _, p := range []struct {
		path string
		goal *regions.Failure
	}{{"spec.survive.failure", &s.Failure}, {"spec.survive.whileUpdating", &s.WhileUpdating}} {
		if slices.Contains(regions.FailureKinds(), *p.goal) {
			c.errorf(p.path, codeModelRequired, "if all replicas vote in one group, set survive.model: quorum-group. Otherwise, set "+
				"this field to \"none\"",
				"survive.model is missing. %s is \"%s\", and quorate needs a quorum model to check that survival goal", p.path, *p.goal)
		}
		if *p.goal == "" {
			*p.goal = regions.FailureNone
		}
	}
	if len(c.items) == before && !c.isSet("spec.survive.model") {
		c.notef("spec.survive.model", codeNoSurvivalGoal, "set survive.model: quorum-group if all replicas vote in one group",
			"no survival goal is enforced: quorate does not know this database's quorum rules, so it only restarts one replica at a time")
	}
}

// isLayoutValid reports whether fault tolerance can be computed. Otherwise the cause is already reported, and a second problem would
// mislead.
func (c survivalValidator) isLayoutValid() bool {
	return !c.hasCode(codeNoRegions, codeNoClusters, codeNoReplicas, codeMissingReplicas, codeInvalidReplicas, codeReplicasAndPools,
		codeZonesRequired, codeTooManyReplicas, codeDuplicateRegion, codeDuplicateCluster, codeZoneInTwoRegions,
		codeDuplicateAvailabilityZone,
		codeInvalidAvailabilityZone, codeInvalidVoters, codeModelMismatch, codeUnknownProfile,
		codeMissingProfile, codeInvalidNonVotingPool) &&
		c.t.Spec.Survive.Model != "" &&
		slices.Contains(append(failureValues(), ""), string(c.t.Spec.Survive.Failure)) &&
		slices.Contains(append(failureValues(), ""), string(c.t.Spec.Survive.WhileUpdating)) &&
		slices.Contains(quorumModelValues(), string(c.t.Spec.Survive.Model)) &&
		!c.hasUndecodableUnder("spec.regions") && !c.hasUndecodableUnder("spec.survive") &&
		!c.hasUndecodableUnder("spec.locality") && !c.hasUndecodableUnder("metadata.name")
}

func (c survivalValidator) validateVoterCount(total int) bool {
	s := c.t.Spec.Survive
	path, ofVotingPools := "spec.survive.voters", ""
	if len(c.t.Spec.NonVotingPools) > 0 {
		ofVotingPools = " of a voting pool"
	}
	switch {
	case c.hasCode(CodeUnsupportedLayout): // no number of voters would help
		return false
	case s.Model == regions.ModelQuorumGroup && s.Voters != total:
		c.errorf(path, codeVotersMismatch, "remove survive.voters, or set it to "+fmt.Sprint(total),
			"with `survive.model: %s`, every replica%s votes, so survive.voters must be %d, not %d", regions.ModelQuorumGroup,
			ofVotingPools,
			total, s.Voters)
		return false
	case s.Model == regions.ModelQuorumGroup && total%2 == 0:
		c.warnf("spec.regions", codeEvenVoters, fmt.Sprintf("use %d or %d replicas", total-1, total+1),
			"an even number of voters adds no fault tolerance: %d voters tolerate the same number of failures as %d", total, total-1)
	case s.Model == regions.ModelRanges && s.Voters%2 == 0:
		c.errorf(path, codeInvalidVoters, fmt.Sprintf("use %d or %d", s.Voters-1, s.Voters+1),
			"survive.voters must be an odd number, not %d: an even number adds no fault tolerance", s.Voters)
		return false
	case s.Model == regions.ModelRanges && s.Voters > total:
		c.errorf(path, codeVotersOverReplicas, fmt.Sprintf("use at least %d replicas, or lower survive.voters", s.Voters),
			"%d voters per range require at least that many replicas, but the topology has only %d", s.Voters, total)
		return false
	}
	return true
}

// validateSteadyStateGoal rejects a layout that does not meet survive.failure, or warns if only the system ranges miss it.
func (c survivalValidator) validateSteadyStateGoal() {
	s := c.t.Spec.Survive
	layout := regions.DeclaredLayout(c.t)
	switch tolerance := layout.FaultTolerance(nil); {
	case tolerance.IsLimitedBelow(s.Failure):
		c.warnf("spec.survive.failure", codeSystemRangesLimitGoal, survivalHinter(c).systemRangesHint(layout, s.Failure, 0),
			"this layout does not tolerate the loss of one %s, because %s. The database %s", s.Failure, explainSystemRanges(layout),
			tolerance)
	case s.Failure != regions.FailureNone && !tolerance.Survives[s.Failure]:
		c.errorf("spec.survive.failure", codeSurvivalGoalNotMet, survivalHinter(c).unmetGoalHint(layout, s.Failure, 0),
			"this layout does not tolerate the loss of one %s: %s", s.Failure, survivalHinter(c).explainUnmetGoal(layout, s.Failure))
	}
	if c.t.Spec.Locality.Zone == regions.LocalityPodLabel {
		c.warnUndeclaredZones()
	}
}

// warnUndeclaredZones warns about clusters without availability zones, because their whole region counts as one zone. A region with one
// replica is exempt.
func (c survivalValidator) warnUndeclaredZones() {
	members := map[string]int{}
	for _, r := range c.t.VotingReplicas() {
		members[r.Region]++
	}
	c.forEachCluster(func(cl regions.Cluster, r regions.Region, path string) {
		if len(cl.Zones) == 0 && members[r.Name] > 1 {
			c.warnf(path+".zones", codeZonesNotDeclared, "set \"zones\" to the availability zones of the cluster's nodes",
				"cluster %q lists no availability zones, so quorate assumes that all replicas in region %s are in one zone",
				truncateForMessage(cl.Name), truncateForMessage(r.Name))
		}
	})
}

// validateUpdateGoal checks survive.whileUpdating with one replica down, or defaults it if it is not set. A batch shrinks to fit it.
func (c survivalValidator) validateUpdateGoal() {
	s := &c.t.Spec.Survive
	const down = 1
	layout := regions.DeclaredLayout(c.t)
	tolerance := layout.WorstFaultTolerance(down)
	if !tolerance.HasQuorum() {
		c.warnf("spec.rollout.maxUnavailable", codeUpdatesStopService, "add replicas",
			"the database loses quorum when one replica is down, so every update will be refused")
	}
	if s.WhileUpdating == "" {
		s.WhileUpdating = layout.Baseline().LargestTolerated(down) // saved plans depend on the default
		c.notef("spec.survive.whileUpdating", codeSurvivalGoalDefaulted, "",
			"survive.whileUpdating is not set, so it defaults to \"%s\". While an update has %s down, the database %s", s.WhileUpdating,
			formatReplicas(down), tolerance)
	}
	switch {
	case tolerance.IsLimitedBelow(s.WhileUpdating):
		c.warnf("spec.survive.whileUpdating", codeSystemRangesLimitGoal, survivalHinter(c).systemRangesHint(layout, s.WhileUpdating, down),
			"this layout does not tolerate the loss of one %s during an update, because %s. With %s down, the database %s",
			s.WhileUpdating, explainSystemRanges(layout), formatReplicas(down), tolerance)
	case s.WhileUpdating != regions.FailureNone && !tolerance.Survives[s.WhileUpdating]:
		c.errorf("spec.survive.whileUpdating", codeUpdateGoalNotMet, survivalHinter(c).unmetGoalHint(layout, s.WhileUpdating, down),
			"this layout does not tolerate the loss of one %s during an update. With %s down, the database %s", s.WhileUpdating,
			formatReplicas(down), tolerance)
	}
}

// setDefaultGoalAndVoters defaults survive.failure to the largest failure that the declared layout's baseline tolerates, and
// survive.voters to match.
func (c survivalValidator) setDefaultGoalAndVoters(total int) {
	s := &c.t.Spec.Survive
	c.t.Omitted.Failure, c.t.Omitted.Voters = s.Failure == "", !c.isSet("spec.survive.voters")
	if !c.t.Omitted.Failure {
		if c.t.Omitted.Voters {
			s.Voters = c.t.DefaultVoterCount(s.Failure, total)
		}
		return
	}
	layout := c.t.LayoutUnderDefaultGoal(regions.DeclaredLayout(c.t).Members)
	s.Failure, s.Voters = layout.Goal, layout.Voters
	c.notef("spec.survive.failure", codeSurvivalGoalDefaulted, "",
		"survive.failure is not set and defaults to \"%s\" (computed for %s)", s.Failure, texts.Count(s.Voters, "voter"))
}

// SurvivalHintPrefix returns the start of the hint that names the smallest change for a survival goal.
func SurvivalHintPrefix(want regions.Failure) string {
	return "to tolerate the loss of one " + string(want) + ", "
}

func formatReplicas(n int) string { return texts.Count(n, "replica") }
