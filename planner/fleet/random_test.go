package fleet

import (
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// seeds returns the number of random histories to run. QUORATE_SEEDS overrides it.
func seeds(t *testing.T) int {
	if text := os.Getenv("QUORATE_SEEDS"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatalf("QUORATE_SEEDS: %v", err)
		}
		return n
	}
	switch {
	case !sampling.Wide(t), testing.Short():
		return 10
	case raceEnabled:
		return 12
	}
	return 60
}

// The invariants hold under random faults, and the same command succeeds once the faults stop. QUORATE_SEED selects a single seed.
func TestRandomHistories(t *testing.T) {
	first, last := 1, seeds(t)
	if text := os.Getenv("QUORATE_SEED"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatalf("QUORATE_SEED: %v", err)
		}
		first, last = n, n
	}
	t.Cleanup(func() { figure(t, "%s: %d histories", t.Name(), last-first+1) })
	const lanes = 2
	for lane := range lanes {
		t.Run(fmt.Sprintf("lane-%d", lane), func(t *testing.T) {
			t.Parallel()
			for seed := first + lane; seed <= last; seed += lanes {
				if !t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) { history(t, uint64(seed), mostFaults) }) {
					shortest(t, uint64(seed))
				}
			}
		})
	}
}

const mostFaults = 1 << 20

// shortest re-runs a failing history with an increasing number of its faults until it fails again, which gives the shortest log.
func shortest(t *testing.T, seed uint64) {
	t.Helper()
	const most = 200
	for faults := range most {
		if !t.Run(fmt.Sprintf("seed-%d-with-%d-faults", seed, faults), func(t *testing.T) { history(t, seed, faults) }) {
			return
		}
	}
}

// history installs, updates and scales up a database. It repeats each command under random faults until it succeeds.
func history(t *testing.T, seed uint64, faults int) {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 11))
	opts := defaults()
	opts.seed = seed
	opts.gateOff, opts.strict = seed%3 == 0, seed%3 == 1
	if seed%4 == 0 {
		opts.controllerLag, opts.watchLag, opts.nameLag = 3*time.Second, 6*time.Second, 3*time.Second
	}
	bigger := want(imageTwo)
	bigger.replicas = map[string]int{"east": 4, "west": 3, "north": 4}
	commands := []wanted{want(imageOne), want(imageTwo), bigger}
	switch {
	case seed%5 == 0:
		commands = []wanted{want(imageOne), want(imageBad), want(imageThree)}
	case seed%5 == 1:
		one := wantEtcd(etcdOne)
		if seed%2 == 0 {
			one.replicas = five()
		}
		commands = []wanted{one, one.at(imageBad), one.at(etcdTwo)}
	}
	opts.sized = seed%7 < 3
	for i := 1 + int(seed%2); opts.sized && i < len(commands); i++ { // the second or the last command expands the volumes
		commands[i] = commands[i].sized("2Gi")
	}
	simulate(t, opts, func(f *fleet) {
		h := &hazards{fleet: f, rng: rng, rate: 0.01 + 0.05*rng.Float64(), left: faults}
		for i, w := range commands {
			h.until(w, fmt.Sprintf("c%d", i))
			h.do(func() {
				if i < len(commands)-1 && h.happens(0.2) {
					h.lose()
				}
			})
			time.Sleep(time.Minute) // let a deleted namespace finish terminating
			h.do(func() {
				for i < len(commands)-1 && h.happens(0.3) {
					h.hand()
				}
			})
		}
		time.Sleep(time.Minute) // let manually deleted pods return
		f.settled(commands[len(commands)-1])
		if opts.sized {
			f.fitted(commands[len(commands)-1])
		}
	})
}

// hazards injects the random faults of one history.
type hazards struct {
	*fleet
	rng  *rand.Rand
	rate float64
	left int // the number of faults that may still be injected
}

// happens returns true with the given probability, and counts that against the remaining faults.
func (h *hazards) happens(likelihood float64) bool {
	if h.rng.Float64() >= likelihood || h.left == 0 {
		return false
	}
	h.left--
	return true
}

