package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/monitor"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
)

type monitorOptions struct {
	listen            string
	interval, timeout time.Duration
	access            session.MonitorAccess
}

type monitorCmd struct{ *app }

func monitorCommand(a *app) *cobra.Command {
	c := monitorCmd{a}
	o := monitorOptions{access: session.MonitorAccess{Limiter: &session.QueryLimiter{}}}
	cmd := &cobra.Command{
		Use: "monitor", SuggestFor: []string{"metrics", "exporter"},
		Short: "Export fault tolerance and health as Prometheus metrics",
		Long: "Serve Prometheus metrics about the deployment on /metrics, until interrupted. spec.monitor runs this in every " +
			"cluster; run it yourself only outside them.\n\n" +
			"The metrics cover the survival goal, the quorum margin, replicas, certificates, backups, drills and runs. The command is " +
			"read-only and takes no lock. It needs the RBAC modes monitor and monitor-exec (`quorate rbac`).\n\n" +
			"The clusters are read in the background, so a scrape never waits for them. Every refresh re-reads the topology file and the " +
			"kubeconfig. If a refresh fails or is overdue, quorate_monitor_data_current is 0 and the deployment's metrics are " +
			"withheld.\n\nPods can stay ready without a quorum, so the survival check is unknown if the database is not queried.\n\n" +
			"The endpoint has no TLS or authentication. See `quorate explain guides/monitoring`.",
		Example: "  quorate monitor\n  quorate monitor --listen :9742",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.serveMetrics(cmd.Context(), o) },
	}
	flags := cmd.Flags()
	flags.StringVar(&o.listen, "listen", "127.0.0.1:9742", "`host:port` on which to serve /metrics and /livez")
	flags.DurationVar(&o.interval, "refresh-interval", 30*time.Second, "time between two reads of the clusters")
	flags.DurationVar(&o.timeout, "refresh-timeout", 45*time.Second, "time limit for one refresh; a cluster counts as unreachable after "+
		"a third of it")
	flags.BoolVar(&o.access.QueryDatabase, "query-database", true, "query the replicas for health, quorum, leadership, disk and "+
		"quota usage (needs the RBAC mode monitor-exec)")
	flags.DurationVar(&o.access.Limiter.CacheTTL, "query-cache-ttl", 10*time.Minute, "how long to reuse the database's disk usage, "+
		"backup time, ID and data placement while no pod changes; 0s disables the cache")
	flags.BoolVar(&o.access.QueryKubelets, "query-kubelets", false, "also read volume usage from the kubelets (needs nodes/proxy, which "+
		"no RBAC mode grants)")
	cmd.AddCommand(monitorRulesCommand(a))
	return cmd
}

// minRefreshPeriod protects the API servers from a mistyped unit.
const minRefreshPeriod = time.Second

func (a monitorCmd) validateOptions(o monitorOptions) error {
	if _, port, err := net.SplitHostPort(o.listen); err != nil || port == "" {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("--listen %q is invalid: expected host:port", o.listen)),
			"use an address such as 127.0.0.1:9742")
	}
	if min(o.interval, o.timeout) < minRefreshPeriod {
		return failure.InvalidInput(fmt.Errorf("--refresh-interval and --refresh-timeout must be at least %s", minRefreshPeriod))
	}
	if o.access.Limiter.CacheTTL < 0 {
		return failure.InvalidInput(errors.New("--query-cache-ttl must not be negative; pass 0s to disable the cache"))
	}
	for _, path := range []string{a.session.File, a.session.Kubeconfig} {
		if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() && !info.IsDir() {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("%s is not a regular file, but every refresh reads it again", path)),
				"save its content to a file, and pass that file")
		}
	}
	return nil
}

func (a monitorCmd) serveMetrics(ctx context.Context, o monitorOptions) error {
	if err := a.validateOptions(o); err != nil {
		return err
	}
	a.session.Monitor, a.session.Narration = &o.access, io.Discard
	deployment, err := a.deploymentName(ctx)
	if err != nil {
		return err
	}
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", o.listen)
	if err != nil {
		return failure.WithHint(fmt.Errorf("cannot serve metrics: %w", err), hintForListenError(err, "--listen"))
	}
	exporter := &monitor.Exporter{
		Deployment: deployment, Interval: o.interval, Timeout: o.timeout, Now: a.now, Log: a.log,
		Collect: func(ctx context.Context) (monitor.Snapshot, error) { return a.collectSnapshot(ctx, o) },
	}
	fmt.Fprintf(a.err, "serving the metrics of %s on http://%s/metrics\n", exporter.Deployment, listener.Addr())
	go exporter.Run(ctx) // not awaited, because a credential plugin that hangs must not block the shutdown
	return exporter.Serve(ctx, listener)
}

// deploymentName reports an invalid topology or kubeconfig, but contacts no cluster.
func (a monitorCmd) deploymentName(ctx context.Context) (string, error) {
	if job := a.session.Job; job != nil {
		return job.Scope.Deployment, nil
	}
	w, err := a.session.OpenClusters(ctx)
	if err != nil {
		return "", err
	}
	return w.Topology.Metadata.Name, nil
}

// collectSnapshot observes the deployment as `quorate status` does, without reading Secrets or DNS records. It starts from the files and
// opens new connections, so that no configuration, token or dead connection outlives a refresh.
func (a monitorCmd) collectSnapshot(ctx context.Context, o monitorOptions) (monitor.Snapshot, error) {
	w, err := a.session.OpenClusters(ctx)
	if err != nil {
		return monitor.Snapshot{}, errors.New(formatError(err))
	}
	defer w.CloseConnections()
	session.IncludeRemovedClusters(w)
	session.EnableVoterQuery(w)
	w.Timeout = o.timeout / 3 // leaves time for the clusters that are being removed, and for the database queries
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return monitor.Snapshot{}, err
	}
	snapshot := monitor.Snapshot{Topology: w.Topology, States: planner.ReachableStates(observed), Expected: expectedData(w, o.access)}
	o.access.Limiter.ObservePods(snapshot.States)
	var queries sync.WaitGroup
	if slices.Contains(snapshot.Expected, monitor.DataBackup) {
		queries.Go(func() { snapshot.DatabaseBackup = w.QueryBackupTime(ctx, observed) })
	}
	snapshot.Status = statusCmd(a).collectStatus(ctx, w, observed, w.VerifyClusterIdentities(slices.Clone(observed)))
	queries.Wait()
	return snapshot, nil
}

// expectedData returns the optional kinds of data that the topology, the profile and the flags provide.
func expectedData(w *session.Clusters, access session.MonitorAccess) []monitor.DataKind {
	hooks := w.Profile.Hooks
	type source struct {
		kind     monitor.DataKind
		provided bool
	}
	return lists.Map(lists.Filter([]source{
		{monitor.DataHealth, access.QueryDatabase && hooks.HealthCheck != nil},
		{monitor.DataDisk, access.QueryKubelets || access.QueryDatabase && hooks.DiskUsage != nil},
		{monitor.DataQuota, access.QueryDatabase && hooks.Quota != nil},
		{monitor.DataBackup, access.QueryDatabase && hooks.Backup != nil && len(w.Topology.Spec.Rollout.BackupCommand) == 0},
		{monitor.DataArchive, access.QueryDatabase && w.Topology.Spec.Archive != nil},
		{monitor.DataCertificates, w.Topology.MountsCertificates()},
		{monitor.DataDNSCredentials, w.Topology.InClusterDNSServer() != nil},
	}, func(s source) bool { return s.provided }), func(s source) monitor.DataKind { return s.kind })
}
