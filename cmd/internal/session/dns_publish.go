package session

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/dnsservers"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
)

// startDNSPublishing publishes records to the topology's primary DNS servers until stop is called, because the run's DNS checks query
// them or their secondaries. text names the servers, and is empty if there are none. The records of removed clusters that the plan does
// not touch are deleted immediately.
func (s *Session) startDNSPublishing(
	ctx context.Context, w *Clusters, observed []planner.Observation, plan *planner.Plan,
) (text string, stop func() error, err error) {
	targets, err := w.DNSUpdateTargets(s.Env, dnsservers.WriterMaxAttempts)
	if err != nil || len(targets) == 0 {
		return "", func() error { return nil }, err
	}
	source, err := w.newRunDNSSource(ctx, observed, plan)
	if err != nil {
		return "", nil, err
	}
	writer, err := source.NewZoneWriter(targets, nil, dns.Options{})
	if err != nil {
		return "", nil, err
	}
	running, cancel := context.WithCancel(ctx)
	results := make(chan error, 2)
	go func() { results <- source.Server.Run(running) }()
	go func() { results <- writer.Run(running) }()
	stop = func() error {
		flushDNSRecords(ctx, writer, s.Narration)
		cancel()
		return cmp.Or(<-results, <-results)
	}
	servers := lists.Map(targets, func(t sync.Target) string { return t.Server })
	return "this run also publishes DNS records to " + strings.Join(servers, ", ") + "\n", stop, nil
}

// newRunDNSSource returns the source of the desired DNS records during a run. Its server is not started yet.
func (w *Clusters) newRunDNSSource(ctx context.Context, seen []planner.Observation, plan *planner.Plan) (*dnsservers.RecordSource, error) {
	out := plan.UntouchedRemovedClusters()
	watched := slices.DeleteFunc(w.ClusterNames(), func(cluster string) bool { return slices.Contains(out, cluster) })
	server, err := w.DeploymentDNS().NewServer(ctx, planner.SeedReplicas(w.PlanInput(seen)), watched)
	if err != nil {
		return nil, fmt.Errorf("cannot watch the clusters for changes to the DNS records of %s: %w", w.Topology.Spec.DNS.Zone, err)
	}
	known := func() (<-chan struct{}, error) { return nil, nil } // the run itself assigns the seed DNS names
	return &dnsservers.RecordSource{
		Zone: w.DeploymentDNS(), Server: server, SeedsKnown: known, RemovedClusters: out,
		Retired: plan.RemovedReplicas(),
	}, nil
}

const dnsFlushTimeout = 15 * time.Second

// flushDNSRecords waits until all known records are published, since PTR records lag behind the addresses that the run has checked. On
// timeout it prints the pending servers and a hint.
func flushDNSRecords(ctx context.Context, writer *sync.Writer, out io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, dnsFlushTimeout)
	defer cancel()
	cancelNotice := func() {}
	if pending := writer.OutOfSyncServers(); len(pending) > 0 {
		cancelNotice = (&noticePrinter{out: out}).printIfSlow(fmt.Sprintf("waiting up to %s for the remaining DNS records to be "+
			"published to %s",
			dnsFlushTimeout, strings.Join(pending, ", ")))
	}
	pending := waitForDNSSync(ctx, writer)
	if cancelNotice(); len(pending) > 0 {
		fmt.Fprintf(out, "some DNS records may not have been published to %s yet. Run `quorate dns apply` to publish the records once, "+
			"or `quorate dns sync` to keep them up to date\n", strings.Join(pending, ", "))
	}
}

// waitForDNSSync waits until every server has all known records. It returns the servers still pending when ctx is done.
func waitForDNSSync(ctx context.Context, writer *sync.Writer) (pending []string) {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for pending = writer.OutOfSyncServers(); len(pending) > 0; pending = writer.OutOfSyncServers() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return pending
		}
	}
	return nil
}
