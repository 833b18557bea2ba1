package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
)

type destroyCmd struct {
	*app
	// deployment replaces the topology file, if it is set.
	deployment *session.Deployment
}

func destroyCommand(a *app) *cobra.Command {
	c := destroyCmd{app: a}
	var approval approvalOptions
	var data string
	cmd := &cobra.Command{
		Use:   "destroy",
		Short: "Uninstall the database, and optionally delete its data",
		Long: "Uninstall the database from all clusters.\n\ndestroy terminates the replicas and deletes the objects that quorate " +
			"created. By default it keeps the PVCs, the state ConfigMap and the certificates, so the next `quorate apply` restores the " +
			"same database.\n\nWith --delete-data NAME (the name of the deployment), destroy also deletes those objects, the retained " +
			"PVCs listed by `quorate volumes`, and namespaces that quorate created and that contain nothing else. The data can then be " +
			"recovered only from a backup.\n\ndestroy does not remove the stub domain from the cluster DNS (use `quorate dns stub " +
			"--remove`), records on your own DNS server, or RBAC permissions that you granted. See " +
			"`quorate explain guides/uninstalling`. After an interruption or crash, re-run the command to resume.",
		Example: "  quorate destroy\n  quorate destroy --delete-data bank --auto-approve",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.destroy(cmd.Context(), data, cmd.Flags().Changed("delete-data"), approval)
		},
	}
	cmd.Flags().StringVar(&data, "delete-data", "", "also delete all data permanently; `NAME` must be the name of the deployment")
	addChangeFlags(cmd, &approval)
	addRebuiltFlag(cmd, a)
	addGitOpsSuspendedFlag(cmd, a)
	return cmd
}

func (a destroyCmd) destroy(ctx context.Context, name string, deleteData bool, approval approvalOptions) error {
	var w *session.Clusters
	err := a.planAndRun(ctx, changeRequest{
		approvalOptions: approval, prompt: "This uninstalls the database. To confirm, type the deployment name: ", confirmByName: true,
		buildPlan: func(ctx context.Context) (p preparedPlan, err error) {
			if w, p.observed, err = a.observeClusters(ctx); err != nil {
				return p, err
			}
			if deployment := w.Topology.Metadata.Name; deleteData && name != deployment {
				return p, failure.WithHint(failure.InvalidInput(fmt.Errorf("--delete-data %q does not match deployment %s in %s; "+
					"nothing was "+
					"changed", name, deployment, w.File)), "to delete the data, pass the name of the deployment to --delete-data. To "+
					"keep the data, omit the flag")
			}
			if !approval.dryRun {
				if p.observed, err = w.WaitUntilSettledForDestroy(ctx, p.observed); err != nil {
					return p, err
				}
			}
			w.IsMaintenance = true
			p.clusters, p.plan = w, w.BuildPlan(ctx, p.observed, func(in planner.Input) *planner.Plan {
				return planner.BuildDestroy(in, deleteData)
			})
			if a.deployment != nil {
				adviseModuleVariables(p.plan)
			}
			return p, nil
		},
	})
	if err != nil || !deleteData || approval.dryRun {
		return err
	}
	leftovers, err := a.session.CleanUpAfterDestroy(ctx, w)
	for _, line := range leftovers {
		fmt.Fprintln(a.err, line)
	}
	return err
}

func (a destroyCmd) observeClusters(ctx context.Context) (*session.Clusters, []planner.Observation, error) {
	if a.deployment == nil {
		return a.session.LoadAndObserve(ctx, false, session.IgnoreRemovedClusters)
	}
	return a.session.ObserveForOwnedDestroy(ctx, a.deployment)
}
