package simulator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
	"quorate.dev/quorate/regions/drains"
)

// fakeCluster is one simulated Kubernetes cluster.
type fakeCluster struct {
	generatedSecret map[string]string
	namedSecrets    map[string]map[string]string // the connection Secrets, and those of the user
	proxies         fakeProxies
	sim             *Simulator
	fakeProvisioner
	driver                *fakeCSIDriver
	admission             resizeAdmission
	name, region          string
	uid                   string
	version               int // resourceVersion; one counter per cluster
	namespaceExists       bool
	statefulSets          map[string]*fakeStatefulSet
	terminatingSets       map[string]map[string]any           // deleted StatefulSets that the API server still has
	gcStopped             bool                                // the garbage collector is not running
	timesCreated          map[string]int                      // by StatefulSet name
	pvcTemplates          map[string][]regions.VolumeTemplate // of the latest StatefulSet with each name
	orphanedRevisions     map[string][]regions.Revision       // by the name of the deleted StatefulSet
	pods                  map[string]*fakePod                 // by name
	pvcs                  map[string]*fakePVC                 // the replicas' PVCs, by name
	retainedPVCs          map[string]*fakePVC                 // by name
	pvs                   map[string]*fakePV
	workspaces            map[string]*fakeWorkspace // by the name of the staging PVC
	pvcsCreated           int
	pvAccessDenied        bool               // runs may not change PVs
	memberList            regions.MemberList // does not exist if its resourceVersion is empty
	terminatingPVCs       map[string]terminatingPVC
	deniedRetention       bool // a write that retains or restores a PV was denied, so a PV may lack its retained PVC
	finalizers            objectFinalizers
	namespaceTerminating  bool
	objects               map[regions.ObjectRef]map[string]any
	stateConfigMap        regions.StateConfigMap
	lease                 fakeLease
	term                  regions.Term // the term in the Lease, regardless of its holder
	evictionsBlockedUntil time.Time
	webhook               fakeWebhook
	scheduleTokens        map[string][]regions.Credential // by task
	apiUnreachable        bool
	lostNodes             map[regions.ReplicaID][]func() // by replica: the actions that are deferred until the node is back
	outOfService          map[int]bool                   // the nodes that have that taint
	cordoned              map[int]time.Time              // node → when it was cordoned
	drillFault            *injectedFault                 // nil if no drill is running
	failedRequests        int
	dnsServer             fakeDNSServer
	loadBalancers         map[regions.ReplicaID]*fakeLoadBalancer
	loadBalancerHistory   map[regions.ReplicaID][]loadBalancerEvent
	hairpinChecks         int
	certificates          *regions.CertificatesState // nil if none were issued
	issuer                *certificates.CA           // cert-manager's CA, or nil
	issued                *regions.CertificatesState // the certificates that cert-manager has issued
	watchers              []chan struct{}
	snapshots             map[int]healthSnapshot // by resourceVersion
	podsCreated           int
	specTopology          *regions.Topology // the topology that cachedSpec comes from
	cachedSpec            regions.Cluster
	localChanges          int // counts possible changes in this cluster
	cachedState           regions.ClusterState
	cachedStateAt         cacheVersion
	cachedDown            []regions.ReplicaID
	cachedDownAt          cacheVersion
}

// healthSnapshot records which replicas of a cluster were down at a resourceVersion.
type healthSnapshot struct {
	at   time.Time
	down []regions.ReplicaID
	// failing is the subset of down that does not recover by itself.
	failing map[regions.ReplicaID]bool
}

type fakeLease struct {
	holder  string
	renewed time.Time
	ttl     time.Duration
}

func (l fakeLease) isHeldBy(holder string, now time.Time) bool {
	h := drains.ParseHolder(l.holder)
	return cmp.Or(h.Drain, h.Run) == holder && now.Before(l.renewed.Add(l.ttl))
}

