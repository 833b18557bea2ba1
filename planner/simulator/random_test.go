package simulator

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/sampling"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// seedCount returns the number of random histories to run. QUORATE_SEEDS overrides it.
func seedCount(t *testing.T) int {
	if text := os.Getenv("QUORATE_SEEDS"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatalf("QUORATE_SEEDS: %v", err)
		}
		return n
	}
	switch {
	case !sampling.Wide(t), testing.Short():
		return 6
	case raceEnabled:
		return 12
	}
	return 60
}

// The invariants hold under random faults, and the same command succeeds once the faults stop. QUORATE_SEED selects a single seed.
func TestRandomFaultHistories(t *testing.T) {
	first, last := 1, seedCount(t)
	if text := os.Getenv("QUORATE_SEED"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatalf("QUORATE_SEED: %v", err)
		}
		first, last = n, n
	}
	t.Cleanup(func() { logCoverageStat(t, "%s: %d histories", t.Name(), last-first+1) })
	const lanes = 2
	for lane := range lanes {
		t.Run(fmt.Sprintf("lane-%d", lane), func(t *testing.T) {
			t.Parallel()
			for seed := first + lane; seed <= last; seed += lanes {
				if !t.Run(fmt.Sprint("seed-", seed), func(t *testing.T) { runRandomHistory(t, uint64(seed), unlimitedFaults) }) {
					minimiseFailingHistory(t, uint64(seed))
				}
			}
		})
	}
}

const unlimitedFaults = 1 << 20

// minimiseFailingHistory re-runs a failing history with an increasing number of its faults until it fails again, which gives the shortest
// log.
func minimiseFailingHistory(t *testing.T, seed uint64) {
	t.Helper()
	const maxFaults = 200
	for faults := range maxFaults {
		if !t.Run(fmt.Sprintf("seed-%d-with-%d-faults", seed, faults), func(t *testing.T) { runRandomHistory(t, seed, faults) }) {
			return
		}
	}
}

// runRandomHistory installs, updates and scales up a database. It repeats each command under random faults until it succeeds.
func runRandomHistory(t *testing.T, seed uint64, faults int) {
	t.Helper()
	rng := rand.New(rand.NewPCG(seed, 11))
	opts := defaultOptions()
	opts.seed = seed
	opts.maxUnavailableGateOff, opts.strictController = seed%3 == 0, seed%3 == 1
	if seed%4 == 0 {
		opts.controllerLag, opts.watchLag, opts.dnsLag = 3*time.Second, 6*time.Second, 3*time.Second
	}
	bigger := cockroachTopology(imageV2)
	bigger.replicas = map[string]int{"east": 4, "west": 3, "north": 4}
	commands := []testTopology{cockroachTopology(imageV1), cockroachTopology(imageV2), bigger}
	switch {
	case seed%5 == 0:
		commands = []testTopology{cockroachTopology(imageV1), cockroachTopology(imageBroken), cockroachTopology(imageV3)}
	case seed%5 == 1:
		one := etcdTopology(etcdImageV1)
		if seed%2 == 0 {
			one.replicas = fiveReplicaCounts()
		}
		commands = []testTopology{one, one.withImage(imageBroken), one.withImage(etcdImageV2)}
	case seed%10 == 4:
		one := zonedCockroach(imageV1).withReplicas(5, 4, 4)
		commands = []testTopology{one, one.withImage(imageV2), one.withImage(imageV2).withReplicas(7, 6, 6)}
	case seed%10 == 7:
		one := sevenMemberEtcd(etcdImageV1, regions.FailureNode)
		commands = []testTopology{one, one.withImage(imageBroken), one.withImage(etcdImageV2)}
	case seed%10 == 2:
		one := postgresTopology()
		commands = []testTopology{one, one.withParameter("200"), withCure(one)}
	case seed%10 == 3:
		one := postgresTopology()
		commands = []testTopology{one.withReaders(1, 0), one.withReaders(2, 1), withCure(one).withReaders(1, 1)}
	}
	opts.withPVCTemplates = seed%7 < 3 && commands[0].database != "postgres"    // its manifests have their own
	for i := 1 + int(seed%2); opts.withPVCTemplates && i < len(commands); i++ { // the second or the last command expands the volumes
		commands[i] = commands[i].withVolumeSize("2Gi")
	}
	runSimulation(t, opts, func(f *testSimulator) {
		h := &faultInjector{testSimulator: f, rng: rng, rate: 0.01 + 0.05*rng.Float64(), remaining: faults}
		for i, w := range commands {
			h.applyUntilConverged(w, fmt.Sprintf("c%d", i))
			h.mutateLocked(func() {
				if i < len(commands)-1 && h.shouldInject(0.2) {
					h.deleteRandomPVCOrNamespace()
				}
			})
			time.Sleep(time.Minute) // let a deleted namespace finish terminating
			h.mutateLocked(func() {
				for i < len(commands)-1 && h.shouldInject(0.3) {
					h.deleteRandomStatefulSet()
				}
				if i == len(commands)-2 && h.shouldInject(0.5) {
					h.sickenRandomReplica(commands[i+1].image)
				}
			})
		}
		time.Sleep(time.Minute) // let manually deleted pods return
		f.assertConverged(commands[len(commands)-1])
		if opts.withPVCTemplates {
			f.assertVolumesConverged(commands[len(commands)-1])
		}
	})
}

