package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// This file has the safety checks that read the state ConfigMaps.

const codePaused = "paused"

// stateKeysResult fails if a damaged key could hide a pause, an evacuation, a tombstone or the like. A damaged copy abstains: the key is
// known if a majority of the reachable clusters have an intact copy, and all of those agree.
func (ps *planState) stateKeysResult() evidence.Result {
	states := ps.reachableStates()
	for _, state := range states {
		for _, key := range state.Stored.Damaged {
			if !regions.AreIntactCopiesDecisive(states, key) {
				return evidence.Result{Status: evidence.Failed, Cause: fmt.Sprintf("key %s of ConfigMap %s is not valid JSON in %s", key,
					regions.StateConfigMapName(ps.Topology.Metadata.Name), state.Cluster)}
			}
		}
	}
	return evidence.Result{Status: evidence.Known}
}

// refuseWhilePaused covers the steps that do not wait in the engine's guard. An apply that restarts replicas waits there, so it keeps
// its finalization. Otherwise it defers the finalization instead of holding the lock until the pause ends.
func refuseWhilePaused(ps *planState, b *planBuilder, steps []Step) {
	pause := regions.ActivePause(ps.clusterStates)
	for _, s := range steps {
		switch {
		case pause == nil:
		case b.running != nil || !isApply(b.plan, s):
			b.addRefusal(Refusal{
				Code: codePaused, Message: pause.Reason(), Hint: "find out why the deployment was paused, then run `quorate resume`",
			})
			return
		case !slices.ContainsFunc(b.plan.Steps, Step.Disruptive):
			b.holdBack(s, DeferredStep{Reason: pause.Reason(), Until: "you have run `quorate resume`", Check: checkPause})
		}
	}
}

// mayBeEvacuated reports whether a pool that is scaled to zero may belong to an evacuated region, because that record is damaged.
func (ps *planState) mayBeEvacuated() bool {
	return len(ps.Returns) == 0 && !regions.AreIntactCopiesDecisive(ps.reachableStates(), "evacuations.json") &&
		slices.ContainsFunc(ps.allPools(), func(p *pool) bool {
			return p.live != nil && p.liveReplicas() == 0 && slices.Contains(p.cluster.state.Stored.Damaged, "evacuations.json")
		})
}
