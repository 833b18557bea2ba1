package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"

	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// inClusterOptions holds the flags of `dns serve --in-cluster`.
type inClusterOptions struct {
	cluster        string // the cluster in which this process runs
	listen         string
	health         string // host:port of the health endpoints; empty disables them
	credentialsDir string // credentialsDir for the other clusters
	services       map[string]string
	srvPorts       map[string]int // replaces the ports of a built-in profile
	server         sharedDNSServeFlags
}

// serveInCluster runs the in-cluster DNS server until it is interrupted.
func (a dnsServeCmd) serveInCluster(ctx context.Context, o inClusterOptions) error {
	t, err := a.loadTopologyLeniently(ctx)
	if err != nil {
		return err
	}
	if err := o.validate(t, a.log); err != nil {
		return failure.WithHint(failure.InvalidInput(err), "fix the flags. To see a Deployment with the correct flags, run `quorate dns "+
			"serve "+
			"--manifests`")
	}
	if o.listen == "" {
		o.listen = fmt.Sprintf("127.0.0.1:%d", regions.DNSServerPort)
	}
	in, listeners, err := a.newInClusterServer(ctx, t, o)
	if err != nil {
		return err
	}
	fmt.Fprintf(a.err, "serving %s at %s (UDP and TCP), inside cluster %s\n", dns.Canonical(t.Spec.DNS.Zone), listeners.address, o.cluster)
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return in.Server.Run(ctx) })
	group.Go(func() error { listeners.credentials.Run(ctx); return nil })
	group.Go(func() error { listeners.renewal.Run(ctx); return nil })
	if listeners.health != nil {
		group.Go(func() error { return serve.ServeHealth(ctx, listeners.health, in.CheckReady, in.Server.Metrics()) })
	}
	group.Go(func() error { in.Seeds.PollStateConfigMaps(ctx); return nil })
	return group.Wait()
}

// loadTopologyLeniently loads the topology and ignores unknown fields, because a newer version of quorate may have rendered it. They do not
// affect the names that this version serves, and refusing to start would cause a DNS outage. It does not read a profile's directory,
// which the pod does not have.
func (a *app) loadTopologyLeniently(ctx context.Context) (*regions.Topology, error) {
	data, err := session.ReadFile(ctx, a.session.File, a.session.AlsoRead...)
	if err != nil {
		return nil, err
	}
	t, problems := load.Parse(data, a.session.File)
	// `quorate profile test` runs all replicas in one cluster, whatever layout the profile requires.
	problems = slices.DeleteFunc(problems, func(p regions.Problem) bool { return p.Code == load.CodeUnsupportedLayout })
	if len(problems.Errors()) > 0 && (t == nil || !load.OnlyUnknownFields(problems)) {
		return nil, session.InvalidTopologyError{File: a.session.File, Problems: problems}
	}
	for _, p := range problems.Errors() {
		a.log.Warn("ignoring an unknown topology field; this image is older than the quorate version that rendered the overlay",
			"problem", p.String())
	}
	return t, nil
}

// validate checks the flags against the topology. The mounted topology lists a new pool immediately, but a restarted pod with the previous
// template has no --service flag for it. That is only logged, so that the other pools are still served.
func (o inClusterOptions) validate(t *regions.Topology, log *slog.Logger) error {
	if _, ok := t.ClusterByName(o.cluster); !ok {
		return fmt.Errorf("--in-cluster %s: cluster not found in the topology", o.cluster)
	}
	var errs []error
	watched := false
	for _, c := range t.OrderedClusters() {
		for _, pool := range t.Pools(c) {
			if o.services[pool.Name] != "" {
				watched = true
				continue
			}
			errs = append(errs, fmt.Errorf("cluster %s: no headless Service is specified for the StatefulSet of pool \"%s\". Pass "+
				"--service %s=SERVICE", c.Name, pool.Name, pool.Name))
		}
	}
	if !watched {
		return errors.Join(errs...)
	}
	for _, err := range errs {
		log.Warn("cannot watch the pods of a StatefulSet; queries for their DNS names return SERVFAIL", "error", err)
	}
	return nil
}
