package simulator

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

// loadBalancerOptions is the behaviour of the simulated load balancer controllers, and of the network between the clusters.
type loadBalancerOptions struct {
	provisionTime time.Duration // upper bound, until a Service has an address or is gone
	// registerTime is how long a load balancer accepts connections without a backend after its pod has started or was selected.
	registerTime   time.Duration
	hostnames      bool // the status has a host name instead of an IP address
	noHairpin      bool // a pod cannot reach a load balancer of its own cluster
	podsUnroutable bool // pod IPs work only within their cluster
	ignoredByDNS   bool // the DNS servers still run a topology without load balancers
	// These select the Services that get no address, get a public one, or drop all connections. Each may be nil.
	stalls, isPublic, drops func(regions.ReplicaID, *corev1.Service) bool
}

// replacementDelay bounds how long the status keeps the previous address after the controller has been told to replace a load balancer.
const replacementDelay = 20 * time.Second

// fakeLoadBalancer is the Service of one replica, and the load balancer behind it.
type fakeLoadBalancer struct {
	*fakeCluster
	id         regions.ReplicaID
	service    *corev1.Service
	ip         string // empty until it is provisioned
	selectedAt time.Time
}

// loadBalancerEvent is the state of a Service from a point in time. state is nil once the Service is gone.
type loadBalancerEvent struct {
	at    time.Time
	state *regions.LoadBalancerState
}

func (l *fakeLoadBalancer) matches(selects func(regions.ReplicaID, *corev1.Service) bool) bool {
	return selects != nil && selects(l.id, l.service)
}

// currentLoadBalancer returns nil if the replica has no Service.
func (c *fakeCluster) currentLoadBalancer(id regions.ReplicaID) *regions.LoadBalancerState {
	return c.loadBalancerAt(id, c.sim.now())
}

func (c *fakeCluster) loadBalancerAt(id regions.ReplicaID, at time.Time) *regions.LoadBalancerState {
	for _, event := range slices.Backward(c.loadBalancerHistory[id]) {
		if !event.at.After(at) {
			return event.state
		}
	}
	return nil
}

func (c *fakeCluster) loadBalancerStates() (out []regions.LoadBalancerState) {
	for _, id := range slices.SortedFunc(maps.Keys(c.loadBalancers), regions.ReplicaID.Compare) {
		out = append(out, *c.currentLoadBalancer(id))
	}
	return out
}

// publishState makes a change to the Service visible.
func (l *fakeLoadBalancer) publishState() {
	l.service.ResourceVersion = strconv.Itoa(l.version + 1)
	state, _ := loadbalancer.StateOf(l.name, l.sim.topology.Metadata.Name, l.service)
	if len(state.Hostnames) > 0 {
		state.IPs = []string{l.ip}
	}
	l.loadBalancerHistory[l.id] = append(l.loadBalancerHistory[l.id], loadBalancerEvent{l.sim.now(), &state})
	l.recordChange()
}

// assignAddress gives the Service an address that no other load balancer has had.
func (l *fakeLoadBalancer) assignAddress() {
	options := l.sim.opts.loadBalancers
	if l.loadBalancers[l.id] != l || l.service.DeletionTimestamp != nil || l.matches(options.stalls) {
		return
	}
	l.sim.loadBalancerCount++
	l.ip = fmt.Sprintf("172.16.%d.%d", l.sim.loadBalancerCount/250, l.sim.loadBalancerCount%250+1)
	if l.matches(options.isPublic) {
		l.ip = fmt.Sprintf("203.0.113.%d", l.sim.loadBalancerCount%250+1)
	}
	ingress := corev1.LoadBalancerIngress{IP: l.ip}
	if options.hostnames {
		ingress = corev1.LoadBalancerIngress{Hostname: fmt.Sprintf("lb-%d.example.com", l.sim.loadBalancerCount)}
	}
	l.service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{ingress}
	l.sim.logf("the load balancer of %s has the address %s", l.id, l.ip)
	l.publishState()
	l.checkAddressAccepted()
}

// terminate deletes the Service. Its finalizer keeps it until the controller has released the load balancer.
func (l *fakeLoadBalancer) terminate() {
	l.sim.logf("the load balancer of %s is deleted", l.id)
	l.service.DeletionTimestamp = new(metav1.NewTime(l.sim.now()))
	l.publishState()
	l.runAfter(l.sim.randomDelay(l.sim.opts.loadBalancers.provisionTime), l.remove)
}

