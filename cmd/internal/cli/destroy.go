package cli

import (
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
)

// destroyCmd is one call of `quorate destroy`.
type destroyCmd struct{ *app }

func destroyCommand(a *app) *cobra.Command {
	c := destroyCmd{a}
	var how consent
	var data string
	cmd := &cobra.Command{
		Use:   "destroy",
		Short: "Take a deployment out of its clusters, with or without its data",
		Long: "destroy ends the replicas in all clusters and deletes what quorate made there. The volumes stay, and so do the record\n" +
			"and the certificates: the next `quorate apply` brings the same database back.\n\n" +
			"With --delete-data NAME, the name of the deployment, all of that goes too, with the disks that `quorate volumes` lists,\n" +
			"and the namespaces that quorate made, where nothing else is in them. Only a backup brings that data back.\n\n" +
			"An entry in the clusters' own DNS, records in your own DNS server, and rights that you granted stay: see `quorate dns stub\n" +
			"--remove` and the guide \"Upgrade or remove quorate\". After an interruption or a crash run the same command again.",
		Example: "  quorate destroy\n  quorate destroy --delete-data bank --auto-approve",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return c.destroy(cmd.Context(), data, cmd.Flags().Changed("delete-data"), how)
		},
	}
	cmd.Flags().StringVar(&data, "delete-data", "", "delete the data too: of the deployment of this `NAME`")
	changeFlags(cmd, &how)
	rebuiltFlag(cmd, a)
	return cmd
}

func (a destroyCmd) destroy(ctx context.Context, name string, data bool, how consent) error {
	var w *session.Clusters
	err := a.change(ctx, change{
		consent: how, question: "This ends the database. To go on, type its name: ", named: true,
		plan: func(ctx context.Context) (p planned, err error) {
			if w, p.observed, err = a.session.Look(ctx, false, session.AsWritten); err != nil {
				return p, err
			}
			if deployment := w.Topology.Metadata.Name; data && name != deployment {
				return p, failure.Advise(failure.Invalid(fmt.Errorf("--delete-data %q: %s describes deployment %s; nothing was changed",
					name, w.File, deployment)), "give the name of the deployment whose data is to go, or leave the flag out to keep it")
			}
			if !how.dryRun {
				if p.observed, err = session.OutwaitDestroy(ctx, w, p.observed); err != nil {
					return p, err
				}
			}
			if data {
				session.FindRetainedVolumes(ctx, w, p.observed)
			}
			w.Aside = true
			p.w, p.plan = w, session.BuildPrechecked(ctx, w, p.observed, func(in planner.Input) *planner.Plan {
				return planner.BuildDestroy(in, data)
			})
			return p, nil
		},
	})
	if err != nil || !data || how.dryRun {
		return err
	}
	stays, err := session.Forget(ctx, a.session, w)
	for _, line := range stays {
		fmt.Fprintln(a.err, line)
	}
	return err
}
