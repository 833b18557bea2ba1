package regions

import "quorate.dev/quorate/internal/survival"

// The fault tolerance calculation is implemented in internal/survival, which documents these types in full. Other modules use it
// through the names in this file.
type (
	Member      = survival.Member
	Layout      = survival.Layout
	Failure     = survival.Failure
	Model       = survival.Model
	Exposure    = survival.Exposure
	Replication = survival.Replication
	Placing     = survival.Placing
	ReplicaID   = survival.ReplicaID
)

// The survival goals, weakest first.
const (
	FailureNone   = survival.FailureNone
	FailureNode   = survival.FailureNode
	FailureZone   = survival.FailureZone
	FailureRegion = survival.FailureRegion
)

// Failures returns all failures except FailureNone, smallest first.
func Failures() []Failure { return survival.Failures() }

// The supported quorum models.
const (
	ModelNone        = survival.ModelNone
	ModelQuorumGroup = survival.ModelQuorumGroup
	ModelRanges      = survival.ModelRanges
)

// VotersOf returns the number of voters in the named rule, or 0 if there is none.
func VotersOf(rules []Replication, name string) int { return survival.VotersOf(rules, name) }

// Kinds returns one rule for each distinct fault tolerance, weakest first.
func Kinds(rules []Replication) []Replication { return survival.Kinds(rules) }

// Placed returns the rules that remain once all ranges are spread across regions.
func Placed(rules []Replication) []Replication { return survival.Placed(rules) }

// ParseReplicaID reads <cluster>/<pool>-<ordinal>, as String writes it.
func ParseReplicaID(s string) (ReplicaID, error) { return survival.ParseReplicaID(s) }
