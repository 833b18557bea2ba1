package dnsservers

import (
	"context"
	"errors"
	"slices"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/regions"
)

// RecordSource derives the desired DNS records from the watches of a DNS server, which does not need to listen.
type RecordSource struct {
	Zone   DeploymentDNS
	Server *serve.Server
	// SeedsKnown returns an error until the targets of the seed DNS names are known, and a channel that is closed when they are.
	SeedsKnown func() (<-chan struct{}, error)
	// RemovedClusters are not watched, but their DNS records are deleted anyway.
	RemovedClusters []string
	// Retired lists the replicas that a reviewed plan removes; see [dns.DesiredZone].
	Retired []regions.ReplicaID
}

var _ sync.Source = (*RecordSource)(nil)

// DesiredRecords returns the desired records. A cluster that is unreachable or whose watch is failing counts as unread.
func (f *RecordSource) DesiredRecords(unreachable []string) (dns.DesiredZone, <-chan struct{}, error) {
	if known, err := f.SeedsKnown(); err != nil {
		return dns.DesiredZone{}, known, err
	}
	view, changed := f.Server.View()
	unread := slices.Clone(view.Unread)
	for _, s := range f.Server.Status() {
		if s.Err != nil {
			unread = append(unread, s.Cluster)
		}
	}
	unread = slices.Compact(slices.Sorted(slices.Values(unread)))
	unread = slices.DeleteFunc(unread, func(cluster string) bool { return slices.Contains(f.RemovedClusters, cluster) })
	if len(unread) == len(f.Zone.clusterNames())-len(f.RemovedClusters) {
		return dns.DesiredZone{}, changed, errors.New("no cluster has been read yet")
	}
	unread = slices.Compact(slices.Sorted(slices.Values(append(unread, unreachable...)))) // if all are unreachable, nothing changes
	wanted := dns.NewDesiredZone(view.Topology, view.Slots, view.Endpoints, unread, f.Zone.Ports...)
	wanted.Retired = f.Retired
	return wanted, changed, nil
}

// apiServerTimeout is how long an API server may take to respond before its cluster counts as unreachable.
const apiServerTimeout = 3 * time.Second

// UnreachableClusters checks each watched cluster, and returns those that are unreachable or whose watch is stale.
func (f *RecordSource) UnreachableClusters(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, apiServerTimeout)
	defer cancel()
	return f.Server.FindStaleClusters(ctx)
}

// WatchDesiredRecords watches the clusters until stop is called. desired returns the current desired records of a viewer: the cluster of an
// in-cluster DNS server, or "" for shared servers.
func (z DeploymentDNS) WatchDesiredRecords(
	ctx context.Context, seeds []regions.ReplicaID, clusters []string,
) (desired func(viewer string) dns.DesiredZone, stop func() error, err error) {
	server, err := z.NewServer(ctx, seeds, clusters)
	if err != nil {
		return nil, nil, err
	}
	if stop, err = z.StartAndSync(ctx, server); err != nil {
		return nil, nil, err
	}
	desired = func(viewer string) dns.DesiredZone {
		view, _ := server.View()
		if viewer != "" {
			view.Endpoints = server.EndpointsSeenFrom(viewer)
		}
		return dns.NewDesiredZone(view.Topology, view.Slots, view.Endpoints, view.Unread, z.Ports...)
	}
	return desired, stop, nil
}