// recordChange advances the resourceVersion, and notifies the watchers.
func (c *fakeCluster) recordChange() int {
	c.version++
	c.invalidateCache()
	c.sim.trackHealth()
	c.snapshots[c.version] = healthSnapshot{at: c.sim.now(), down: c.cachedDown, failing: c.failingReplicas()}
	for _, w := range c.watchers {
		select {
		case w <- struct{}{}:
		default:
		}
	}
	return c.version
}

// downReplicas omits the read replicas.
func (c *fakeCluster) downReplicas() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, s := range c.sortedStatefulSets() {
		for i := range s.spec.replicas {
			if p := c.pods[s.podName(i)]; (p == nil || !p.isUp()) && !c.sim.topology.IsReadPool(s.setName) {
				out = append(out, s.replicaID(i))
			}
		}
	}
	return out
}

// failingReplicas returns the replicas that do not recover by themselves: they cannot start, or they wait for a quorum. With
// OrderedReady, the missing pods above such a replica are not created either.
func (c *fakeCluster) failingReplicas() map[regions.ReplicaID]bool {
	out := map[regions.ReplicaID]bool{}
	for _, p := range c.pods {
		if p.terminating {
			continue
		}
		if p.waiting != "" || p.phase == "Running" && !p.ready && !c.sim.hasQuorum() {
			out[p.id] = true
			for ordinal := p.id.Ordinal + 1; c.sim.opts.ordered && ordinal < p.spec.replicas; ordinal++ {
				if c.pods[p.podName(ordinal)] == nil {
					out[p.replicaID(ordinal)] = true
				}
			}
		}
	}
	return out
}

// clusterStates includes clusters that the topology no longer lists.
func (f *Simulator) clusterStates() []regions.ClusterState {
	names := f.clusterNamesWithRemoved()
	out := make([]regions.ClusterState, len(names))
	for i, name := range names {
		out[i] = f.clusters[name].observedState()
	}
	return out
}

// isMajorityRunning reports whether a majority of the voting replicas is running. Until then, none can serve.
func (f *Simulator) isMajorityRunning() bool {
	now := cacheVersion{f.globalChanges, f.clusterChanges}
	if f.runningAt != now {
		f.runningCount, f.runningAt = f.countRunning(), now
	}
	return f.runningCount > f.fakeDB.voterCount()/2
}

func (f *Simulator) countRunning() int {
	running := 0
	for _, c := range f.clusters {
		for _, p := range c.pods {
			if (p.isProcessRunning() && !p.sickness.serverDown || p.votesInSidecar()) && !p.terminating &&
				f.topology.IsVotingPool(p.id.Pool) {
				running++
			}
		}
	}
	return running
}

// lockAndCheckMajorityRunning reports whether the database serves, for callers that do not hold the mutex.
func (f *Simulator) lockAndCheckMajorityRunning() (serves bool) {
	f.readLocked(func() { serves = f.isMajorityRunning() && f.hasQuorum() })
	return serves
}

func (c *fakeCluster) sortedPods() []*fakePod {
	return lists.Map(slices.Sorted(maps.Keys(c.pods)), func(name string) *fakePod { return c.pods[name] })
}

func (c *fakeCluster) sortedStatefulSets() []*fakeStatefulSet {
	return lists.Map(slices.Sorted(maps.Keys(c.statefulSets)), func(name string) *fakeStatefulSet { return c.statefulSets[name] })
}

