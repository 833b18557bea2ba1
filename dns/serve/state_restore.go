package serve

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// loadAndImportState imports a saved state and returns the serial that the zone must exceed. The error describes what could not be
// imported.
func (s *Server) loadAndImportState(ctx context.Context, load func(context.Context) ([]byte, error)) (minSerial *uint32, err error) {
	data, err := load(ctx)
	if err != nil || len(data) == 0 {
		return nil, err
	}
	saved, err := decodeSavedState(data)
	if err == nil {
		err = s.checkStateOwner(saved)
	}
	if err != nil {
		return nil, err
	}
	reserved := saved.Serial + serialRestartMargin
	return &reserved, s.importState(saved)
}

// checkStateOwner returns an error if the state belongs to another deployment or DNS zone.
func (s *Server) checkStateOwner(saved savedState) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if name, zone := s.topology.Metadata.Name, dns.Canonical(s.topology.Spec.DNS.Zone); saved.Deployment != name || saved.Zone != zone {
		return foreignStateError{fmt.Errorf("the saved state belongs to deployment %q (DNS zone %s), but this server is for deployment %q "+
			"(DNS zone %s)", saved.Deployment, saved.Zone, name, zone)}
	}
	return nil
}

// importState imports whatever is newer than the server's own data. The error lists the clusters that were skipped.
func (s *Server) importState(saved savedState) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var problems *multierror.Error
	for _, c := range saved.Clusters {
		if err := s.importClusterState(c, saved.Saved); err != nil {
			problems = multierror.Append(problems, fmt.Errorf("ignoring the saved DNS records of cluster %s: %w", c.Name, err))
		}
	}
	s.importSeeds(saved.Seeds)
	if problems != nil {
		problems.ErrorFormat = dns.JoinErrorsOnOneLine
	}
	return problems.ErrorOrNil()
}

// importClusterState passes a cluster's saved pods and load balancers to its watcher, if its region, namespace and Services are unchanged.
// The caller holds mu.
func (s *Server) importClusterState(c savedCluster, savedAt time.Time) error {
	i := slices.IndexFunc(s.watchers, func(w *clusterWatcher) bool { return w.source.Cluster == c.Name })
	if _, declared := s.topology.ClusterByName(c.Name); i < 0 || !declared {
		return errors.New("the cluster is not in the topology, or this DNS server does not watch it")
	}
	w := s.watchers[i]
	balancers, _ := w.loadBalancerWatcher()
	needsPods := w.pods.shouldImport(c.Known)
	needsBalancers := balancers != nil && c.LoadBalancers != nil && balancers.shouldImport(c.LoadBalancers.Known)
	if !needsPods && !needsBalancers {
		return nil
	}
	if err := s.checkClusterUnchanged(w, c); err != nil {
		return err
	}
	if needsBalancers {
		if err := s.checkStateAge(savedAt, c.LoadBalancers.Known); err != nil {
			return err
		}
		if err := balancers.importLoadBalancers(c); err != nil {
			return err
		}
	}
	if !needsPods {
		return nil
	}
	return s.importPods(w, c, savedAt)
}

func (s *Server) checkClusterUnchanged(w *clusterWatcher, c savedCluster) error {
	if region := s.topology.RegionOf(c.Name); region != c.Region || w.source.Namespace != c.Namespace ||
		!maps.Equal(w.source.Services, c.Services) {
		return fmt.Errorf("the cluster's configuration has changed since the DNS records were saved. Saved: namespace %s, region %s, "+
			"Services %s. Current: namespace %s, region %s, Services %s", c.Namespace, c.Region, formatServices(c.Services),
			w.source.Namespace, region,
			formatServices(w.source.Services))
	}
	return nil
}

func (s *Server) importPods(w *clusterWatcher, c savedCluster, savedAt time.Time) error {
	if err := s.checkStateAge(savedAt, c.Known); err != nil {
		return err
	}
	pods, err := c.toEndpoints()
	if err != nil {
		return err
	}
	w.pods.importPods(pods, c.Known)
	if w.status().LoadBalancersUnknown {
		s.log.Warn("the saved state has no load balancers; the cluster's names return SERVFAIL until its Services are synced", "cluster",
			c.Name)
		return nil
	}
	s.log.Info("serving last known DNS records until the cluster is synced", "cluster", c.Name, "known", c.Known, "pods", countPods(pods))
	return nil
}

func (c savedCluster) toEndpoints() (pods []dns.Endpoint, err error) {
	for _, p := range c.Pods {
		if _, ok := c.Services[p.Pool]; !ok || p.Ordinal < 0 || slices.ContainsFunc(p.IPs, isInvalidIP) {
			return nil, fmt.Errorf("pod %s-%d (address %s) has an unknown StatefulSet, an invalid ordinal or an invalid IP address",
				p.Pool, p.Ordinal, strings.Join(p.IPs, ", "))
		}
		pods = append(pods, dns.Endpoint{
			Replica: regions.ReplicaID{Cluster: c.Name, Pool: p.Pool, Ordinal: p.Ordinal},
			PodUID:  p.UID, IPs: p.IPs, Terminating: p.Terminating, Sequence: p.Sequence,
		})
	}
	return pods, nil
}

// maxClockRollback is how far the clock may have moved back since the state was saved. A booting machine may treat local time as UTC
// until NTP has synced.
const maxClockRollback = 24 * time.Hour

// checkStateAge returns an error if saved records are too old or dated in the future. Age is measured from savedAt, not from the last
// contact, because a running server also serves an unreachable cluster's records indefinitely.
func (s *Server) checkStateAge(savedAt, lastContact time.Time) error {
	now := s.now()
	if age := now.Sub(savedAt); age > soaExpire*time.Second {
		return fmt.Errorf("the records were saved %.0f hours ago, and expire after %.0f hours", age.Hours(),
			(soaExpire * time.Second).Hours())
	}
	if last := laterTime(savedAt, lastContact); last.Sub(now) > maxClockRollback {
		return fmt.Errorf("the records' timestamp %s is in the future, so their age is unknown; check the system clock",
			last.Format(time.RFC3339))
	}
	return nil
}

func laterTime(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }

// importSeeds uses the saved seeds if the current ones are a guess. As in a run, a seed whose replica is no longer in the topology is
// reassigned. The caller holds mu.
func (s *Server) importSeeds(saved []savedSeed) {
	if !s.seedsGuessed || len(saved) == 0 {
		return
	}
	seeds := lists.Map(saved, func(seed savedSeed) regions.ReplicaID { return regions.ReplicaID(seed) })
	s.seeds, s.seedsGuessed = regions.AssignSeeds(s.topology, seeds), false
	s.requestRebuild()
}

func isInvalidIP(text string) bool {
	_, err := netip.ParseAddr(text)
	return err != nil
}

// formatServices lists the Service of each pool in the format of --service.
func formatServices(services map[string]string) string {
	pairs := lists.Map(slices.Sorted(maps.Keys(services)), func(pool string) string { return pool + "=" + services[pool] })
	return strings.Join(pairs, " ")
}