// until runs an apply a few times with faults, then without.
func (h *hazards) until(w wanted, id string) {
	attempts := 1 + h.rng.IntN(4)
	for attempt := range attempts {
		c := h.prepare(w, fmt.Sprintf("%s-%d", id, attempt))
		if len(c.plan.Refusals) > 0 { // too many clusters are unreachable
			h.do(h.light)
			continue
		}
		c.fault = h.fault
		c.on = h.event
		ended := h.beside(w, fmt.Sprintf("%s-%d-other", id, attempt))
		err := c.execute()
		ended()
		if err == nil {
			break
		}
		time.Sleep(time.Duration(h.rng.IntN(40)) * time.Second)
	}
	h.do(h.light)
	time.Sleep(time.Second)
	if w.image == imageBad {
		return
	}
	h.mustApply(w, id+"-calm")
	if h.renewDisks(w, id) > 0 {
		h.mustApply(w, id+"-whole")
	}
}

// beside may start the same apply again after a random delay, as an impatient user or a pipeline would.
func (h *hazards) beside(w wanted, id string) (ended func()) {
	var begins bool
	var pause time.Duration
	h.do(func() { begins, pause = h.happens(0.2), time.Duration(h.rng.IntN(900))*time.Second })
	if !begins {
		return func() {}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		time.Sleep(pause)
		c := h.prepare(w, id)
		if len(c.plan.Refusals) > 0 {
			return
		}
		c.fault = h.fault
		_ = c.execute() // the other run usually holds the lock
	}()
	return func() { <-done }
}

func (h *hazards) light() {
	for name := range h.clusters {
		h.part(name, false)
	}
}

func (h *hazards) fault(op string, _ int) fault {
	if !h.happens(h.rate) {
		return fine
	}
	faults := []fault{changed, lostBefore, lostAfter, crashBefore, crashAfter}
	if op != "set-rollout" && op != "delete-pod" && op != "orphan" {
		faults = faults[1:]
	}
	if op == "journal" {
		faults = []fault{crashBefore, crashAfter}
	}
	return faults[h.rng.IntN(len(faults))]
}

// event may change or disconnect a cluster when the run emits an event.
func (h *hazards) event(e rollout.Event) {
	name := h.names()[h.rng.IntN(len(h.clusters))]
	switch {
	case h.happens(h.rate / 2):
		h.deleteByHand()
	case h.happens(h.rate / 8):
		h.hand()
	case h.opts.sized && h.happens(h.rate/4):
		h.enlarge()
	case h.etcd() != nil && h.happens(h.rate):
		h.wander()
	case e.Type != rollout.EventStepStart:
	case h.happens(h.rate / 4):
		h.silence(name, true)
		h.after(time.Duration(h.rng.IntN(400))*time.Second, func() { h.silence(name, false) })
	case h.happens(h.rate / 4):
		h.part(name, true)
		h.after(time.Duration(h.rng.IntN(400))*time.Second, func() { h.part(name, false) })
	case h.happens(h.rate / 4):
		c := h.clusters[name]
		node := h.rng.IntN(c.nodeCount())
		c.cordon(node, true)
		h.after(time.Duration(h.rng.IntN(400))*time.Second, func() { c.cordon(node, false) })
	}
}

// wander simulates an election.
func (h *hazards) wander() {
	if up := h.database.upIDs(); h.etcd().majority() && h.etcd().leader != (regions.ReplicaID{}) {
		h.etcd().lead(up[h.rng.IntN(len(up))])
	}
}

func (h *hazards) deleteByHand() {
	c := h.clusters[h.names()[h.rng.IntN(len(h.clusters))]]
	s := c.sets["bank"]
	if s == nil || s.spec.replicas == 0 {
		return
	}
	if p := c.pods[s.podName(h.rng.IntN(s.spec.replicas))]; p != nil {
		s.remove(p, "hand")
	}
}
