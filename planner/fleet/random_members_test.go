package fleet

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"quorate.dev/quorate/regions"
)

// Members are added, removed and replaced under random faults. The invariants hold, and the same commands succeed once the faults stop.
// To run one seed, select its subtest and set QUORATE_SEEDS to more than 15 times the seed.
func TestRandomMembers(t *testing.T) {
	t.Parallel()
	histories := max(2, (seeds(t)+14)/15)
	t.Cleanup(func() { figure(t, "%s: %d histories", t.Name(), histories) })
	for seed := range uint64(histories) {
		t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) { historyOfMembers(t, seed) })
	}
}

func historyOfMembers(t *testing.T, seed uint64) {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 13))
	opts := defaults()
	opts.seed = seed
	opts.gateOff, opts.strict = seed%3 == 0, seed%3 == 1
	if seed%5 == 0 {
		opts.controllerLag, opts.watchLag, opts.nameLag = 3*time.Second, 6*time.Second, 3*time.Second
	}
	sizes := []wanted{threeMembers(), fiveMembers(), fiveMembers().with(1, 2, 2)}
	if seed%2 == 1 {
		sizes = []wanted{fiveNodes(), sevenNodes(), fiveNodes().with(1, 2, 2)}
	}
	simulate(t, opts, func(f *fleet) {
		h := &hazards{fleet: f, rng: rng, rate: 0.005 + 0.03*rng.Float64(), left: mostFaults}
		at := rng.IntN(len(sizes))
		h.until(sizes[at], "install")
		for i := range 3 {
			time.Sleep(time.Minute) // let manually deleted pods return
			id := fmt.Sprint("c", i)
			switch next := (at + 1 + rng.IntN(len(sizes)-1)) % len(sizes); rng.IntN(4) {
			case 0:
				h.replaces(sizes[at], id)
			case 1: // the user reverts the change
				h.attempt(h.prepare(sizes[next], id+"-regretted"))
				h.until(sizes[at], id)
			default:
				at = next
				h.until(sizes[at], id)
			}
		}
		time.Sleep(time.Minute)
		f.mustApply(sizes[at], "last")
		f.regrouped(sizes[at], -1)
	})
}

// attempt runs a command once with faults, unless it is refused, and reports whether it succeeded.
func (h *hazards) attempt(c *command) bool {
	c.fault, c.on = h.fault, h.event
	ended := len(c.plan.Refusals) == 0 && c.execute() == nil
	h.do(h.light)
	time.Sleep(2 * leaseTTL)
	return ended
}

// replaces deletes a random replica's PV and runs `quorate replace` a few times with faults, then without. An apply recreates any
// StatefulSet that was deleted in the meantime.
func (h *hazards) replaces(w wanted, run string) {
	h.mustApply(w, run+"-whole")
	replicas := w.topology(h.t).Replicas()
	id := replicas[h.rng.IntN(len(replicas))].ID
	h.losesVolume(id)
	for attempt := range 1 + h.rng.IntN(3) {
		if h.attempt(h.replace(w, id, fmt.Sprint(run, "-replace-", attempt))) {
			return
		}
	}
	if h.lacksSets(id) {
		_ = h.apply(w, run+"-sets") // it may time out waiting for the replica
	}
	h.must(h.replace(w, id, run+"-calm"))
}

func (h *hazards) lacksSets(id regions.ReplicaID) (lacks bool) {
	h.look(func() {
		for _, c := range h.clusters {
			lacks = lacks || c.sets[id.Pool] == nil
		}
	})
	return lacks
}