// faultInjector injects the random faults of one history.
type faultInjector struct {
	*testSimulator
	rng       *rand.Rand
	rate      float64
	remaining int // the number of faults that may still be injected
	// hasDeletedPVC is set once a replica may need more than an apply.
	hasDeletedPVC bool
}

// shouldInject returns true with the given probability, and counts that against the remaining faults.
func (h *faultInjector) shouldInject(probability float64) bool {
	if h.rng.Float64() >= probability || h.remaining == 0 {
		return false
	}
	h.remaining--
	return true
}

// applyUntilConverged runs an apply a few times with faults, then without.
func (h *faultInjector) applyUntilConverged(w testTopology, id string) {
	attempts := 1 + h.rng.IntN(4)
	for attempt := range attempts {
		c := h.prepareApply(w, fmt.Sprintf("%s-%d", id, attempt))
		if len(c.plan.Refusals) > 0 { // too many clusters are unreachable
			h.mutateLocked(h.reconnectAllClusters)
			continue
		}
		c.fault = h.randomWriteFault
		c.onEvent = h.injectFaultOnEvent
		wait := h.maybeStartConcurrentApply(w, fmt.Sprintf("%s-%d-other", id, attempt))
		err := c.executePlan()
		wait()
		if err == nil {
			break
		}
		time.Sleep(time.Duration(h.rng.IntN(40)) * time.Second)
	}
	h.mutateLocked(h.reconnectAllClusters)
	h.mutateLocked(h.uncordonAllNodes)
	time.Sleep(time.Second)
	h.awaitElection()
	if w.image == imageBroken {
		return
	}
	if h.sicknessOf != nil || h.hasDeletedPVC {
		h.repairAsAdvised(w, id)
	}
	c := h.prepareApply(w, id+"-calm")
	err := c.executePlan()
	// A plan cannot query a replica that is down for the restarts that a parameter needs, so the run stops and asks for a new plan. Without
	// a quorum, the plan defers the configuration.
	isDeferred := err == nil && slices.ContainsFunc(c.plan.Held, func(h planner.DeferredStep) bool { return h.Step == "configured" })
	if w.database == "postgres" && len(c.plan.Down) > 0 && (errors.Is(err, rollout.ErrOutdated) || isDeferred) {
		err = h.runApply(w, id+"-again")
	}
	if err != nil {
		h.t.Fatalf("%s: %s\n%s", id, describeRunError(err), h.logTail())
	}
}

// repairAsAdvised alternates between an apply and the commands that its output or `quorate status` names for a volume. A replica may need
// both a new volume and a new pod template, so neither has to succeed at once. No safety check is overridden.
func (h *faultInjector) repairAsAdvised(w testTopology, id string) {
	var history []string
	run := func(c *preparedRun) string {
		advice := h.runForAdvice(c)
		history = append(history, c.id+": "+advice)
		return advice
	}
	for round := range 6 {
		time.Sleep(2 * time.Minute)
		c := h.prepareApply(w, fmt.Sprint(id, "-repair-", round))
		advice := run(c)
		if advice == "" && len(c.plan.DisksAtRisk) == 0 {
			return
		}
		for _, atRisk := range c.plan.DisksAtRisk {
			advice += run(h.prepareDiscardVolume(w, atRisk, c.id+"-discard")) // for PostgreSQL, its refusal names `quorate replace`
		}
		replaced := h.replicasCrashingOnEmptyVolumes()
		for _, named := range replaceCommandPattern.FindAllStringSubmatch(advice, -1) {
			replaced = append(replaced, named[1])
		}
		for _, name := range lists.SortedUnique(replaced) {
			run(h.prepareReplace(w, mustValue(regions.ParseReplicaID(name)), c.id+"-replace"))
		}
	}
	h.t.Fatalf("the advice leads nowhere:\n%s\n%s", strings.Join(history, "\n"), h.logTail())
}

var replaceCommandPattern = regexp.MustCompile(`quorate replace (\w+/[\w-]+)`)

func (h *faultInjector) replicasCrashingOnEmptyVolumes() (names []string) {
	h.readLocked(func() {
		for id, status := range h.database.replicaStatuses {
			if p := h.clusters[id.Cluster].pods[id.Pod()]; status.dataLost && p != nil && p.waiting != "" && h.topology.UsesMemberList() {
				names = append(names, id.String())
			}
		}
	})
	return names
}

