package regions

import "time"

// RollbackSuggestion proposes a rollback after a failed run.
type RollbackSuggestion struct {
	Failed string `json:"failed"` // the failed run
	To     string `json:"to"`     // the run that `quorate rollback` would restore
}

// SuggestRollback returns a suggestion, given the digest of the desired StatefulSets. It is nil if the latest run did not fail, if there
// is no target, if the target is already desired, or if the failed pod templates have worked before.
func (v StateQuorum) SuggestRollback(states []ClusterState, stsDigest string, now time.Time,
	parse ParseFunc,
) (*RollbackSuggestion, RollbackTarget) {
	for _, last := range v.confirmedRuns(states, now) {
		if last.Topology == "" {
			continue // the run applied no topology
		}
		target, err := v.FindRollbackTarget(states, "", now, parse)
		if last.Outcome != OutcomeFailed || last.WasUnreachable || last.Reverts != "" || err != nil || target.Unconfirmed != "" ||
			target.Worked ||
			target.To.StatefulSetsDigest == stsDigest {
			return nil, target
		}
		return &RollbackSuggestion{Failed: last.ID, To: target.To.ID}, target
	}
	return nil, RollbackTarget{}
}
