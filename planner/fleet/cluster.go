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
	version         int // resourceVersion; one counter per cluster
	namespace       bool
	sets            map[string]*set
	ending          map[string]map[string]any           // deleted StatefulSets that the API server still has
	collectorAway   bool                                // the garbage collector is not running
	installed       map[string]int                      // by StatefulSet name
	templates       map[string][]regions.VolumeTemplate // of the latest StatefulSet with each name
	former          map[string][]regions.Revision       // by the name of the deleted StatefulSet
	pods            map[string]*pod                     // by name
	claims          map[string]*claim                   // the replicas' PVCs, by name
	keptClaims      map[string]*claim                   // by name
	volumes         map[string]*volume
	claimed         int
	volumesDenied   bool               // runs may not change PVs
	list            regions.MemberList // does not exist if its resourceVersion is empty
	going           map[string]goingClaim
	deniedRetention bool // a write that retains or restores a PV was denied, so a PV may lack its retained PVC
	finalizers      finalizers
	leaving         bool
	objects         map[regions.ObjectRef]map[string]any
	record          regions.Record
	lease           lease
	term            regions.Term // the term in the Lease, regardless of its holder
	refusedUntil    time.Time
	silent          bool
	stranded        map[regions.ReplicaID][]func() // by replica: the actions that are deferred until the node is back
	cordoned        map[int]time.Time              // node → when it was cordoned
	failure         *failure                       // nil if no drill is running
	unanswered      int
	nameServer      simNameServer
	certificates    *regions.CertificatesState // nil if none were issued
	issuer          *certificates.CA           // cert-manager's CA, or nil
	issued          *regions.CertificatesState // the certificates that cert-manager has issued
	watchers        []chan struct{}
	history         map[int]picture // by resourceVersion
	address         int
	declaredIn      *regions.Topology // the topology that cachedSpec comes from
	found           regions.Cluster
	changed         int // counts possible changes in this cluster
	shown           regions.ClusterState
	shownAt         moment
	fallen          []regions.ReplicaID
	countedAt       moment
}

// picture records which replicas of a cluster were down at a resourceVersion.
type picture struct {
	at   time.Time
	down []regions.ReplicaID
	// failing is the subset of down that does not recover by itself.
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

// touch counts a change that may affect the quorum, and notifies the watchers.
func (c *cluster) touch() int {
	c.moves++
	return c.tell()
}

// gain is recordChange for a replica that starts serving, which cannot cost the quorum.
func (c *cluster) gain() int {
	had := c.quorum && c.quorumAt == moment{c.changes, c.moves}
	c.moves++
	if had {
		c.quorumAt.part = c.moves
	}
	return c.tell()
}

// tell is recordChange for changes that do not affect which replicas serve, or where.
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

// failing returns the replicas that do not recover by themselves: they cannot start, or they wait for a quorum.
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

// hasQuorum reports whether enough replicas serve, judging by the state of their pods.
func (f *Fleet) hasQuorum() bool {
	if now := (moment{f.changes, f.moves}); f.quorumAt != now {
		f.quorum, f.quorumAt = regions.MembersNow(f.topology, f.states(), regions.UnaskedStay).Exposure().Available(), now
	}
	return f.quorum
}

// states includes clusters that the topology no longer lists.
func (f *Fleet) states() []regions.ClusterState {
	names := f.inhabited()
	out := make([]regions.ClusterState, len(names))
	for i, name := range names {
		out[i] = f.clusters[name].state()
	}
	return out
}

// mostRun reports whether a majority of all replicas is running. Until then, none can serve.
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

// serving is isMajorityRunning for callers that do not hold the mutex.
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

// state returns the cluster as its API server shows it. Most of the result is cached between changes.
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
		state.Certificates = &regions.CertificatesState{OfOthers: true} // user-provided; their content is not simulated
	}
	state.SetAsideLeft()
	c.findRetained(&state)
	return state
}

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

// declared returns the cluster's entry in the topology, or the last one if the cluster was removed.
func (c *cluster) declared() regions.Cluster {
	if c.declaredIn != c.topology {
		if found, named := c.topology.ClusterByName(c.name); named {
			c.found = found
		}
		c.declaredIn = c.topology
	}
	return c.found
}

// unreachable returns an error whose text differs on every call.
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