// maybeStartConcurrentApply may start the same apply again after a random delay, as an impatient user or a pipeline would.
func (h *faultInjector) maybeStartConcurrentApply(w testTopology, id string) (wait func()) {
	var starts bool
	var delay time.Duration
	h.mutateLocked(func() { starts, delay = h.shouldInject(0.2), time.Duration(h.rng.IntN(900))*time.Second })
	if !starts {
		return func() {}
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		time.Sleep(delay)
		c := h.prepareApply(w, id)
		if len(c.plan.Refusals) > 0 {
			return
		}
		c.fault = h.randomWriteFault
		_ = c.executePlan() // the other run usually holds the lock
	}()
	return func() { <-done }
}

func (h *faultInjector) reconnectAllClusters() {
	for _, name := range h.clusterNames() {
		h.setRegionLostLocked(name, false)
	}
}

// uncordonAllNodes ends the cordons, which could otherwise outlast the timeout of a run without faults.
func (h *faultInjector) uncordonAllNodes() {
	for _, name := range h.clusterNames() {
		for node := range h.clusters[name].nodeCount() {
			h.clusters[name].setCordoned(node, false)
		}
	}
}

// awaitElection waits for an election that the last fault started. A plan defers restarts while etcd has no leader.
func (h *faultInjector) awaitElection() {
	electing := false
	if h.readLocked(func() { electing = h.asEtcd() != nil && h.asEtcd().electing }); electing {
		time.Sleep(5 * time.Second)
	}
}

func (h *faultInjector) randomWriteFault(op string, _ int) writeFault {
	if !h.shouldInject(h.rate) {
		return noFault
	}
	faults := []writeFault{faultConflict, faultRequestLost, faultResponseLost, faultCrashBeforeWrite, faultCrashAfterWrite}
	if op != "set-rollout" && op != "delete-pod" && op != "orphan" {
		faults = faults[1:]
	}
	if op == "journal" {
		faults = []writeFault{faultCrashBeforeWrite, faultCrashAfterWrite}
	}
	return faults[h.rng.IntN(len(faults))]
}

// injectFaultOnEvent may change or disconnect a cluster when the run emits an event.
func (h *faultInjector) injectFaultOnEvent(e rollout.Event) {
	name := h.clusterNames()[h.rng.IntN(len(h.clusters))]
	switch {
	case h.shouldInject(h.rate / 2):
		h.deleteRandomPod()
	case h.shouldInject(h.rate / 8):
		h.deleteRandomStatefulSet()
	case h.opts.withPVCTemplates && h.shouldInject(h.rate/4):
		h.expandRandomPVC()
	case h.asEtcd() != nil && h.shouldInject(h.rate):
		h.moveLeaderRandomly()
	case e.Type != rollout.EventStepStart:
	case h.shouldInject(h.rate / 4):
		h.setUnreachable(name, true)
		h.runAfter(time.Duration(h.rng.IntN(400))*time.Second, func() { h.setUnreachable(name, false) })
	case h.shouldInject(h.rate / 4):
		h.setRegionLostLocked(name, true)
		h.runAfter(time.Duration(h.rng.IntN(400))*time.Second, func() { h.setRegionLostLocked(name, false) })
	case h.shouldInject(h.rate / 4):
		c := h.clusters[name]
		node := h.rng.IntN(c.nodeCount())
		c.setCordoned(node, true)
		h.runAfter(time.Duration(h.rng.IntN(400))*time.Second, func() { c.setCordoned(node, false) })
	}
}

// sickenRandomReplica makes one replica sick until it runs an image.
func (h *faultInjector) sickenRandomReplica(cure string) {
	replicas, kinds := h.topology.Replicas(), []sickness{unreadyButServing, crashingSidecar, unreadyAndDown, crashLooping}
	sick := sickReplicas{replicas[h.rng.IntN(len(replicas))].ID: kinds[h.rng.IntN(len(kinds))]}
	h.makeSick(func(p *fakePod) sickness {
		if p.image == cure {
			return sickness{}
		}
		return sick[p.id]
	})
}

// moveLeaderRandomly simulates an election.
func (h *faultInjector) moveLeaderRandomly() {
	if up := h.asEtcd().reachableReplicas(); h.asEtcd().isMajorityUp() && h.asEtcd().leader != (regions.ReplicaID{}) {
		h.asEtcd().setLeader(up[h.rng.IntN(len(up))])
	}
}

func (h *faultInjector) deleteRandomPod() {
	c := h.clusters[h.clusterNames()[h.rng.IntN(len(h.clusters))]]
	s := c.statefulSets["bank"]
	if s == nil || s.spec.replicas == 0 {
		return
	}
	if p := c.pods[s.podName(h.rng.IntN(s.spec.replicas))]; p != nil {
		s.terminatePod(p, "hand")
	}
}
