package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// Config configures a Server.
type Config struct {
	Topology *regions.Topology
	Slots    []regions.ReplicaID // the replica of each seed name, in order
	// SeedsUnknown means that Slots is a guess, because the state ConfigMaps have not been read yet. Until SetSeeds is called, seed names
	// use the saved state or return SERVFAIL.
	SeedsUnknown bool
	Ports        []dns.Port // ports with SRV records
	// Sources are the clusters to watch. A cluster without a Source is treated as never synced.
	Sources []Source
	// LocalCluster is the cluster of an in-cluster server. Its replicas resolve to their pod IPs, even if they have load balancers. It is
	// empty for a server that all clusters share.
	LocalCluster string
	// Resolver resolves the host names of load balancers. It defaults to the system resolver.
	Resolver HostnameResolver
	// Addresses are this server's IP addresses, published as ns1.<zone>. They are optional.
	Addresses []netip.Addr
	// Transfers configures zone transfers, which are denied by default.
	Transfers Transfers
	Limits    Limits
	// State optionally persists the records across restarts.
	State State
	// Shared optionally shares the records with the zone's other servers, which may start without a State.
	Shared SharedState
	Now    func() time.Time
	Log    *slog.Logger // nil disables logging
}

// Server watches clusters and serves their DNS zone. Call New, then Listen, then Run.
type Server struct {
	log           *slog.Logger
	zone          *Zone
	watchers      []*clusterWatcher
	localCluster  string
	resolver      HostnameResolver
	dirty         chan struct{} // holds an item while a rebuild is pending
	nameServerIPs []netip.Addr
	now           func() time.Time

	keys               tsigKeyring
	limits             Limits
	limiter            *rateLimiter
	transfers          *transferHandler
	notifiers          []*secondaryNotifier
	state              State           // may be nil
	shared             SharedState     // may be nil
	lastSavedUnix      atomic.Int64    // 0 if never saved
	initialViewChanged <-chan struct{} // closed when the first view is replaced
	serving            chan struct{}   // closed when queries are being answered

	mu             sync.Mutex // guards the fields below, and serializes zone updates
	topology       *regions.Topology
	ports          []dns.Port
	seeds          []regions.ReplicaID
	seedsGuessed   bool
	listeners      []dnsListener
	boundAddresses []netip.Addr
	counters       []*queryCounters // one per listener
	running        bool
	view           View
	viewChanged    chan struct{} // closed when view is replaced
}

// New validates the configuration and restores the saved state. The server does not watch or listen yet.
func New(ctx context.Context, c Config) (*Server, error) {
	if err := c.validate(); err != nil {
		return nil, err
	}
	s := &Server{
		log: c.Log, now: c.Now, topology: c.Topology, ports: slices.Clone(c.Ports), seeds: slices.Clone(c.Slots),
		seedsGuessed:  c.SeedsUnknown,
		nameServerIPs: slices.Clone(c.Addresses),
		dirty:         make(chan struct{}, 1), serving: make(chan struct{}), limits: c.Limits.withDefaults(),
		localCluster: c.LocalCluster, resolver: c.Resolver,
	}
	if s.resolver == nil {
		s.resolver = net.DefaultResolver
	}
	if s.log == nil {
		s.log = slog.New(slog.DiscardHandler)
	}
	for _, source := range c.Sources {
		s.watchers = append(s.watchers, &clusterWatcher{
			source: source, pods: newEndpointSliceWatcher(source, c.Now, s.log, s.requestRebuild), balancersReplaced: make(chan struct{}),
		})
	}
	s.configureLoadBalancerWatches()
	minSerial := cmp.Or(s.restoreLocalState(ctx, c.State), s.restoreSharedState(ctx, c.Shared))
	contents := s.currentContents()
	s.zone = newZoneAfterSerial(contents, c.Now, minSerial)
	s.publishView(contents)
	s.initialViewChanged = s.viewChanged
	s.keys, _ = newTSIGKeyring(c.Transfers.Keys) // already validated
	s.limiter = newRateLimiter(s.limits)
	s.transfers = newTransferHandler(s.zone, c.Transfers, s.limits.Transfers)
	for _, target := range c.Transfers.NotifyTo {
		s.notifiers = append(s.notifiers, newSecondaryNotifier(s, target))
	}
	return s, nil
}

func (c Config) validate() error {
	var problems *multierror.Error
	if c.Now == nil {
		problems = multierror.Append(problems, errors.New("DNS server: a clock is required"))
	}
	problems = multierror.Append(problems, validateTopology(c.Topology, c.Slots), c.Transfers.validate())
	seen := map[string]bool{}
	for _, s := range c.Sources {
		if s.effectiveConnector() == nil || len(s.Services) == 0 || seen[s.Cluster] {
			problems = multierror.Append(problems, fmt.Errorf("DNS server: watched cluster %q needs a Kubernetes client, at least one "+
				"Service, and a unique name", s.Cluster))
		}
		seen[s.Cluster] = true
	}
	return problems.ErrorOrNil()
}

func validateTopology(t *regions.Topology, seeds []regions.ReplicaID) error {
	if t == nil || strings.Trim(t.Spec.DNS.Zone, ".") == "" {
		return errors.New("DNS server: the topology has no DNS zone: set spec.dns.zone")
	}
	if err := dns.CheckNames(dns.Names(t, seeds)); err != nil {
		return fmt.Errorf("DNS server: zone %s: %w", t.Spec.DNS.Zone, err)
	}
	return nil
}

