package session

import (
	"context"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/nameservers"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/planner"
)

// Zone returns what DNS servers and their clients need to know about the deployment.
func (w *Clusters) Zone() nameservers.Zone {
	return nameservers.Zone{
		Topology: w.Topology, File: w.File, Ports: nameservers.PortsOf(w.Profile), Services: w.Services,
		Clusters: w.ByName, Exec: PodsPort{w}.Exec, Now: w.Now, Log: w.Log, Narration: w.Narration,
	}
}

// Authority returns a client for the topology's DNS servers, a description of them, and a close function. If the topology has none, it
// starts one in this process, which the planner allows only in a sandbox.
func (w *Clusters) Authority(ctx context.Context, observed []planner.Observation) (nameservers.Client, string, func() error, error) {
	if standing, where, ok := w.Zone().Standing(planner.Answering(observed)); ok {
		return standing, where, func() error { w.CloseTunnels(); return nil }, nil
	}
	return w.Zone().Own(ctx, planner.Slots(w.Input(observed)), planner.Answering(observed))
}

// Targets returns the primary DNS servers to which the topology publishes records.
func (w *Clusters) Targets(env func(string) string, attempts int) ([]sync.Target, error) {
	targets, err := w.Zone().Targets(env, attempts)
	if err != nil {
		return nil, failure.Advise(failure.Invalid(err), "make sure that each keyFile or keyEnv listed above points to a valid TSIG "+
			"key. To check the topology without the keys, run `quorate validate`")
	}
	return targets, nil
}

// WantedNow returns a snapshot of the desired records of the reachable clusters. The other clusters count as unread.
func (w *Clusters) WantedNow(ctx context.Context, observed []planner.Observation) (dns.Wanted, error) {
	now, end, err := w.Follow(ctx, observed)
	if err != nil {
		return dns.Wanted{}, err
	}
	wanted := now()
	return wanted, end()
}

// Follow watches the reachable clusters until stop is called. current returns their desired records.
func (w *Clusters) Follow(ctx context.Context, observed []planner.Observation) (now func() dns.Wanted, end func() error, err error) {
	if err := w.WrongClusters(observed); err != nil {
		return nil, nil, err
	}
	if len(planner.Answering(observed)) == 0 {
		return nil, nil, Silence(observed)
	}
	if err := nameservers.SeedsKnown(observed, Silence(observed)); err != nil {
		return nil, nil, err
	}
	return w.Zone().Follow(ctx, planner.Slots(w.Input(observed)), planner.Answering(observed))
}
