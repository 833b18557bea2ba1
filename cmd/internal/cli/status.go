package cli

import (
	"cmp"
	"context"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/fullness"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
)

type statusCmd struct{ *app }

func statusCommand(a *app) *cobra.Command {
	c := statusCmd{a}
	var watch bool
	cmd := &cobra.Command{
		Use: "status", SuggestFor: []string{"rollout status"},
		Short: "Show the health, replicas and fault tolerance of the database",
		Long: "Show the current state of the deployment in all clusters.\n\n" +
			"The first line gives the overall state and, if action is needed, the command to run. In JSON output, the `state` field has " +
			"the corresponding code. The details show each cluster's replicas and why any are not ready, their DNS records, the lock " +
			"holder, the current fault tolerance, the highest disk usage, and PVCs that differ from the topology.\n\n" +
			"The command is read-only and takes no lock. It exits with code 17 if a cluster is unreachable.\n\n" +
			"With --watch, the output updates in place in a terminal. Otherwise, each change prints a new block or a line of JSON. " +
			"Ctrl-C exits with code 0.",
		Example: "  quorate status\n  quorate status --watch\n  quorate status -o json",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if watch {
				return c.watchStatus(cmd.Context())
			}
			return c.status(cmd.Context())
		},
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "update the status after every change, until interrupted")
	return cmd
}

func (a statusCmd) status(ctx context.Context) error {
	w, observed, err := a.session.Look(ctx, false, session.CountVoters, session.MissCertificates)
	if err != nil {
		return err
	}
	// cloned, so that a mismatched cluster in an evacuated region is not marked unreachable
	wrong := w.WrongClusters(slices.Clone(observed))
	status := a.seen(ctx, w, observed, wrong)
	status.WayOut = a.session.WayOut(ctx, w, observed)
	nameErr := a.nameStatus(ctx, w, observed, status)
	if a.json() {
		if err := status.JSON(a.out); err != nil {
			return err
		}
	} else {
		status.Text(a.out, a.style())
	}
	silence := session.SilenceShown(observed)
	if silence != nil {
		silence = session.RestoreFirst(silence, status.Restorable(), nextStep(silence))
	}
	return cmp.Or(wrong, silence, nameErr)
}

// seen builds the status from the observations and database queries. mismatchErr reports clusters whose UID differs from the recorded
// one.
func (a statusCmd) seen(ctx context.Context, w *session.Clusters, observed []planner.Observation, wrong error) *view.Status {
	full := make(chan *fullness.Report, 1)
	go func(observed []planner.Observation) { full <- w.AskFullness(ctx, observed) }(observed)
	if in := w.Input(observed); planner.AsksMembers(in) || planner.ChecksCorruption(in) {
		observed = w.AskMembers(ctx, observed)
	}
	status := view.NewStatus(w.Topology, observed, a.now(), w.Rules(ctx, observed)...)
	if wrong != nil {
		status.Wrong = wrong.Error()
	}
	status.Wanted, status.Removes = planner.SetsDigest(w.Desired), w.Profile.Members.CanRemove()
	if file := a.settings.GetString("file"); filepath.Base(file) != defaultTopology {
		status.File = file
	}
	unwell, asked := w.Unwell(ctx, observed)
	status.Unwell, status.Unasked = unwell, !asked
	status.Corruption = planner.FindCorruption(w.Input(observed))
	status.CompareVolumes(w.Desired)
	status.Fullness = <-full
	status.Died = func(run string) bool { return a.session.Died(w.Topology.Metadata.Name, run) }
	return status
}

// nameStatus looks up the DNS names of all replicas. If no DNS server is configured, this process serves the names itself in a sandbox,
// and skips the check elsewhere.
func (a statusCmd) nameStatus(ctx context.Context, w *session.Clusters, observed []planner.Observation, status *view.Status) error {
	if !canAsk(w, observed) {
		status.Authority = "DNS records were not checked: the topology does not configure a DNS server to query"
		return nil
	}
	nameServer, where, end, err := w.Authority(ctx, observed)
	if err != nil {
		status.Authority = err.Error()
		return nil
	}
	status.Authority = where
	status.AskNames(func(name string) ([]string, error) { return nameServer.Lookup(ctx, name) })
	return end()
}

func canAsk(w *session.Clusters, observed []planner.Observation) bool {
	if _, _, standing := w.Zone().Standing(planner.Answering(observed)); standing {
		return true
	}
	for _, o := range observed {
		if o.Unreachable != "" || !o.State.Sandbox {
			return false
		}
	}
	return true
}
