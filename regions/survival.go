package regions

import "quorate.dev/quorate/internal/survival"

// Member and the other types of the fault tolerance calculation are part of the data model. They are declared in internal/survival,
// because a profile needs some of them, and this package imports the profiles.
type (
	Member          = survival.Member
	Layout          = survival.Layout
	Failure         = survival.Failure
	Model           = survival.Model
	FaultTolerance  = survival.FaultTolerance
	ReplicationRule = survival.ReplicationRule
	RangePlacement  = survival.RangePlacement
	ReplicaID       = survival.ReplicaID
)

// The survival goals, weakest first.
const (
	FailureNone   = survival.FailureNone
	FailureNode   = survival.FailureNode
	FailureZone   = survival.FailureZone
	FailureRegion = survival.FailureRegion
)

// FailureKinds returns all failures except FailureNone, smallest first.
func FailureKinds() []Failure { return survival.FailureKinds() }

// The supported quorum models.
const (
	ModelNone        = survival.ModelNone
	ModelQuorumGroup = survival.ModelQuorumGroup
	ModelRanges      = survival.ModelRanges
)

// VotersOfRule returns the number of voters in the named rule, or 0 if there is none.
func VotersOfRule(rules []ReplicationRule, name string) int {
	return survival.VotersOfRule(rules, name)
}

// DistinctRules returns one rule for each distinct fault tolerance, weakest first.
func DistinctRules(rules []ReplicationRule) []ReplicationRule { return survival.DistinctRules(rules) }

// RulesAfterRebalancing returns the rules that remain once all ranges are spread across regions.
func RulesAfterRebalancing(rules []ReplicationRule) []ReplicationRule {
	return survival.RulesAfterRebalancing(rules)
}

// ParseReplicaID reads <cluster>/<pool>-<ordinal>, as String writes it.
func ParseReplicaID(s string) (ReplicaID, error) { return survival.ParseReplicaID(s) }
