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
	"quorate.dev/quorate/regions"
)

// restore imports a saved state and returns the serial that the zone must exceed. The error describes what could not be imported.
func (s *Server) restore(ctx context.Context, load func(context.Context) ([]byte, error)) (after *uint32, err error) {
	data, err := load(ctx)
	if err != nil || len(data) == 0 {
		return nil, err
	}
	known, err := unsealState(data)
	if err == nil {
		err = s.isOurs(known)
	}
	if err != nil {
		return nil, err
	}
	reached := known.Serial + serialReserve
	return &reached, s.learn(known)
}

// isOurs returns an error if the state belongs to another deployment or DNS zone.
func (s *Server) isOurs(known knownState) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if name, zone := s.topology.Metadata.Name, dns.Canonical(s.topology.Spec.DNS.Zone); known.Deployment != name || known.Zone != zone {
		return foreignState{fmt.Errorf("the saved state belongs to deployment %q (DNS zone %s), but this server is for deployment %q "+
			"(DNS zone %s)", known.Deployment, known.Zone, name, zone)}
	}
	return nil
}

// learn imports whatever is newer than the server's own data. The error lists the clusters that were skipped.
func (s *Server) learn(known knownState) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	var problems *multierror.Error
	for _, c := range known.Clusters {
		if err := s.learnCluster(c, known.Kept); err != nil {
			problems = multierror.Append(problems, fmt.Errorf("ignoring the saved DNS records of cluster %s: %w", c.Name, err))
		}
	}
	s.learnSeeds(known.Seeds)
	if problems != nil {
		problems.ErrorFormat = dns.OneLine
	}
	return problems.ErrorOrNil()
}

// learnCluster passes a cluster's saved pods to its watcher, if its region, namespace and Services are unchanged. The caller holds mu.
func (s *Server) learnCluster(c knownCluster, kept time.Time) error {
	i := slices.IndexFunc(s.watchers, func(w *watcher) bool { return w.source.Cluster == c.Name })
	if _, declared := s.topology.ClusterByName(c.Name); i < 0 || !declared {
		return errors.New("the cluster is not in the topology, or this DNS server does not watch it")
	}
	w := s.watchers[i]
	if !w.learns(c.Known) {
		return nil
	}
	if region := s.topology.RegionOf(c.Name); region != c.Region || w.source.Namespace != c.Namespace ||
		!maps.Equal(w.source.Services, c.Services) {
		return fmt.Errorf("the cluster's configuration has changed since the DNS records were saved. Saved: namespace %s, region %s, "+
			"Services %s. Current: namespace %s, region %s, Services %s", c.Namespace, c.Region, formatServices(c.Services),
			w.source.Namespace, region,
			formatServices(w.source.Services))
	}
	if err := s.checkAge(kept, c.Known); err != nil {
		return err
	}
	pods, err := c.endpoints()
	if err != nil {
		return err
	}
	w.learn(pods, c.Known)
	s.log.Info("serving last known DNS records until the cluster is synced", "cluster", c.Name, "known", c.Known, "pods", countPods(pods))
	return nil
}

func (c knownCluster) endpoints() (pods []dns.Endpoint, err error) {
	for _, p := range c.Pods {
		if _, ok := c.Services[p.Pool]; !ok || p.Ordinal < 0 || slices.ContainsFunc(p.IPs, isNoAddress) {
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

// clockStep is how far the clock may have moved back since the state was saved. A booting machine may treat local time as UTC until NTP
// has synced.
const clockStep = 24 * time.Hour

// checkAge returns an error if saved records are too old or dated in the future. Age is measured from savedAt, not from the last contact,
// because a running server also serves an unreachable cluster's records indefinitely.
func (s *Server) checkAge(kept, known time.Time) error {
	now := s.now()
	if age := now.Sub(kept); age > expire*time.Second {
		return fmt.Errorf("the records were saved %.0f hours ago, and expire after %.0f hours", age.Hours(),
			(expire * time.Second).Hours())
	}
	if last := latest(kept, known); last.Sub(now) > clockStep {
		return fmt.Errorf("the records' timestamp %s is in the future, so their age is unknown; check the system clock",
			last.Format(time.RFC3339))
	}
	return nil
}

func latest(a, b time.Time) time.Time { return slices.MaxFunc([]time.Time{a, b}, time.Time.Compare) }

// learnSeeds uses the saved seeds if the current ones are a guess. As in a run, a seed whose replica is no longer in the topology is
// reassigned. The caller holds mu.
func (s *Server) learnSeeds(known []knownSeed) {
	if !s.guessed || len(known) == 0 {
		return
	}
	var seeds []regions.ReplicaID
	for _, seed := range known {
		seeds = append(seeds, regions.ReplicaID(seed))
	}
	s.slots, s.guessed = regions.Slots(s.topology, seeds), false
	s.notify()
}

func isNoAddress(text string) bool {
	_, err := netip.ParseAddr(text)
	return err != nil
}

// formatServices lists the Service of each pool in the format of --service.
func formatServices(services map[string]string) string {
	var pairs []string
	for _, pool := range slices.Sorted(maps.Keys(services)) {
		pairs = append(pairs, pool+"="+services[pool])
	}
	return strings.Join(pairs, " ")
}
