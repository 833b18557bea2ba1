package planner

import (
	"slices"

	"quorate.dev/quorate/planner/safety/evidence"
)

func slotsEvidence(ps *planState, _ *Plan, _ Step) []evidence.Kind {
	return onlyIf(ps.Topology.UsesLogicalReplication(), evidence.Slots)
}

// refuseSlotsAtRisk makes a run wait. The plan only warns, because the slot of a running consumer is soon synchronised.
func refuseSlotsAtRisk(ps *planState, b *planBuilder, _ []Step) {
	for _, f := range ps.SlotsAtRisk {
		hint := f.Next + ". If its consumer can take a new snapshot instead, pass --assume-safe " + checkSlots
		switch {
		case slices.Contains(b.plan.AssumedSafe, checkSlots):
			b.addNote(f.Summary() + ". The run does not wait for it, because you passed --assume-safe " + checkSlots)
		case b.running == nil:
			b.addNote(f.Summary() + ". The run waits until that is resolved: " + hint)
		default:
			b.addRefusal(Refusal{Code: checkSlots, Cluster: f.Replica.Cluster, Message: f.Summary(), Hint: hint})
		}
	}
}
