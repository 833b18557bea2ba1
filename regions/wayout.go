package regions

import "time"

// WayOut proposes a rollback after a failed run.
type WayOut struct {
	Failed string `json:"failed"` // the failed run
	To     string `json:"to"`     // the run that `quorate rollback` would restore
}

// WayOut returns a suggestion, given the digest of the desired StatefulSets. It is nil if the latest run did not fail, if there is no
// target, if the target is already desired, or if the failed pod templates have worked before.
func (v Votes) WayOut(states []ClusterState, sets string, now time.Time) (*WayOut, WayBack) {
	for _, last := range v.believed(states, now) {
		if last.Topology == "" {
			continue // the run applied no topology
		}
		way, err := v.WayBack(states, "", now)
		if last.Outcome != OutcomeFailed || last.Silence || last.TakesBack != "" || err != nil || way.Doubt != "" || way.Worked ||
			way.To.Sets == sets {
			return nil, way
		}
		return &WayOut{Failed: last.ID, To: way.To.ID}, way
	}
	return nil, WayBack{}
}
