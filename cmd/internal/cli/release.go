package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type releaseCmd struct{ *app }

func releaseCommand(a *app) *cobra.Command {
	c := releaseCmd{a}
	var approval approvalOptions
	var undo bool
	cmd := &cobra.Command{
		Use:   "release [CLUSTER|REGION]...",
		Short: "Hand rolling updates over to the StatefulSet controllers",
		Long: "Release the rolling-update partition of the StatefulSets in the given clusters or regions (default: all).\n\n" +
			"quorate normally pins each StatefulSet's partition at its replica count, so that a change to the pod template restarts no " +
			"pods. After release, each cluster's StatefulSet controller rolls out template changes itself: one pod at a time, but " +
			"without coordination across clusters. The command itself restarts no pod and keeps the replica count.\n\n" +
			"`quorate status` shows which partitions are released. A partition stays released until you run `quorate release --undo`, " +
			"or until a plan changes that StatefulSet.",
		Example: "  quorate release use1\n  quorate release --undo us-east1 --auto-approve",
		Args:    cobra.ArbitraryArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.releasePartitions(cmd.Context(), args, undo, approval)
		},
	}
	cmd.Flags().BoolVar(&undo, "undo", false, "pin the rolling-update partition again, so that pod template changes no longer "+
		"restart pods automatically")
	addChangeFlags(cmd, &approval)
	return cmd
}

func (a releaseCmd) releasePartitions(ctx context.Context, names []string, undo bool, approval approvalOptions) error {
	return a.planAndRun(ctx, changeRequest{approvalOptions: approval, buildPlan: func(ctx context.Context) (preparedPlan, error) {
		w, err := a.session.OpenClusters(ctx)
		if err != nil {
			return preparedPlan{}, err
		}
		clusters, err := resolveClusterNames(w.Topology, names)
		if err != nil {
			return preparedPlan{}, err
		}
		w.IsMaintenance = true
		observed, err := w.Observe(ctx, false)
		if err != nil {
			return preparedPlan{}, err
		}
		return preparePlan(ctx, w, observed, func(in planner.Input) *planner.Plan { return planner.BuildRelease(in, clusters, undo) }), nil
	}})
}

// resolveClusterNames expands cluster and region names to clusters, in rollout order. Without names, it returns all clusters. It reports
// all unknown names together.
func resolveClusterNames(t *regions.Topology, names []string) ([]string, error) {
	var out, known []string
	found := map[string]bool{}
	for _, c := range t.OrderedClusters() {
		region := t.RegionOf(c.Name)
		known = append(known, c.Name, region)
		if len(names) == 0 || slices.Contains(names, c.Name) || slices.Contains(names, region) {
			out = append(out, c.Name)
		}
		found[c.Name], found[region] = true, true
	}
	slices.Sort(known)
	var problems *multierror.Error
	for _, name := range names {
		if !found[name] {
			problems = multierror.Append(problems, fmt.Errorf("cluster or region %q not found in the topology; available: %s", name,
				strings.Join(slices.Compact(known), ", ")))
		}
	}
	if err := problems.ErrorOrNil(); err != nil {
		return nil, failure.InvalidInput(err)
	}
	return out, nil
}
