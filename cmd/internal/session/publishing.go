package session

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/cmd/internal/nameservers"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/planner"
)

// publishing publishes records to the topology's primary DNS servers until stop is called, because the run's DNS checks query them or
// their secondaries. text names the servers, and is empty if there are none. The records of removed clusters that the plan does not touch
// are deleted immediately.
func (s *Session) publishing(
	ctx context.Context, w *Clusters, observed []planner.Observation, plan *planner.Plan,
) (text string, end func() error, err error) {
	targets, err := w.Targets(s.Env, nameservers.WriterAttempts)
	if err != nil || len(targets) == 0 {
		return "", func() error { return nil }, err
	}
	followed, err := w.followedByRun(ctx, observed, plan)
	if err != nil {
		return "", nil, err
	}
	writer, err := followed.Writer(targets, nil, dns.Options{})
	if err != nil {
		return "", nil, err
	}
	running, cancel := context.WithCancel(ctx)
	ended := make(chan error, 2)
	go func() { ended <- followed.Server.Run(running) }()
	go func() { ended <- writer.Run(running) }()
	end = func() error {
		finish(ctx, writer, s.Narration)
		cancel()
		return cmp.Or(<-ended, <-ended)
	}
	var servers []string
	for _, t := range targets {
		servers = append(servers, t.Server)
	}
	return "this run also publishes DNS records to " + strings.Join(servers, ", ") + "\n", end, nil
}

// followedByRun returns the source of the desired DNS records during a run. Its server is not started yet.
func (w *Clusters) followedByRun(ctx context.Context, observed []planner.Observation, plan *planner.Plan) (*nameservers.Followed, error) {
	out := plan.Untouched()
	watched := slices.DeleteFunc(w.Names(), func(cluster string) bool { return slices.Contains(out, cluster) })
	server, err := w.Zone().Server(ctx, planner.Slots(w.Input(observed)), watched)
	if err != nil {
		return nil, fmt.Errorf("cannot watch the clusters for changes to the DNS records of %s: %w", w.Topology.Spec.DNS.Zone, err)
	}
	known := func() (<-chan struct{}, error) { return nil, nil } // the run itself assigns the seed DNS names
	return &nameservers.Followed{Zone: w.Zone(), Server: server, SlotsKnown: known, Out: out, Retired: plan.Removed()}, nil
}

const lastWords = 15 * time.Second

// finish waits until all known records are published, since PTR records lag behind the addresses that the run has checked. On timeout it
// prints the pending servers and a hint.
func finish(ctx context.Context, writer *sync.Writer, out io.Writer) {
	ctx, cancel := context.WithTimeout(ctx, lastWords)
	defer cancel()
	ended := func() {}
	if left := writer.Unsettled(); len(left) > 0 {
		ended = (&notices{out: out}).after(fmt.Sprintf("waiting up to %s for the remaining DNS records to be published to %s",
			lastWords, strings.Join(left, ", ")))
	}
	left := unsettled(ctx, writer)
	if ended(); len(left) > 0 {
		fmt.Fprintf(out, "some DNS records may not have been published to %s yet. Run `quorate dns apply` to publish the records once, "+
			"or `quorate dns sync` to keep them up to date\n", strings.Join(left, ", "))
	}
}

// unsettled waits until every server has all known records. It returns the servers still pending when ctx is done.
func unsettled(ctx context.Context, writer *sync.Writer) (left []string) {
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for left = writer.Unsettled(); len(left) > 0; left = writer.Unsettled() {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return left
		}
	}
	return nil
}
