package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// cluster is one simulated Kubernetes cluster.
type cluster struct {
	*Fleet
	storage
	driver          *driver
	admission       admission
	name, region    string
	uid             string
	version         int // resourceVersion, one counter for the cluster
	namespace       bool
	sets            map[string]*set
	ending          map[string]map[string]any           // sets that are being deleted without their pods, as the API server still has them
	collectorAway   bool                                // the garbage collector does nothing
	installed       map[string]int                      // how many sets there have been with a name
	templates       map[string][]regions.VolumeTemplate // of the last set with a name
	former          map[string][]regions.Revision       // of sets that were deleted without their pods, by the set
	pods            map[string]*pod                     // by name
	claims          map[string]*claim                   // of replicas, by name
	keptClaims      map[string]*claim                   // retained PVCs, by name
	volumes         map[string]*volume
	claimed         int                   // how many claims there have been
	volumesDenied   bool                  // runs may not change volumes
	list            regions.MemberList    // without a resourceVersion: there is none
	going           map[string]goingClaim // terminating PVCs
	deniedRetention bool                  // a write that retains or restores a PV was denied, so a PV may rightly lack its kept PVC
	finalizers      finalizers
	leaving         bool // the namespace is being deleted
	objects         map[regions.ObjectRef]map[string]any
	record          regions.Record
	lease           lease
	term            regions.Term                   // the term in the Lease, regardless of its holder
	refusedUntil    time.Time                      // evictions are refused until then
	silent          bool                           // unreachable
	stranded        map[regions.ReplicaID][]func() // replicas whose nodes are lost, with what happens once these are back
	cordoned        map[int]time.Time              // node → since when it takes no new pods
	failure         *failure                       // of a drill; nil: there is none
	unanswered      int                            // requests so far
	nameServer      simNameServer
	certificates    *regions.CertificatesState // nil: none were issued
	issuer          *certificates.CA           // of cert-manager; nil: there is none
	issued          *regions.CertificatesState // what it has issued for the replicas
	watchers        []chan struct{}
	history         map[int]picture // resourceVersion → who was down then
	address         int
	declaredIn      *regions.Topology // the topology in which found was looked up
	found           regions.Cluster
	changed         int                  // how often something may have changed in it
	shown           regions.ClusterState // as it was last read
	shownAt         moment
	fallen          []regions.ReplicaID // who was down at the last count
	countedAt       moment
}

// picture is what a cluster looked like at a resourceVersion.
type picture struct {
	at   time.Time
	down []regions.ReplicaID
	// failing are the replicas in down that cannot start and do not come back by themselves.
	failing map[regions.ReplicaID]bool
}

type lease struct {
	holder  string
	renewed time.Time
	ttl     time.Duration
}

func (l lease) belongsTo(holder string, now time.Time) bool {
	return l.holder == holder && now.Before(l.renewed.Add(l.ttl))
}

// touch counts an event in a cluster and tells its watchers.
func (c *cluster) touch() int {
	c.moves++
	return c.tell()
}

// gain is touch for one more replica that serves: that cannot cost the quorum.
func (c *cluster) gain() int {
	had := c.quorum && c.quorumAt == moment{c.changes, c.moves}
	c.moves++
	if had {
		c.quorumAt.part = c.moves
	}
	return c.tell()
}

// tell is touch for changes that do not affect which replicas serve, or where.
func (c *cluster) tell() int {
	c.version++
	c.stir()
	c.observeHealth()
	c.history[c.version] = picture{at: c.now(), down: c.fallen, failing: c.failing()}
	for _, w := range c.watchers {
		select {
		case w <- struct{}{}:
		default:
		}
	}
	return c.version
}

// down are the expected replicas that do not serve.
func (c *cluster) down() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, s := range c.sortedSets() {
		for i := range s.spec.replicas {
			if p := c.pods[s.podName(i)]; p == nil || !p.up() {
				out = append(out, s.id(i))
			}
		}
	}
	return out
}

// failing are those that do not come back by themselves: they cannot start, or wait for a quorum.
func (c *cluster) failing() map[regions.ReplicaID]bool {
	out := map[regions.ReplicaID]bool{}
	for _, p := range c.sortedPods() {
		if p.terminating {
			continue
		}
		if p.waiting != "" || p.phase == "Running" && !p.ready && !c.hasQuorum() {
			out[p.id] = true
		}
	}
	return out
}

// hasQuorum tells whether enough replicas serve, as far as one can see from outside.
func (f *Fleet) hasQuorum() bool {
	if now := (moment{f.changes, f.moves}); f.quorumAt != now {
		f.quorum, f.quorumAt = regions.MembersNow(f.topology, f.states(), regions.UnaskedStay).Exposure().Available(), now
	}
	return f.quorum
}

