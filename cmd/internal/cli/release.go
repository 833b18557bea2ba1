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

// releaseCmd is one call of `quorate release`.
type releaseCmd struct{ *app }

func releaseCommand(a *app) *cobra.Command {
	c := releaseCmd{a}
	var how consent
	var takeBack bool
	cmd := &cobra.Command{
		Use:   "release [CLUSTER|REGION]...",
		Short: "Let the StatefulSet controllers restart pods by themselves, or stop that again",
		Long: "Normally quorate holds the partition of every StatefulSet at its replica count, so that pods do not restart when\n" +
			"someone changes the template. release gives up this hold in the clusters and regions that you name, or in all. From\n" +
			"then on each cluster's controller restarts pods by itself when the template changes: one after the other, but without\n" +
			"regard to the other clusters. The command itself restarts no pod, and the number of replicas stays. `quorate status`\n" +
			"shows which partitions are released. They stay released until you run release --take-back, or until a plan has to\n" +
			"change that StatefulSet.",
		Example: "  quorate release use1\n  quorate release --take-back us-east1 --auto-approve",
		Args:    cobra.ArbitraryArgs,
		RunE:    func(cmd *cobra.Command, args []string) error { return c.release(cmd.Context(), args, takeBack, how) },
	}
	cmd.Flags().BoolVar(&takeBack, "undo", false, "hold the partition again, so that pods no longer restart by themselves")
	changeFlags(cmd, &how)
	return cmd
}

func (a releaseCmd) release(ctx context.Context, names []string, takeBack bool, how consent) error {
	return a.change(ctx, change{consent: how, plan: func(ctx context.Context) (planned, error) {
		w, err := a.session.Open(ctx)
		if err != nil {
			return planned{}, err
		}
		clusters, err := clustersNamed(w.Topology, names)
		if err != nil {
			return planned{}, err
		}
		w.Aside = true
		observed, err := w.Observe(ctx, false)
		if err != nil {
			return planned{}, err
		}
		return planned{w, observed, planner.BuildRelease(w.Input(observed), clusters, takeBack)}, nil
	}})
}

// clustersNamed returns the clusters that the names stand for, each a cluster or a region, in rollout order. Without names it
// returns all clusters. Unknown names are reported together.
func clustersNamed(t *regions.Topology, names []string) ([]string, error) {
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
			problems = multierror.Append(problems, fmt.Errorf("the topology has no cluster or region %q; it has: %s", name,
				strings.Join(slices.Compact(known), ", ")))
		}
	}
	if err := problems.ErrorOrNil(); err != nil {
		return nil, failure.Invalid(err)
	}
	return out, nil
}
