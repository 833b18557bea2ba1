package nameservers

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

// Followed derives the desired DNS records from the watches of a DNS server, which does not need to listen.
type Followed struct {
	Zone   Zone
	Server *serve.Server
	// SlotsKnown returns an error until the targets of the seed DNS names are known, and a channel that is closed when they are.
	SlotsKnown func() (<-chan struct{}, error)
	// Out are not watched, but their DNS records are deleted anyway.
	Out []string
	// Retired lists the replicas that a reviewed plan removes; see [dns.Wanted].
	Retired []regions.ReplicaID
}

var _ sync.Source = (*Followed)(nil)

// Wanted returns the desired records. A cluster that is unreachable or whose watch is failing counts as unread.
func (f *Followed) Wanted(silent []string) (dns.Wanted, <-chan struct{}, error) {
	if known, err := f.SlotsKnown(); err != nil {
		return dns.Wanted{}, known, err
	}
	view, changed := f.Server.View()
	unread := slices.Clone(view.Unread)
	for _, s := range f.Server.Status() {
		if s.Err != nil {
			unread = append(unread, s.Cluster)
		}
	}
	unread = slices.Compact(slices.Sorted(slices.Values(unread)))
	unread = slices.DeleteFunc(unread, func(cluster string) bool { return slices.Contains(f.Out, cluster) })
	if len(unread) == len(f.Zone.names())-len(f.Out) {
		return dns.Wanted{}, changed, errors.New("no cluster has been read yet")
	}
	unread = slices.Compact(slices.Sorted(slices.Values(append(unread, silent...)))) // if all are unreachable, nothing changes
	wanted := dns.WantedOf(view.Topology, view.Slots, view.Endpoints, unread, f.Zone.Ports...)
	wanted.Retired = f.Retired
	return wanted, changed, nil
}

// silentTimeout is how long an API server may take to respond before its cluster counts as unreachable.
const silentTimeout = 3 * time.Second

// Silent checks each watched cluster, and returns those that are unreachable or whose watch is stale.
func (f *Followed) Silent(ctx context.Context) []string {
	ctx, cancel := context.WithTimeout(ctx, silentTimeout)
	defer cancel()
	return f.Server.Behind(ctx)
}

// Follow watches the clusters until stop is called. desired returns the current desired records.
func (z Zone) Follow(
	ctx context.Context, slots []regions.ReplicaID, clusters []string,
) (now func() dns.Wanted, end func() error, err error) {
	server, err := z.Server(ctx, slots, clusters)
	if err != nil {
		return nil, nil, err
	}
	if end, err = z.Begin(ctx, server); err != nil {
		return nil, nil, err
	}
	now = func() dns.Wanted {
		view, _ := server.View()
		return dns.WantedOf(view.Topology, view.Slots, view.Endpoints, view.Unread, z.Ports...)
	}
	return now, end, nil
}
