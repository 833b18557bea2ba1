package survival

// Failure is the loss of one whole failure domain: any one node, zone or region.
type Failure string

// The failures that can be promised, weakest first.
const (
	FailureNone   Failure = "none"
	FailureNode   Failure = "node"
	FailureZone   Failure = "zone"
	FailureRegion Failure = "region"
)

// Failures returns the real failures (none is not one), weakest first.
func Failures() []Failure { return []Failure{FailureNode, FailureZone, FailureRegion} }

// Model says in which way a database survives failures.
type Model string

// The models known today.
const (
	ModelNone        Model = "none"         // promises nothing
	ModelQuorumGroup Model = "quorum-group" // one group in which every replica votes: etcd
	ModelRanges      Model = "ranges"       // many groups of N voters placed by rules: CockroachDB
)

// Exposure says what the database can still survive while a step runs.
type Exposure struct {
	// Survives says for each real failure whether any single one could still happen without an outage. It has a key for every
	// one of Failures().
	Survives map[Failure]bool `json:"survives"`
	// Slack is how many more voters could be lost, in the worst case. If it is negative, there is no quorum.
	Slack int `json:"slack"`
}

// Strongest returns the strongest failure that is survived, or FailureNone.
func (e Exposure) Strongest() Failure {
	strongest := FailureNone
	for _, f := range Failures() {
		if e.Survives[f] {
			strongest = f
		}
	}
	return strongest
}

// Available reports whether a quorum is left at all.
func (e Exposure) Available() bool { return e.Slack >= 0 }