func (l *fakeLoadBalancer) remove() {
	if l.loadBalancers[l.id] == l {
		delete(l.loadBalancers, l.id)
		l.loadBalancerHistory[l.id] = append(l.loadBalancerHistory[l.id], loadBalancerEvent{at: l.sim.now()})
		l.recordChange()
	}
}

func (c *fakeCluster) removeAllLoadBalancers() {
	for _, lb := range c.loadBalancerStates() {
		c.loadBalancers[lb.Replica].remove()
	}
}

// forwardsFrom reports whether a new connection from a cluster reaches the replica's process.
func (l *fakeLoadBalancer) forwardsFrom(cluster string) bool {
	options, p := l.sim.opts.loadBalancers, l.pods[l.id.Pod()]
	return loadbalancer.IsServing(l.currentLoadBalancer(l.id)) && p != nil && !l.matches(options.drops) &&
		l.sim.since(latestTime(p.runningSince, l.selectedAt)) >= options.registerTime && (cluster != l.name || !options.noHairpin)
}

// dnsAnswer returns what a DNS server answered for a replica some time ago.
func (n *fakeNetwork) dnsAnswer(id regions.ReplicaID, viewer string, ago time.Duration) []string {
	name := dns.ReplicaName(n.sim.topology, id)
	if n.sim.clusters[id.Cluster] == nil || n.sim.database.staleDNS.lacksName(name) {
		return nil
	}
	var podIPs []string
	if ip := n.sim.database.dnsRecords[name]; ip != "" {
		podIPs = n.sim.opts.ipFamilies.publishedIPs(ip)
	}
	if n.sim.opts.loadBalancers.ignoredByDNS {
		return podIPs
	}
	lb := n.sim.clusters[id.Cluster].loadBalancerAt(id, n.sim.now().Add(-ago-n.sim.opts.dnsLag))
	return loadbalancer.Addresses(n.sim.topology, id, podIPs, lb, viewer)
}

// canOpenConnection reports whether the network carries a new connection from a pod in a cluster to a replica's DNS name. The pod's
// resolver keeps an answer for the whole TTL.
func (n *fakeNetwork) canOpenConnection(from string, to regions.ReplicaID) bool {
	byPodIP := from == to.Cluster || !n.sim.opts.loadBalancers.podsUnroutable
	if !n.sim.topology.MayHaveLoadBalancers() {
		return byPodIP
	}
	viewer := ""
	if n.sim.topology.InClusterDNSServer() != nil {
		viewer = from
	}
	answer := n.dnsAnswer(to, viewer, time.Duration(dns.TTL(n.sim.topology))*time.Second)
	if l := n.sim.clusters[to.Cluster].loadBalancers[to]; l != nil && slices.Contains(answer, l.ip) {
		return l.forwardsFrom(from)
	}
	return byPodIP && slices.Contains(answer, n.sim.database.dnsRecords[dns.ReplicaName(n.sim.topology, to)])
}

// isCutOff reports whether other clusters have no path to a replica at all, which the database notices. It does not notice a target that
// is not registered yet, because the replica's outgoing connections work.
func (n *fakeNetwork) isCutOff(id regions.ReplicaID) bool {
	return n.sim.opts.loadBalancers.podsUnroutable && !loadbalancer.IsServing(n.sim.clusters[id.Cluster].currentLoadBalancer(id))
}

// resolvesOnlyToLoadBalancer reports whether no DNS server returns the replica's pod IP.
func (n *fakeNetwork) resolvesOnlyToLoadBalancer(id regions.ReplicaID) bool {
	lb := n.sim.clusters[id.Cluster].currentLoadBalancer(id)
	return n.sim.topology.InClusterDNSServer() == nil && loadbalancer.IsTarget(n.sim.topology, id, lb, "")
}

func (n *fakeNetwork) replicaNamed(name string) regions.ReplicaID {
	return parseMemberName(strings.TrimSuffix(name, "."+n.sim.topology.Spec.DNS.Zone+"."))
}

// LookupByViewer queries the simulated DNS server of each reachable cluster, or the shared one.
func (r *simulatedRun) LookupByViewer(ctx context.Context, name string) (map[string][]string, error) {
	if err := r.sim.sleepUnlocked(ctx, time.Millisecond); err != nil {
		return nil, err
	}
	r.sim.mu.Lock()
	defer r.sim.mu.Unlock()
	id := r.sim.network.replicaNamed(name)
	if r.sim.topology.InClusterDNSServer() == nil {
		return map[string][]string{"": r.sim.network.dnsAnswer(id, "", 0)}, nil
	}
	out := map[string][]string{}
	for _, cluster := range r.sim.clusterNames() {
		if !r.sim.clusters[cluster].apiUnreachable {
			out[cluster] = r.sim.network.dnsAnswer(id, cluster, 0)
		}
	}
	return out, nil
}

