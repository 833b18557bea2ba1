package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/netcheck"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/planner/preflight"
)

type preflightOptions struct {
	mode  string
	probe netcheck.Options
}

type preflightCmd struct{ *app }

func preflightCommand(a *app) *cobra.Command {
	c := preflightCmd{a}
	var o preflightOptions
	cmd := &cobra.Command{
		Use:   "preflight",
		Short: "Check that the clusters can run the deployment",
		Long: "Check that the clusters can run the deployment, without changing them.\n\n" +
			"For each cluster, preflight checks the Kubernetes version, your RBAC permissions, StorageClasses, availability zones, " +
			"capacity for unscheduled replicas, quotas and limits. It also compares versions, pod address ranges and clocks across " +
			"clusters. A check fails only if the deployment is certain to fail. Uncertain results and checks that cannot run are " +
			"warnings.\n\nWith --probe-image, preflight also tests the network from inside the clusters. It runs a small pod in each " +
			"cluster for a minute or two, which resolves DNS names and opens TCP connections to the probe pods in the other clusters on " +
			"the database's ports. The pods also check the routes to the other clusters' API servers, and whether source addresses " +
			"are rewritten. If pods are not routable, preflight recommends a network mode. In mode loadBalancer, each pod gets a " +
			"temporary load balancer. The pods and load balancers are deleted afterwards, even if the command is interrupted or killed. " +
			"With --probe-replicas, a running replica performs the tests instead; its image must include bash.\n\n" +
			"Exit codes: 0 if no check failed (there may be warnings), 12 if a check failed or you lack the permissions for " +
			"--probe-image, 17 if a cluster is unreachable.",
		Example: "  quorate preflight\n" +
			"  quorate preflight --output json\n" +
			"  quorate preflight --probe-image registry.example.com/quorate:v1.0.0\n" +
			"  quorate preflight --probe-replicas",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.runPreflightChecks(cmd.Context(), o) },
	}
	flags := cmd.Flags()
	flags.StringVar(&o.mode, "mode", string(access.Apply), "operation for which to check your permissions: "+rbacModeNames())
	flags.StringVar(&o.probe.Image, "probe-image", "", "test the network from a temporary pod in each cluster, using this quorate `image`")
	flags.BoolVar(&o.probe.FromReplicas, "probe-replicas", false, "test the network from a running replica in each cluster")
	flags.DurationVar(&o.probe.PodStartTimeout, "probe-timeout", time.Minute, "maximum run time of the --probe-image pods")
	flags.DurationVar(&o.probe.LoadBalancerTimeout, "load-balancer-timeout", 5*time.Minute, "how long to wait for the address of each "+
		"--probe-image load balancer, and again until it forwards connections")
	cmd.MarkFlagsMutuallyExclusive("probe-image", "probe-replicas")
	return cmd
}

func (a preflightCmd) runPreflightChecks(ctx context.Context, o preflightOptions) error {
	mode := access.Mode(o.mode)
	if !slices.Contains(access.Modes(), mode) {
		return failure.InvalidInput(fmt.Errorf("unknown --mode %q; valid modes: %s", mode, rbacModeNames()))
	}
	if o.probe.PodStartTimeout < time.Second || o.probe.PodStartTimeout > netcheck.MaxPodStartTimeout {
		return failure.InvalidInput(fmt.Errorf("--probe-timeout %s is out of range: must be between 1s and %s", o.probe.PodStartTimeout,
			netcheck.MaxPodStartTimeout))
	}
	if timeout := o.probe.LoadBalancerTimeout; timeout < time.Second || timeout > netcheck.MaxPodStartTimeout {
		return failure.InvalidInput(fmt.Errorf("--load-balancer-timeout %s is out of range: must be between 1s and %s", timeout,
			netcheck.MaxPodStartTimeout))
	}
	w, err := a.session.OpenClusters(ctx)
	if err != nil {
		return err
	}
	w.RunOptionalChecks = true
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return err
	}
	clusters, err := w.GatherPreflightFacts(ctx, mode, observed)
	if err != nil {
		return err
	}
	if err := a.session.ProbeNetwork(ctx, w, o.probe, observed, clusters); err != nil {
		return err
	}
	findings := append(preflight.RunChecks(w.PreflightSettings(), clusters), view.CommitLatencyFindings(w.Topology, clusters)...)
	if a.wantsJSON() {
		err = view.WritePreflightJSON(a.out, w.Topology, findings, clusters)
	} else {
		view.WritePreflight(a.out, a.stdoutStyle(), findings)
	}
	switch {
	case err != nil:
		return err
	case session.UnreachableError(observed) != nil:
		return session.UnreachableError(observed)
	case preflight.WorstLevel(findings) == preflight.Failed:
		return failure.WithHint(failure.UnsafePlan(errors.New("preflight failed: the clusters cannot run the deployment; see the failed "+
			"checks above (nothing was changed)")), "fix the failed checks, then re-run `quorate preflight`")
	}
	return session.ForbiddenProbeError(clusters)
}