// states returns the states of all clusters, also of those that the topology no longer names.
func (f *Fleet) states() []regions.ClusterState {
	names := f.inhabited()
	out := make([]regions.ClusterState, len(names))
	for i, name := range names {
		out[i] = f.clusters[name].state()
	}
	return out
}

// mostRun tells whether most replicas of all clusters run: before that, none can serve.
func (f *Fleet) mostRun() bool {
	now := moment{f.changes, f.stirs}
	if f.runningAt != now {
		f.running, f.runningAt = f.countRunning(), now
	}
	return f.running > f.played.size()/2
}

func (f *Fleet) countRunning() int {
	running := 0
	for _, c := range f.clusters {
		for _, p := range c.pods {
			if p.alive() && !p.terminating {
				running++
			}
		}
	}
	return running
}

// serving is mostRun for callers that have not locked the fleet.
func (f *Fleet) serving() (serves bool) {
	f.look(func() { serves = f.mostRun() })
	return serves
}

func (c *cluster) sortedPods() []*pod {
	var out []*pod
	for _, name := range slices.Sorted(maps.Keys(c.pods)) {
		out = append(out, c.pods[name])
	}
	return out
}

func (c *cluster) sortedSets() []*set {
	var out []*set
	for _, name := range slices.Sorted(maps.Keys(c.sets)) {
		out = append(out, c.sets[name])
	}
	return out
}

// state is the cluster as an API server shows it. Most reads find what the last one found.
func (c *cluster) state() regions.ClusterState {
	if now := c.moment(); c.shownAt != now {
		c.shown, c.shownAt = c.show(), now
	}
	state := c.shown
	if c.topology.RunsListMembers() {
		state.MemberList = new(c.list)
	}
	state.Record, state.Authority, state.Certificates = c.record, c.nameServerState(), c.ofIssuer(c.certificates)
	if state.Certificates == nil && c.topology.Secure() && c.uses(regions.CertificatesName(c.topology.Metadata.Name)) {
		state.Certificates = &regions.CertificatesState{OfOthers: true} // the model knows nothing about these
	}
	state.SetAsideLeft()
	c.findRetained(&state)
	return state
}

// uses tells whether any pod mounts a Secret.
func (c *cluster) uses(secret string) bool {
	for _, p := range c.pods {
		if p.mounts(secret) {
			return true
		}
	}
	return false
}

func (c *cluster) show() regions.ClusterState {
	v := strconv.Itoa(c.version)
	state := regions.ClusterState{
		Cluster: c.name, Region: c.region, ServerVersion: "v1.37.2", UID: c.uid, Sandbox: true, Nodes: c.nodes(),
		Namespace: c.declared().Namespace, NamespaceExists: c.namespace, NamespaceTerminating: c.leaving,
		Seen: map[string]string{"pods": v, "statefulsets": v}, Ending: slices.Sorted(maps.Keys(c.ending)),
	}
	for _, s := range c.sortedSets() {
		state.StatefulSets = append(state.StatefulSets, s.state())
	}
	for _, name := range slices.Sorted(maps.Keys(c.former)) {
		state.LooseRevisions = append(state.LooseRevisions, c.former[name]...)
	}
	state.Claims, state.Kept = c.claimStates(), c.keptDisks()
	for _, p := range c.sortedPods() {
		state.Pods = append(state.Pods, p.state())
	}
	slices.SortFunc(state.Pods, func(a, b regions.PodState) int {
		return cmp.Or(cmp.Compare(a.ID.Pool, b.ID.Pool), cmp.Compare(a.ID.Ordinal, b.ID.Ordinal))
	})
	if c.lease.holder != "" || c.term.Epoch > 0 {
		state.Lease = &regions.LeaseState{Holder: c.lease.holder, RenewTime: c.lease.renewed, Term: &c.term}
	}
	return state
}

// declared is the cluster as the topology has it, or had it last.
func (c *cluster) declared() regions.Cluster {
	if c.declaredIn != c.topology {
		if found, named := c.topology.ClusterByName(c.name); named {
			c.found = found
		}
		c.declaredIn = c.topology
	}
	return c.found
}

// unreachable is the error of a cluster that does not answer. Its text differs each time.
func (c *cluster) unreachable() unreachableError {
	c.unanswered++
	return unreachableError{c.name, c.unanswered}
}

type unreachableError struct {
	cluster string
	request int
}

func (e unreachableError) Error() string {
	return fmt.Sprintf("cluster %s is unreachable: %s", e.cluster, e.Reason())
}

func (e unreachableError) Reason() string { return fmt.Sprintf("request %d timed out", e.request) }

func (e unreachableError) UnreachableCluster() string { return e.cluster }
