package survival

import "slices"

// Failure is the loss of one whole failure domain: any one node, zone or region.
type Failure string

// The survival goals, weakest first.
const (
	FailureNone   Failure = "none"
	FailureNode   Failure = "node"
	FailureZone   Failure = "zone"
	FailureRegion Failure = "region"
)

// FailureKinds returns all failures except FailureNone, smallest first.
func FailureKinds() []Failure { return []Failure{FailureNode, FailureZone, FailureRegion} }

// Covers reports whether tolerating f implies tolerating other.
func (f Failure) Covers(other Failure) bool {
	return slices.Index(FailureKinds(), f) >= slices.Index(FailureKinds(), other)
}

// Model is a database's quorum model.
type Model string

// The supported quorum models.
const (
	ModelNone        Model = "none"         // no guarantee
	ModelQuorumGroup Model = "quorum-group" // one group in which every replica votes: etcd
	ModelRanges      Model = "ranges"       // many groups of N voters placed by rules: CockroachDB
)

// FaultTolerance describes which further failures the database tolerates.
type FaultTolerance struct {
	// Survives reports, for each of FailureKinds, whether any single such failure is tolerated without an outage.
	Survives map[Failure]bool `json:"survives"`
	// QuorumMargin is the quorum margin: how many more voters can be lost in the worst case. It is negative if quorum is lost.
	QuorumMargin int `json:"slack"`
	// Conditional is true if the result holds only if the replicas form one database, which the profile cannot verify.
	Conditional bool `json:"conditional,omitempty"`
	// LimitedBy is LimitSystemRanges or LimitReplicationRules if the layout's baseline (see Layout.Baseline) would tolerate a larger
	// failure, or keep its quorum. BaselineTolerates is then the largest failure that the baseline tolerates.
	LimitedBy         string  `json:"limited_by,omitempty"`
	BaselineTolerates Failure `json:"-"`
}

// The values of FaultTolerance.LimitedBy.
const (
	LimitSystemRanges     = "system ranges"
	LimitReplicationRules = "replication rules"
)

// Cap returns the largest tolerated failure that does not exceed a goal.
func (e FaultTolerance) Cap(goal Failure) Failure {
	if largest := e.LargestTolerated(); !largest.Covers(goal) {
		return largest
	}
	return goal
}

// IsLimitedBelow reports whether a goal is missed only because of LimitedBy.
func (e FaultTolerance) IsLimitedBelow(goal Failure) bool {
	return e.LimitedBy != "" && e.Cap(goal) != goal && e.BaselineTolerates.Covers(goal)
}

// MembershipCondition is the clause that qualifies a conditional fault tolerance or survival goal.
const MembershipCondition = "if the replicas form one database"

// Condition returns the clause to append to a claim that a failure is tolerated, with a leading space. It is empty if the fault tolerance
// is unconditional, or if no failure is tolerated.
func (e FaultTolerance) Condition() string {
	if !e.Conditional || e.LargestTolerated() == FailureNone {
		return ""
	}
	return " " + MembershipCondition
}

// LargestTolerated returns the largest failure that is tolerated, or FailureNone.
func (e FaultTolerance) LargestTolerated() Failure {
	strongest := FailureNone
	for _, f := range FailureKinds() {
		if e.Survives[f] {
			strongest = f
		}
	}
	return strongest
}

// HasQuorum reports whether the database still has quorum.
func (e FaultTolerance) HasQuorum() bool { return e.QuorumMargin >= 0 }
