package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// restartCmd is one call of `quorate restart`.
type restartCmd struct{ *app }

func restartCommand(a *app) *cobra.Command {
	c := restartCmd{a}
	var how consent
	var instead bool
	cmd := &cobra.Command{
		Use: "restart [CLUSTER[/POD]]", SuggestFor: []string{"rollout restart"},
		Short: "Restart replicas one at a time, and change nothing else",
		Long: "restart deletes the pods of all replicas, of those of one cluster, or of one replica, one at a time. Each comes back\n" +
			"as it was. Whoever leads hands over first, and the next replica waits until the database is healthy again, as in an\n" +
			"update. After an interruption or a crash run the same command again: only those restart that have not yet.",
		Example: "  quorate restart\n  quorate restart use1 --dry-run\n  quorate restart use1/bank-2",
		Args:    atMostOne("the name of one cluster or one replica"),
		RunE:    func(cmd *cobra.Command, args []string) error { return c.restart(cmd.Context(), args, instead, how) },
	}
	changeFlags(cmd, &how)
	cmd.Flags().BoolVar(&instead, "abandon-previous", false, "give up restarts of something else that were begun and are not finished")
	expectNodesFlag(cmd, a)
	return cmd
}

func (a restartCmd) restart(ctx context.Context, args []string, instead bool, how consent) error {
	return a.change(ctx, change{consent: how, plan: func(ctx context.Context) (planned, error) {
		read, err := a.session.Declare(ctx)
		if err != nil {
			return planned{}, err
		}
		wish, err := toRestart(read.Topology, args)
		if err != nil {
			return planned{}, err
		}
		wish.Instead = instead
		w, observed, err := a.session.Look(ctx, false, session.CountVoters) // the promise depends on them
		if err != nil {
			return planned{}, err
		}
		w.Aside = true
		return planned{w, observed, planner.BuildRestart(w.Input(observed), wish)}, nil
	}})
}

// toRestart is what was named: nothing, a cluster, or a replica as plans name it.
func toRestart(t *regions.Topology, args []string) (planner.Restart, error) {
	if len(args) == 0 {
		return planner.Restart{}, nil
	}
	var clusters, replicas []string
	for _, c := range t.OrderedClusters() {
		clusters = append(clusters, c.Name)
	}
	name, _, one := strings.Cut(args[0], "/")
	if !slices.Contains(clusters, name) {
		return planner.Restart{}, failure.Invalid(fmt.Errorf("the topology has no cluster %q; it has: %s", name,
			strings.Join(clusters, ", ")))
	}
	if !one {
		return planner.Restart{Cluster: name}, nil
	}
	for _, r := range t.Replicas() {
		if r.ID.String() == args[0] {
			return planner.Restart{Cluster: name, Replica: r.ID}, nil
		}
		if r.ID.Cluster == name {
			replicas = append(replicas, r.ID.String())
		}
	}
	return planner.Restart{}, failure.Invalid(fmt.Errorf("the topology has no replica %q; %s has: %s", args[0], name,
		strings.Join(replicas, ", ")))
}
