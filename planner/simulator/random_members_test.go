package simulator

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

// Members are added, removed and replaced under random faults. The invariants hold, and the same commands succeed once the faults stop.
// To run one seed, select its subtest and set QUORATE_SEEDS to more than 15 times the seed.
func TestRandomMembershipChanges(t *testing.T) {
	t.Parallel()
	histories := max(2, (seedCount(t)+14)/15)
	t.Cleanup(func() { logCoverageStat(t, "%s: %d histories", t.Name(), histories) })
	for seed := range uint64(histories) {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) { runRandomMembershipHistory(t, seed) })
	}
}

func runRandomMembershipHistory(t *testing.T, seed uint64) {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 13))
	opts := defaultOptions()
	opts.seed = seed
	opts.maxUnavailableGateOff, opts.strictController = seed%3 == 0, seed%3 == 1
	if seed%5 == 0 {
		opts.controllerLag, opts.watchLag, opts.dnsLag = 3*time.Second, 6*time.Second, 3*time.Second
	}
	sizes := []testTopology{threeMemberEtcd(), fiveMemberEtcd(), fiveMemberEtcd().withReplicas(1, 2, 2)}
	if seed%2 == 1 {
		sizes = []testTopology{fiveNodeCockroach(), sevenNodeCockroach(), fiveNodeCockroach().withReplicas(1, 2, 2)}
	}
	runSimulation(t, opts, func(f *testSimulator) {
		h := &faultInjector{testSimulator: f, rng: rng, rate: 0.005 + 0.03*rng.Float64(), remaining: unlimitedFaults}
		at := rng.IntN(len(sizes))
		h.applyUntilConverged(sizes[at], "install")
		for i := range 3 {
			time.Sleep(time.Minute) // let manually deleted pods return
			id := fmt.Sprint("c", i)
			switch next := (at + 1 + rng.IntN(len(sizes)-1)) % len(sizes); rng.IntN(4) {
			case 0:
				h.replaceRandomReplica(sizes[at], id)
			case 1: // the user reverts the change
				h.tryRunWithFaults(h.prepareApply(sizes[next], id+"-regretted"))
				h.applyUntilConverged(sizes[at], id)
			default:
				at = next
				h.applyUntilConverged(sizes[at], id)
			}
		}
		time.Sleep(time.Minute)
		f.mustApply(sizes[at], "last")
		f.assertMembersConverged(sizes[at], -1)
	})
}

// tryRunWithFaults runs a command once with faults, unless it is refused, and reports whether it succeeded.
func (h *faultInjector) tryRunWithFaults(c *preparedRun) bool {
	c.fault, c.onEvent = h.randomWriteFault, h.injectFaultOnEvent
	succeeded := len(c.plan.Refusals) == 0 && c.executePlan() == nil
	h.mutateLocked(h.reconnectAllClusters)
	time.Sleep(2 * defaultLeaseTTL)
	return succeeded
}

// replaceRandomReplica deletes a random replica's PV and runs `quorate replace` a few times with faults, then without. An apply recreates
// any StatefulSet that was deleted in the meantime.
func (h *faultInjector) replaceRandomReplica(w testTopology, run string) {
	h.mustApply(w, run+"-whole")
	replicas := w.buildTopology(h.t).Replicas()
	id := replicas[h.rng.IntN(len(replicas))].ID
	h.loseVolume(id)
	for attempt := range 1 + h.rng.IntN(3) {
		if h.tryRunWithFaults(h.prepareReplace(w, id, fmt.Sprint(run, "-replace-", attempt))) {
			return
		}
	}
	if h.isAnyStatefulSetMissing(id) {
		_ = h.runApply(w, run+"-sets") // it may time out waiting for the replica
	}
	h.mustRun(h.prepareReplace(w, id, run+"-calm"))
}

func (h *faultInjector) isAnyStatefulSetMissing(id regions.ReplicaID) (missing bool) {
	h.readLocked(func() {
		for _, c := range h.clusters {
			missing = missing || c.statefulSets[id.Pool] == nil
		}
	})
	return missing
}
