// Package simulator simulates Kubernetes clusters, with their StatefulSet controllers, pods and DNS, and a database that runs on them.
// `quorate rehearse` runs the real engine against it. So do the engine's tests, which also inject failed or lost writes, unreachable
// clusters and concurrent changes.
//
// Start reading at [Simulator] and at [New] in simulator_run.go. The k8s_ files simulate Kubernetes, the db_ files the databases, and the
// port_ files implement the engine's ports. The safety invariants (invariant_checks.go) are checked at every event.
package simulator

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

// Simulator is a set of simulated Kubernetes clusters with a database on them. One mutex guards all state, and every delay is a timer of
// the clock.
type Simulator struct {
	sicknessOf func(*fakePod) sickness // nil if no pod was made sick
	clock      *clock.Clock
	mu         sync.Mutex
	rng        *rand.Rand
	opts       simulatorOptions

	topology *regions.Topology // as last applied
	clusters map[string]*fakeCluster
	database *databaseState
	fakeDB   fakeDatabase // the behaviour of the profile's database
	network  *fakeNetwork
	recovery recoveryState
	queries  queryFaults
	invariantChecker
	memberOperations
	changeCounters

	containerName string               // the database's container
	preinstalling bool                 // a run is setting up the initial state
	noInitCommand bool                 // the profile has no init hook
	ca            certificates.CAs     // the CAs that issued the clusters' certificates
	lostCA        string               // the CA that the replicas trust, if no cluster has its key any more
	availability  *availabilityTracker // nil until a measurement starts
	assumed       assumedData
	onDisruption  func() // if set, called with the mutex held when a member stops, joins or leaves

	loadBalancerCount int // how many addresses the controllers have assigned

	deniedRequests map[admissionRule]bool // by admission policies
	pvcCountLimits map[string]int64       // ResourceQuota on the number of PVCs, by cluster

	expectsNodes  map[string]bool // by run ID: the run may restart unschedulable replicas
	faultInjected bool            // a write failed or crashed its run
	log           []string
}

// simulatorOptions configures the simulation. Each delay is an upper bound.
type simulatorOptions struct {
	seed                  uint64
	ordered               bool          // podManagementPolicy OrderedReady
	maxUnavailableGateOff bool          // the feature gate MaxUnavailableStatefulSet
	strictController      bool          // the controller of Kubernetes 1.35.0 to 1.35.3
	controllerLag         time.Duration // from a write until the controller observes it
	watchLag              time.Duration
	dnsLag                time.Duration // from a pod change until DNS reflects it
	startTime             time.Duration // from creation to running, and from running to ready
	dnsServerStartTime    time.Duration // from the DNS server's creation until it runs
	catchUpTime           time.Duration // until the database has caught up after a restart
	crashingImage         string        // containers with this image crash when they start
	minReady              int
	ipFamilies            ipFamilyMode
	loadBalancers         loadBalancerOptions
	expansion             expansionMode
	withPVCTemplates      bool // the tests' StatefulSets have volumeClaimTemplates
	readyBeforeInit       bool
	ignoreNetworkPolicy   bool
	connectionsSurvive    bool // established connections survive a new NetworkPolicy
	fixedDelays           bool // every delay is exactly half of its bound
	leaseTTL              time.Duration
	heartbeat             time.Duration // of a run's waits; 0 means the engine's default
}

func defaultOptions() simulatorOptions {
	return simulatorOptions{
		seed: 1, controllerLag: 300 * time.Millisecond, watchLag: 500 * time.Millisecond,
		dnsLag: 400 * time.Millisecond, startTime: 4 * time.Second, dnsServerStartTime: 4 * time.Second, catchUpTime: 20 * time.Second,
		leaseTTL: defaultLeaseTTL,
	}
}

func newSimulator(c *clock.Clock, opts simulatorOptions, topology *regions.Topology) *Simulator {
	f := &Simulator{
		clock: c, opts: opts, rng: rand.New(rand.NewPCG(opts.seed, 7)),
		clusters: map[string]*fakeCluster{}, expectsNodes: map[string]bool{},
		deniedRequests: map[admissionRule]bool{}, pvcCountLimits: map[string]int64{},
	}
	f.database = &databaseState{sim: f, replicaStatuses: map[regions.ReplicaID]*replicaStatus{}, dnsRecords: map[string]string{}}
	f.network = &fakeNetwork{sim: f, startupConfigs: map[replicaRevision]startupConfig{}, noStubDomain: map[string]bool{}}
	f.recovery = newRecoveryState()
	f.invariantChecker, f.memberOperations = newInvariantChecker(f), memberOperations{f}
	f.setTopology(topology)
	return f
}