// Zone returns the served zone, which can be queried without a socket.
func (s *Server) Zone() *Zone { return s.zone }

// SetTopology replaces the topology, for example after a scale-up. Subsequent queries see the new names. On error, nothing changes. If the
// topology introduces load balancers, a cluster's names return SERVFAIL until its Services have synced.
func (s *Server) SetTopology(t *regions.Topology) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := validateTopology(t, s.seeds); err != nil {
		return err
	}
	s.topology = t
	s.configureLoadBalancerWatches()
	s.updateZoneLocked()
	return nil
}

// SetSeeds sets the replica of each seed name, in order. Subsequent queries see the change.
func (s *Server) SetSeeds(seeds []regions.ReplicaID) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.seedsGuessed && slices.Equal(s.seeds, seeds) {
		return nil // the common case; rebuilding a large zone takes a second
	}
	if err := validateTopology(s.topology, seeds); err != nil {
		return err
	}
	s.seeds, s.seedsGuessed = slices.Clone(seeds), false
	s.updateZoneLocked()
	return nil
}

// requestRebuild does not block. Concurrent requests are coalesced.
func (s *Server) requestRebuild() {
	select {
	case s.dirty <- struct{}{}:
	default:
	}
}

// rebuildLoop rebuilds the zone after every change until ctx is done. There is no debounce; changes during a rebuild go into the next one.
func (s *Server) rebuildLoop(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.dirty:
			s.rebuildZone()
		}
	}
}

func (s *Server) rebuildZone() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.updateZoneLocked() {
		s.log.Debug("DNS zone updated", "serial", s.zone.Serial(), "records", len(s.zone.Records()))
	}
}

// updateZoneLocked updates the zone and the view, and reports whether the records changed. The caller holds mu.
func (s *Server) updateZoneLocked() bool {
	c := s.currentContents()
	changed := s.zone.Update(c)
	s.publishView(c)
	return changed
}

// currentContents collects the endpoints of all watchers. The caller holds mu, or is New.
func (s *Server) currentContents() Contents {
	c := Contents{Topology: s.topology, Slots: s.seeds, Ports: s.ports, Server: s.nameServerIPs}
	if s.seedsGuessed {
		c.Slots, c.UnknownSeeds = nil, len(s.seeds)
	}
	knownClusters := map[string]map[string]string{} // cluster → pool → Service
	for _, w := range s.watchers {
		synced := w.isSynced()
		pods, at := w.lastKnownEndpoints(s.topology, s.localCluster)
		if !at.IsZero() {
			knownClusters[w.source.Cluster] = w.source.Services
		}
		if !at.IsZero() && !synced {
			if c.Restored == nil {
				c.Restored = map[string]time.Time{}
			}
			c.Restored[w.source.Cluster] = at
		}
		c.Endpoints = append(c.Endpoints, pods...)
	}
	for _, r := range s.topology.Spec.Regions {
		for _, cluster := range r.Clusters {
			if services, known := knownClusters[cluster.Name]; known {
				c.markUnwatchedPools(cluster, services)
			} else {
				c.Unread = append(c.Unread, cluster.Name)
			}
		}
	}
	return c
}

// Synced reports whether the cluster has completed its initial sync.
func (s *Server) Synced(cluster string) bool {
	return slices.ContainsFunc(s.watchers, func(w *clusterWatcher) bool { return w.source.Cluster == cluster && w.isSynced() })
}

// Status returns the status of every source, sorted by cluster.
func (s *Server) Status() []SourceStatus {
	statuses := make([]SourceStatus, len(s.watchers))
	for i, w := range s.watchers {
		statuses[i] = w.status()
	}
	slices.SortFunc(statuses, func(a, b SourceStatus) int { return strings.Compare(a.Cluster, b.Cluster) })
	return statuses
}

// WaitSynced waits until every source has synced and its names are served. Run must be running. If ctx is done first, the error lists
// each unsynced cluster and the reason.
func (s *Server) WaitSynced(ctx context.Context) error {
	for _, w := range s.watchers {
		if !w.isSynced() {
			s.log.Info("waiting for the initial sync of EndpointSlices", "cluster", w.source.Cluster, "namespace", w.source.Namespace)
		}
		if w.waitUntilSynced(ctx, false); !w.isSynced() && ctx.Err() != nil {
			return s.notSyncedError(context.Cause(ctx))
		}
	}
	s.rebuildZone() // rebuildLoop may not have run yet
	return nil
}

func (s *Server) notSyncedError(cause error) error {
	var problems *multierror.Error
	for _, w := range s.watchers {
		if w.isSynced() {
			continue
		}
		err := w.status().Err
		if err == nil && w.pods.isSynced() {
			err = fmt.Errorf("cluster %s: the load balancer Services in namespace %s are not synced yet", w.source.Cluster,
				w.source.Namespace)
		}
		if err == nil {
			err = fmt.Errorf("cluster %s: EndpointSlices of %s in namespace %s are not synced yet", w.source.Cluster,
				strings.Join(w.pods.serviceNames(), ", "), w.source.Namespace)
		}
		problems = multierror.Append(problems, err)
	}
	return fmt.Errorf("the DNS records of zone %s did not finish their initial sync (%w): %w",
		strings.TrimSuffix(s.zone.current.Load().origin, "."), cause, problems.ErrorOrNil())
}
