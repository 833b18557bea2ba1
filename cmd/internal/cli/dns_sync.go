package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/nameservers"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type syncOptions struct {
	alone  bool
	home   string
	health string
	zones  dns.Options
}

type syncCmd struct{ *app }

func dnsSyncCommand(a *app) *cobra.Command {
	c := syncCmd{a}
	var o syncOptions
	cmd := &cobra.Command{
		Use:   "sync",
		Short: "Continuously update the DNS records on your own DNS servers",
		Long: "Keep the zones on your own DNS servers (RFC 2136) up to date, until interrupted.\n\n" +
			"sync watches every cluster and writes each change to the zones of every rfc2136 publisher, in under a second. It also " +
			"re-reads the zones every five minutes. If a cluster is unreachable, its records are left unchanged. A DNS server that is " +
			"down does not delay updates to the others.\n\nYou can run several instances. They elect a leader through a Lease in " +
			"--lease-cluster, and only the leader writes. While that cluster is unreachable, all instances write. This is safe, because " +
			"each update is conditional on the records being unchanged since they were read.",
		Example: "  quorate dns sync\n  quorate dns sync --lease-cluster use1 --health 127.0.0.1:8080\n  quorate dns sync --no-lease",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.dnsSync(cmd.Context(), o) },
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.alone, "no-lease", false, "disable leader election; use this if you run only one instance, or manage failover "+
		"yourself")
	flags.StringVar(&o.home, "lease-cluster", "", "`cluster` that holds the leader election Lease (default: the first in rollout order)")
	flags.StringVar(&o.health, "health", "", "`host:port` on which to serve /livez, /readyz and /metrics (default: disabled)")
	zoneFlags(cmd, &o.zones)
	dryRunFlag(cmd, a)
	return cmd
}

func (a syncCmd) dnsSync(ctx context.Context, o syncOptions) error {
	if err := o.check(); err != nil {
		return err
	}
	if a.dryRun {
		return publishCmd(a).dnsPlan(ctx, o.zones, false)
	}
	w, targets, err := a.readyToPublish(ctx, nameservers.WriterAttempts)
	if err != nil {
		return err
	}
	home, err := o.homeOf(w)
	if err != nil {
		return err
	}
	health, err := healthListener(ctx, o.health)
	if err != nil {
		return err
	}
	observed, known, err := w.Recognise(ctx)
	if err != nil {
		return err
	}
	elector, err := a.elector(w, home, known, targets)
	if err != nil {
		return err
	}
	server, err := w.Zone().Server(ctx, nil, w.Names(), known.Only)
	if err != nil {
		return err
	}
	slots := nameservers.NewRecordedSlots(w.Topology, known.Way, server, w.Now, w.Log)
	followed := &nameservers.Followed{Zone: w.Zone(), Server: server, SlotsKnown: slots.Known}
	writer, err := followed.Writer(targets, elector, o.zones)
	if err != nil {
		return err
	}
	a.tellBegin(observed, elector, targets)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return server.Run(ctx) })
	group.Go(func() error { known.Follow(ctx); return nil })
	group.Go(func() error { slots.Follow(ctx); return nil })
	group.Go(func() error { return writer.Run(ctx) })
	if health != nil {
		ready := func() error { return writer.Status().Waiting }
		group.Go(func() error { return serve.ServeHealth(ctx, health, ready, writerMetrics(writer.Status)) })
	}
	return group.Wait()
}

// tellBegin lists the unreachable clusters and, if leader election is disabled, the zones being synced.
func (a syncCmd) tellBegin(observed []planner.Observation, elector sync.Elector, targets []sync.Target) {
	for _, o := range observed {
		if o.Unreachable != "" {
			fmt.Fprintf(a.err, "cluster %s is unreachable; its DNS records are left unchanged until it recovers: %s\n", o.Cluster,
				regions.OneLine(o.Unreachable))
		}
	}
	if elector == nil {
		fmt.Fprintln(a.err, writes(targets))
	}
}

func (o syncOptions) check() error {
	if o.alone && o.home != "" {
		return failure.Advise(failure.Invalid(errors.New("--lease-cluster and --no-lease cannot be used together")),
			"remove one of the two flags")
	}
	if _, port, err := net.SplitHostPort(o.health); o.health != "" && (err != nil || port == "") {
		return failure.Advise(failure.Invalid(fmt.Errorf("--health %q is invalid: expected host:port", o.health)),
			"use an address such as 127.0.0.1:8080")
	}
	return nil
}

// homeOf returns the cluster that holds the leader election Lease, or "" with --no-lease.
func (o syncOptions) homeOf(w *session.Clusters) (string, error) {
	if o.alone {
		return "", nil
	}
	home := cmp.Or(o.home, w.Names()[0])
	if w.ByName[home] == nil {
		return "", failure.Advise(failure.Invalid(fmt.Errorf("--lease-cluster %s: cluster not found in the topology", home)),
			"specify one of: "+strings.Join(w.Names(), ", "))
	}
	return home, nil
}

// elector returns nil if leader election is disabled.
func (a syncCmd) elector(w *session.Clusters, name string, known *session.Recognised, targets []sync.Target) (sync.Elector, error) {
	if name == "" {
		return nil, nil
	}
	id, err := a.session.RunID()
	if err != nil {
		return nil, err
	}
	home := w.Zone().Home(name, known.Way(name), id)
	lease := fmt.Sprintf("Lease %s/%s in %s", w.Scopes[name].Namespace, regions.WriterName(w.Topology.Metadata.Name), name)
	return sync.Elected{Home: home, Tell: func(turn sync.Turn, leader string) {
		fmt.Fprintln(a.err, turnText(turn, name, lease, leader, writes(targets)))
	}}, nil
}

func turnText(turn sync.Turn, home, lease, leader, writes string) string {
	switch turn {
	case sync.Runs:
		return "starting leader election with " + lease + "; only the leader writes DNS records"
	case sync.Leads:
		return writes
	case sync.Ends:
		return "no longer the leader: stopped writing DNS records"
	case sync.StandsBy:
		return "standing by: " + regions.InLine(leader) + " is the leader and holds " + lease
	case sync.HomeLost:
		return "cluster " + home + " is unreachable, and it holds the leader election Lease. Until the cluster recovers, this process " +
			"writes DNS records without leader election. Concurrent writers are safe\n" + writes
	case sync.HomeBack:
		return "cluster " + home + ", which holds the Lease, is reachable again: resuming leader election"
	}
	return string(turn)
}

// writes lists the DNS zones that are synced to each server.
func writes(targets []sync.Target) string {
	var lines []string
	for _, t := range targets {
		lines = append(lines, fmt.Sprintf("syncing %s to DNS server %s", strings.Join(t.Zones(), ", "), t.Server))
	}
	return strings.Join(lines, "\n")
}
