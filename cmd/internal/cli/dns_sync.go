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

	"quorate.dev/quorate/cmd/internal/dnsservers"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type dnsSyncOptions struct {
	noLease      bool
	leaseCluster string
	health       string
	zones        dns.Options
}

type dnsSyncCmd struct{ *app }

func dnsSyncCommand(a *app) *cobra.Command {
	c := dnsSyncCmd{a}
	var o dnsSyncOptions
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
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.syncZones(cmd.Context(), o) },
	}
	flags := cmd.Flags()
	flags.BoolVar(&o.noLease, "no-lease", false, "disable leader election; use this if you run only one instance, or manage failover "+
		"yourself")
	flags.StringVar(&o.leaseCluster, "lease-cluster", "", "`cluster` that holds the leader election Lease (default: the first in "+
		"rollout order)")
	flags.StringVar(&o.health, "health", "", "`host:port` on which to serve /livez, /readyz and /metrics (default: disabled)")
	addDNSUpdateFlags(cmd, &o.zones)
	addDryRunFlag(cmd, a)
	return cmd
}

func (a dnsSyncCmd) syncZones(ctx context.Context, o dnsSyncOptions) error {
	if err := o.validate(); err != nil {
		return err
	}
	if a.dryRun {
		return dnsPublishCmd(a).dnsPlan(ctx, o.zones, false)
	}
	w, targets, err := a.loadPublishTargets(ctx, dnsservers.WriterMaxAttempts)
	if err != nil {
		return err
	}
	leaseCluster, err := o.selectLeaseCluster(w)
	if err != nil {
		return err
	}
	health, err := listenForHealthChecks(ctx, o.health)
	if err != nil {
		return err
	}
	observed, known, err := w.ObserveAndVerify(ctx)
	if err != nil {
		return err
	}
	elector, err := a.newLeaderElector(w, leaseCluster, known, targets)
	if err != nil {
		return err
	}
	server, err := w.DeploymentDNS().NewServer(ctx, nil, w.ClusterNames(), known.RestrictDNSSources)
	if err != nil {
		return err
	}
	seeds := dnsservers.NewSeedTracker(w.Topology, known.ConnectorFor, server, w.Now, w.Log)
	followed := &dnsservers.RecordSource{Zone: w.DeploymentDNS(), Server: server, SeedsKnown: seeds.CheckKnown}
	writer, err := followed.NewZoneWriter(targets, elector, o.zones)
	if err != nil {
		return err
	}
	a.printStartupMessages(observed, elector, targets)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return server.Run(ctx) })
	group.Go(func() error { known.VerifyPendingClusters(ctx); return nil })
	group.Go(func() error { seeds.PollStateConfigMaps(ctx); return nil })
	group.Go(func() error { return writer.Run(ctx) })
	if health != nil {
		ready := func() error { return writer.Status().Waiting }
		group.Go(func() error { return serve.ServeHealth(ctx, health, ready, syncMetricsHandler(writer.Status)) })
	}
	return group.Wait()
}

// printStartupMessages lists the unreachable clusters and, if leader election is disabled, the zones being synced.
func (a dnsSyncCmd) printStartupMessages(observed []planner.Observation, elector sync.Elector, targets []sync.Target) {
	for _, o := range observed {
		if o.Unreachable != "" {
			fmt.Fprintf(a.err, "cluster %s is unreachable; its DNS records are left unchanged until it recovers: %s\n", o.Cluster,
				texts.SafeLine(o.Unreachable))
		}
	}
	if elector == nil {
		fmt.Fprintln(a.err, describeSyncTargets(targets))
	}
}

func (o dnsSyncOptions) validate() error {
	if o.noLease && o.leaseCluster != "" {
		return failure.WithHint(failure.InvalidInput(errors.New("--lease-cluster and --no-lease cannot be used together")),
			"remove one of the two flags")
	}
	if _, port, err := net.SplitHostPort(o.health); o.health != "" && (err != nil || port == "") {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("--health %q is invalid: expected host:port", o.health)),
			"use an address such as 127.0.0.1:8080")
	}
	return nil
}

// selectLeaseCluster returns the cluster that holds the leader election Lease, or "" with --no-lease.
func (o dnsSyncOptions) selectLeaseCluster(w *session.Clusters) (string, error) {
	if o.noLease {
		return "", nil
	}
	leaseCluster := cmp.Or(o.leaseCluster, w.ClusterNames()[0])
	if w.ByName[leaseCluster] == nil {
		return "", failure.WithHint(failure.InvalidInput(fmt.Errorf("--lease-cluster %s: cluster not found in the topology", leaseCluster)),
			"specify one of: "+strings.Join(w.ClusterNames(), ", "))
	}
	return leaseCluster, nil
}

// newLeaderElector returns nil if leader election is disabled.
func (a dnsSyncCmd) newLeaderElector(w *session.Clusters, name string, known *session.VerifiedClusters,
	targets []sync.Target,
) (sync.Elector, error) {
	if name == "" {
		return nil, nil
	}
	id, err := a.session.NewRunID()
	if err != nil {
		return nil, err
	}
	leaseCluster := w.DeploymentDNS().NewLeaderElector(name, known.ConnectorFor(name), id)
	lease := fmt.Sprintf("Lease %s/%s in %s", w.Scopes[name].Namespace, regions.DNSSyncLeaseName(w.Topology.Metadata.Name), name)
	return sync.LeaseElector{Cluster: leaseCluster, OnEvent: func(turn sync.ElectionEvent, leader string) {
		fmt.Fprintln(a.err, describeElectionEvent(turn, name, lease, leader, describeSyncTargets(targets)))
	}}, nil
}

func describeElectionEvent(event sync.ElectionEvent, leaseCluster, lease, leader, syncing string) string {
	switch event {
	case sync.EventCampaigning:
		return "starting leader election with " + lease + "; only the leader writes DNS records"
	case sync.EventStartedLeading:
		return syncing
	case sync.EventStoppedLeading:
		return "no longer the leader: stopped writing DNS records"
	case sync.EventStandby:
		return "standing by: " + texts.SafeValue(leader) + " is the leader and holds " + lease
	case sync.EventLeaseClusterUnreachable:
		return "cluster " + leaseCluster + " is unreachable, and it holds the leader election Lease. Until the cluster recovers, this " +
			"process " +
			"writes DNS records without leader election. Concurrent writers are safe\n" + syncing
	case sync.EventLeaseClusterRecovered:
		return "cluster " + leaseCluster + ", which holds the Lease, is reachable again: resuming leader election"
	}
	return string(event)
}

// describeSyncTargets lists the DNS zones that are synced to each server.
func describeSyncTargets(targets []sync.Target) string {
	var lines []string
	for _, t := range targets {
		lines = append(lines, fmt.Sprintf("syncing %s to DNS server %s", strings.Join(t.Zones(), ", "), t.Server))
	}
	return strings.Join(lines, "\n")
}
