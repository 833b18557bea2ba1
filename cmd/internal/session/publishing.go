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

// publishing writes the names into the topology's primaries for as long as a run lasts, since the run's gate asks them, or
// the servers that follow them. The returned text says so; it is empty if there are no primaries. The returned function
// ends it. The names of leaving clusters that the plan does not touch go at once.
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

// followedByRun returns the names that the clusters call for while the plan runs. Its server is not started yet.
func (w *Clusters) followedByRun(ctx context.Context, observed []planner.Observation, plan *planner.Plan) (*nameservers.Followed, error) {
	out := plan.Untouched()
	watched := slices.DeleteFunc(w.Names(), func(cluster string) bool { return slices.Contains(out, cluster) })
	server, err := w.Zone().Server(ctx, planner.Slots(w.Input(observed)), watched)
	if err != nil {
		return nil, fmt.Errorf("cannot watch the clusters for changes to the DNS records of %s: %w", w.Topology.Spec.DNS.Zone, err)
	}
	known := func() (<-chan struct{}, error) { return nil, nil } // a run decides where the seed names point
	return &nameservers.Followed{Zone: w.Zone(), Server: server, SlotsKnown: known, Out: out, Retired: plan.Removed()}, nil
}

// lastWords is how long a run that has ended may take to write the names that changed last.
const lastWords = 15 * time.Second

// finish waits until all known names are written: PTR records follow the addresses that the run's gate has seen. It names
// the servers that do not have them all in time, and what to do.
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

// unsettled waits until every server has all known names, and returns the servers that do not when ctx is done.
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
