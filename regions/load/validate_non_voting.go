package load

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

const nonVotingPoolsPath = "spec.nonVotingPools"

// validateNonVotingPools requires each entry to name a pool, and at least one replica to vote.
func (c survivalValidator) validateNonVotingPools() {
	listed := c.t.Spec.NonVotingPools
	if len(listed) == 0 || c.hasUndecodableUnder("spec.regions") {
		return
	}
	if !c.t.SupportsNonVotingPools() {
		hint := "remove " + nonVotingPoolsPath
		if c.t.ProfileFacts().HasReadReplicas() {
			hint += ". For replicas without a vote, set a cluster's readReplicas"
		}
		c.errorf(nonVotingPoolsPath, codeNotForProfile, hint,
			"profile %q does not support %s, because every replica joins as a voter", truncateForMessage(c.t.Spec.Profile),
			nonVotingPoolsPath)
		return
	}
	pools := c.t.PoolNames()
	for i, name := range listed {
		switch path := indexPath(nonVotingPoolsPath, i); {
		case !slices.Contains(pools, name):
			c.errorf(path, codeInvalidNonVotingPool, texts.SuggestName(name, pools), "no cluster has a pool named %q",
				truncateForMessage(name))
		case slices.Contains(listed[:i], name):
			c.errorf(path, codeInvalidNonVotingPool, "remove the duplicate", "pool %q is listed twice", truncateForMessage(name))
		}
	}
	if !c.hasCode(codeNoReplicas, codeInvalidReplicas, codeTooManyReplicas) && len(c.t.VotingReplicas()) == 0 {
		c.errorf(nonVotingPoolsPath, codeInvalidNonVotingPool, "remove the pool that holds the database's quorum from the list",
			"no replica votes, because every pool with replicas is listed as non-voting")
	}
}

// warnPoolsShareQuorum warns if several pools count as one quorum group only by default. A second pool usually has another role.
func (c survivalValidator) warnPoolsShareQuorum() {
	if c.isSet(nonVotingPoolsPath) || !c.t.SupportsNonVotingPools() {
		return
	}
	replicas := c.t.Replicas()
	pools := lists.SortedUnique(lists.Map(replicas, func(r regions.Replica) string { return r.ID.Pool }))
	if len(pools) > 1 {
		c.warnf("spec.regions", codePoolsShareQuorum, "list the pools that have no vote in "+nonVotingPoolsPath+". If every pool votes, "+
			"set `nonVotingPools: []`", "all %d replicas of the pools %s are counted as voters. If a pool has no vote, the survival "+
			"goal is overstated", len(replicas), truncateForMessage(strings.Join(pools, ", ")))
	}
}
