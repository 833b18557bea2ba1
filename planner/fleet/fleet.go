// Package fleet simulates Kubernetes clusters, with their StatefulSet controllers, pods and DNS, and a database that runs on them.
// `quorate rehearse` runs the real engine against it. So do the engine's tests, which also inject failed or lost writes, unreachable
// clusters and concurrent changes.
//
// Start reading at [Simulator] and at [New] in simulator_run.go. The k8s_ files simulate Kubernetes, the db_ files the databases, and the
// port_ files implement the engine's ports. The safety invariants (invariant_checks.go) are checked at every event.
package fleet

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// Fleet is a set of simulated Kubernetes clusters with a database on them. One mutex guards all state, and every delay is a timer of the
// clock.
type Fleet struct {
	clock *clock.Clock
	mu    sync.Mutex
	rng   *rand.Rand
	opts  options

	topology *regions.Topology // as last applied
	clusters map[string]*cluster
	database *database
	played   played // the behaviour of the profile's database
	network  *network
	invariants
	crew
	tally

	container  string                   // the database's container
	broughtUp  bool                     // a run is setting up the initial state
	unattended bool                     // the profile has no init hook
	ca         certificates.Authorities // the CAs that issued the clusters' certificates
	lostCA     string                   // the CA that the replicas trust, if no cluster has its key any more
	rules      []regions.Replication    // as last observed
	service    *service                 // nil until a measurement starts

	deniedRequests map[admissionRule]bool // by admission policies
	claimLimits    map[string]int64       // ResourceQuota on the number of PVCs, by cluster

	expecting map[string]bool // by run ID: the run may restart unschedulable replicas
	faulty    bool            // a write failed or crashed its run
	log       []string
}

// options configures the simulation. Each delay is an upper bound.
type options struct {
	seed           uint64
	ordered        bool          // podManagementPolicy OrderedReady
	gateOff        bool          // the feature gate MaxUnavailableStatefulSet
	strict         bool          // the controller of Kubernetes 1.35.0 to 1.35.3
	controllerLag  time.Duration // from a write until the controller observes it
	watchLag       time.Duration
	nameLag        time.Duration // from a pod change until DNS reflects it
	startTime      time.Duration // from creation to running, and from running to ready
	nameServerTime time.Duration // from the DNS server's creation until it runs
	rebuild        time.Duration // until the database has caught up after a restart
	minReady       int
	stack          stack
	grows          growth
	sized          bool // the tests' StatefulSets have volumeClaimTemplates
	selfReady      bool
	unguarded      bool
	lingering      bool // established connections survive a new NetworkPolicy
	even           bool // every delay is exactly half of its bound
	leaseTTL       time.Duration
	heartbeat      time.Duration // of a run's waits; 0 means the engine's default
}

func defaults() options {
	return options{
		seed: 1, controllerLag: 300 * time.Millisecond, watchLag: 500 * time.Millisecond,
		nameLag: 400 * time.Millisecond, startTime: 4 * time.Second, nameServerTime: 4 * time.Second, rebuild: 20 * time.Second,
		leaseTTL: leaseTTL,
	}
}

func newFleet(c *clock.Clock, opts options, topology *regions.Topology) *Fleet {
	f := &Fleet{
		clock: c, opts: opts, rng: rand.New(rand.NewPCG(opts.seed, 7)),
		clusters: map[string]*cluster{}, expecting: map[string]bool{},
		deniedRequests: map[admissionRule]bool{}, claimLimits: map[string]int64{},
	}
	f.database = &database{Fleet: f, members: map[regions.ReplicaID]*member{}, published: map[string]string{}}
	f.network = &network{Fleet: f, starts: map[launch]start{}, unlinked: map[string]bool{}}
	f.invariants, f.crew = newInvariants(f), crew{f}
	f.want(topology)
	return f
}

// want sets the desired topology, and creates the clusters that it adds.
func (f *Fleet) want(topology *regions.Topology) {
	if f.topology == nil || f.topology.Spec.Profile != topology.Spec.Profile {
		f.played = f.database.playedAs(topology.Spec.Profile)
	}
	f.topology = topology
	f.changes++
	for _, c := range topology.OrderedClusters() {
		if f.clusters[c.Name] != nil {
			continue
		}
		f.clusters[c.Name] = &cluster{
			Fleet: f, name: c.Name, uid: "uid-" + c.Name, region: topology.RegionOf(c.Name), version: 100,
			sets: map[string]*set{}, pods: map[string]*pod{}, claims: map[string]*claim{}, going: map[string]goingClaim{},
			keptClaims: map[string]*claim{}, volumes: map[string]*volume{},
			installed: map[string]int{}, ending: map[string]map[string]any{}, templates: map[string][]regions.VolumeTemplate{},
			objects: map[regions.ObjectRef]map[string]any{}, history: map[int]picture{}, found: c,
		}
		made := f.clusters[c.Name]
		made.storage, made.admission, made.driver = storage{made}, admission{cluster: made}, &driver{cluster: made, grows: f.opts.grows}
	}
}

// some returns a duration of at most limit.
func (f *Fleet) some(limit time.Duration) time.Duration {
	if limit <= 0 {
		return 0
	}
	if f.opts.even {
		return limit / 2
	}
	return time.Duration(f.rng.Int64N(int64(limit))) + 1
}

// after calls do after a delay, holding the mutex.
func (f *Fleet) after(d time.Duration, do func()) {
	f.clock.After(d, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		do()
		f.changes++
	})
}

func (f *Fleet) now() time.Time { return f.clock.Now() }

func (f *Fleet) since(t time.Time) time.Duration { return f.clock.Since(t) }

func (f *Fleet) logf(format string, args ...any) {
	f.log = append(f.log, fmt.Sprintf("%s %s", f.now().UTC().Format("15:04:05.000"), fmt.Sprintf(format, args...)))
}

func (f *Fleet) do(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
	f.changes++
}

func (f *Fleet) look(read func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	read()
}

// names returns the topology's clusters, sorted.
func (f *Fleet) names() []string {
	if f.calledIn != f.topology {
		f.called, f.calledIn = nil, f.topology
		for _, c := range f.topology.OrderedClusters() {
			f.called = append(f.called, c.Name)
		}
		slices.Sort(f.called)
	}
	return f.called
}

// inhabited returns the topology's clusters, followed by removed clusters that still have replicas.
func (f crew) inhabited() []string {
	names := f.names()
	if len(names) == len(f.clusters) {
		return names
	}
	var others []string
	for name, c := range f.clusters {
		if len(c.sets)+len(c.pods) > 0 && !slices.Contains(names, name) {
			others = append(others, name)
		}
	}
	slices.Sort(others)
	return slices.Concat(names, others)
}