type loadBalancersPort struct{ *simulatedRun }

// WriteService creates or updates a Service. A change of annotations replaces its load balancer.
func (p loadBalancersPort) WriteService(ctx context.Context, cluster string, object map[string]any, seen *regions.LoadBalancerState) error {
	c, want := p.sim.clusters[cluster], &corev1.Service{}
	if err := runtime.DefaultUnstructuredConverter.FromUnstructured(object, want); err != nil {
		return fmt.Errorf("invalid Service: %w", err)
	}
	return p.sendWrite(ctx, c, "write-service", func() error {
		p.checkLockAndIntent(cluster, "write Service "+want.Name)
		after, _ := loadbalancer.StateOf(cluster, p.sim.topology.Metadata.Name, want)
		before := c.currentLoadBalancer(after.Replica)
		if (before == nil) != (seen == nil) || seen != nil && seen.ResourceVersion != before.ResourceVersion {
			return fmt.Errorf("%w: Service %s", rollout.ErrConflict, want.Name)
		}
		p.sim.logf("  [%s] Service of %s: selects %t, published %t", p.id, after.Replica, after.SelectsPod, after.Published)
		if before == nil {
			return c.createLoadBalancer(after.Replica, want)
		}
		l := c.loadBalancers[after.Replica]
		p.checkServiceChange(*before, after)
		if l.service = loadbalancer.Merge(l.service, want); after.SelectsPod && !before.SelectsPod {
			l.selectedAt = p.sim.now()
		}
		if !maps.Equal(before.Settings.Annotations, after.Settings.Annotations) {
			c.runAfter(c.sim.randomDelay(replacementDelay), l.assignAddress)
		}
		l.publishState()
		return nil
	})
}

func (c *fakeCluster) createLoadBalancer(id regions.ReplicaID, service *corev1.Service) error {
	if err := c.admitRequest("create", "services", service.Name); err != nil {
		return err
	}
	if c.stateConfigMap.LoadBalancers == nil {
		c.sim.reportViolation("the load balancer of %s was created before the state ConfigMap recorded that there are some", id)
	}
	service.UID = types.UID(fmt.Sprint(c.name, "-", service.Name, "-", c.version))
	l := &fakeLoadBalancer{fakeCluster: c, id: id, service: service}
	c.loadBalancers[id] = l
	l.publishState()
	l.checkAddressAccepted()
	c.runAfter(c.sim.randomDelay(c.sim.opts.loadBalancers.provisionTime), l.assignAddress)
	return nil
}

// DeleteService deletes a Service with a resourceVersion precondition.
func (p loadBalancersPort) DeleteService(ctx context.Context, cluster string, seen regions.LoadBalancerState) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "delete-service", func() error {
		p.checkLockAndIntent(cluster, "delete Service "+seen.Name)
		live := c.currentLoadBalancer(seen.Replica)
		switch {
		case live == nil:
			return nil
		case live.ResourceVersion != seen.ResourceVersion:
			return fmt.Errorf("%w: Service %s", rollout.ErrConflict, seen.Name)
		}
		q := c.pods[seen.Replica.Pod()]
		if p.sim.database.initialised && q != nil && q.isUp() && live.Published && loadbalancer.IsServing(live) {
			p.sim.reportViolation("the load balancer of %s was deleted while the replica was serving through it", seen.Replica)
		}
		c.loadBalancers[seen.Replica].terminate()
		return nil
	})
}

// CheckHairpin simulates a probe pod behind a Service.
func (p loadBalancersPort) CheckHairpin(ctx context.Context, cluster string, lb regions.LoadBalancerState, _ []int) error {
	c, wait := p.sim.clusters[cluster], time.Duration(0)
	err := p.sendWrite(ctx, c, "hairpin", func() error {
		p.checkLockAndIntent(cluster, "start a probe pod")
		if wait = p.sim.opts.loadBalancers.registerTime; p.sim.opts.loadBalancers.noHairpin || lb.SelectsPod {
			return errors.New("the probe pod did not reach itself")
		}
		c.hairpinChecks++
		return nil
	})
	if err != nil {
		return err
	}
	return p.sim.sleepUnlocked(ctx, wait)
}