// observedState returns the cluster as its API server shows it. Most of the result is cached between changes.
func (c *fakeCluster) observedState() regions.ClusterState {
	if now := c.stateVersion(); c.cachedStateAt != now {
		c.cachedState, c.cachedStateAt = c.buildState(), now
	}
	state := c.cachedState
	if c.sim.topology.HasDynamicMembership() {
		state.MemberList = new(c.memberList)
	}
	state.Stored, state.DNSServer, state.Certificates = c.stateConfigMap, c.dnsServerState(), c.withIssuedCertificates(c.certificates)
	state.Proxies, state.Webhook, state.Schedules = c.proxiesState(), c.webhookState(), c.schedulesState()
	if state.Certificates == nil && c.sim.topology.IssuesCertificates() && c.sim.hasIssuedCertificates() {
		state.Certificates = &regions.CertificatesState{IsMissing: true}
	}
	if state.Certificates == nil && c.sim.topology.Secure() && c.isSecretMounted(regions.CertificatesName(c.sim.topology.Metadata.Name)) {
		state.Certificates = &regions.CertificatesState{OfOthers: true} // user-provided; their content is not simulated
	}
	if !c.sim.topology.MayHaveLoadBalancers() && c.stateConfigMap.LoadBalancers == nil {
		state.LoadBalancers = nil // not read
	}
	state.MarkRetainedInPlace()
	if c.findRetainedPVs(&state); c.sim.queries.editState != nil {
		c.sim.queries.editState(&state)
	}
	return state
}

func (c *fakeCluster) isSecretMounted(secret string) bool {
	for _, p := range c.pods {
		if p.mountsSecret(secret) {
			return true
		}
	}
	return false
}

func (c *fakeCluster) buildState() regions.ClusterState {
	v := strconv.Itoa(c.version)
	state := regions.ClusterState{
		Cluster: c.name, Region: c.region, ServerVersion: "v1.37.2", UID: c.uid, Sandbox: true, Nodes: c.nodeStates(),
		Namespace: c.clusterSpec().Namespace, NamespaceExists: c.namespaceExists, NamespaceTerminating: c.namespaceTerminating,
		Pools: c.sim.topology.PoolNames(), ReadPool: c.sim.topology.ReadPool(),
		Seen: map[string]string{"pods": v, "statefulsets": v}, Terminating: slices.Sorted(maps.Keys(c.terminatingSets)),
	}
	if state.ReadPool != "" && !slices.Contains(state.Pools, state.ReadPool) {
		state.Pools = append(state.Pools, state.ReadPool)
	}
	for _, s := range c.sortedStatefulSets() {
		state.StatefulSets = append(state.StatefulSets, s.observedState())
	}
	for _, name := range slices.Sorted(maps.Keys(c.orphanedRevisions)) {
		state.OrphanedRevisions = append(state.OrphanedRevisions, c.orphanedRevisions[name]...)
	}
	state.PVCs, state.RetainedPVCs, state.LoadBalancers = c.pvcStates(), c.retainedPVCStates(), c.loadBalancerStates()
	state.Pods = slices.Grow(state.Pods, len(c.pods))
	for _, p := range c.pods {
		state.Pods = append(state.Pods, p.observedState())
	}
	slices.SortFunc(state.Pods, func(a, b regions.PodState) int {
		return cmp.Or(cmp.Compare(a.ID.Pool, b.ID.Pool), cmp.Compare(a.ID.Ordinal, b.ID.Ordinal))
	})
	if c.lease.holder != "" || c.term.Epoch > 0 {
		holder := drains.ParseHolder(c.lease.holder)
		state.Lease = &regions.LeaseState{Holder: holder.Run, Drain: holder.Drain, RenewTime: c.lease.renewed, Term: &c.term}
	}
	return state
}

// clusterSpec returns the cluster's entry in the topology, or the last one if the cluster was removed.
func (c *fakeCluster) clusterSpec() regions.Cluster {
	if c.specTopology != c.sim.topology {
		if found, named := c.sim.topology.ClusterByName(c.name); named {
			c.cachedSpec = found
		}
		c.specTopology = c.sim.topology
	}
	return c.cachedSpec
}

// newUnreachableError returns an error whose text differs on every call.
func (c *fakeCluster) newUnreachableError() unreachableError {
	c.failedRequests++
	return unreachableError{c.name, c.failedRequests}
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