// setTopology sets the desired topology, and creates the clusters that it adds.
func (f *Simulator) setTopology(topology *regions.Topology) {
	if f.topology == nil || f.topology.Spec.Profile != topology.Spec.Profile {
		f.fakeDB = f.database.fakeForProfile(topology.Spec.Profile)
	}
	f.topology = topology
	f.globalChanges++
	for _, c := range topology.OrderedClusters() {
		if f.clusters[c.Name] != nil {
			continue
		}
		f.clusters[c.Name] = &fakeCluster{
			sim: f, name: c.Name, uid: "uid-" + c.Name, region: topology.RegionOf(c.Name), version: 100,
			statefulSets: map[string]*fakeStatefulSet{}, pods: map[string]*fakePod{}, pvcs: map[string]*fakePVC{},
			terminatingPVCs: map[string]terminatingPVC{}, workspaces: map[string]*fakeWorkspace{},
			retainedPVCs: map[string]*fakePVC{}, pvs: map[string]*fakePV{},
			timesCreated: map[string]int{}, terminatingSets: map[string]map[string]any{},
			pvcTemplates: map[string][]regions.VolumeTemplate{},
			objects:      map[regions.ObjectRef]map[string]any{}, snapshots: map[int]healthSnapshot{}, cachedSpec: c,
		}
		created := f.clusters[c.Name]
		created.loadBalancers = map[regions.ReplicaID]*fakeLoadBalancer{}
		created.loadBalancerHistory = map[regions.ReplicaID][]loadBalancerEvent{}
		created.fakeProvisioner, created.admission, created.driver = fakeProvisioner{created}, resizeAdmission{fakeCluster: created},
			&fakeCSIDriver{fakeCluster: created, expansion: f.opts.expansion}
	}
	for _, e := range f.database.members { // the nodes' zones follow the topology
		if p := f.database.runningPodOf(e); p != nil {
			e.zone = p.nodeZone(p.node)
		}
	}
}

// randomDelay returns a duration of at most limit.
func (f *Simulator) randomDelay(limit time.Duration) time.Duration {
	if limit <= 0 {
		return 0
	}
	if f.opts.fixedDelays {
		return limit / 2
	}
	return time.Duration(f.rng.Int64N(int64(limit))) + 1
}

// runAfter calls do after a delay, holding the mutex.
func (f *Simulator) runAfter(d time.Duration, do func()) {
	f.clock.After(d, func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		do()
		f.updateAvailability()
		f.globalChanges++
	})
}

func (f *Simulator) now() time.Time { return f.clock.Now() }

func (f *Simulator) since(t time.Time) time.Duration { return f.clock.Since(t) }

func (f *Simulator) logf(format string, args ...any) {
	f.log = append(f.log, fmt.Sprintf("%s %s", f.now().UTC().Format("15:04:05.000"), fmt.Sprintf(format, args...)))
}

func (f *Simulator) mutateLocked(change func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	change()
	f.updateAvailability()
	f.globalChanges++
}

func (f *Simulator) readLocked(read func()) {
	f.mu.Lock()
	defer f.mu.Unlock()
	read()
}

// clusterNames returns the topology's clusters, sorted.
func (f *Simulator) clusterNames() []string {
	if f.sortedNamesOf != f.topology {
		f.sortedNames, f.sortedNamesOf = nil, f.topology
		for _, c := range f.topology.OrderedClusters() {
			f.sortedNames = append(f.sortedNames, c.Name)
		}
		slices.Sort(f.sortedNames)
	}
	return f.sortedNames
}

// clusterNamesWithRemoved returns the topology's clusters, followed by removed clusters that still have replicas.
func (f memberOperations) clusterNamesWithRemoved() []string {
	names := f.sim.clusterNames()
	if len(names) == len(f.sim.clusters) {
		return names
	}
	var others []string
	for name, c := range f.sim.clusters {
		if len(c.statefulSets)+len(c.pods) > 0 && !slices.Contains(names, name) {
			others = append(others, name)
		}
	}
	slices.Sort(others)
	return slices.Concat(names, others)
}
