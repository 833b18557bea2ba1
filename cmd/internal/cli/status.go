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

// statusCmd is one call of `quorate status`.
type statusCmd struct{ *app }

func statusCommand(a *app) *cobra.Command {
	c := statusCmd{a}
	var watch bool
	cmd := &cobra.Command{
		Use: "status", SuggestFor: []string{"rollout status"},
		Short: "Show all replicas, who has the lock, and which failures the system survives now",
		Long: "status asks every cluster, changes nothing, and takes no lock. It begins with one sentence: what matters most now, and\n" +
			"the command that helps. Then it shows the replicas of each cluster and why one is not ready, whether the name server\n" +
			"answers their names, who has the lock, and which failures the system survives now, how full the fullest disk is, and\n" +
			"which volumes are not as the topology says. In JSON, `state` has that sentence as a code. It exits 17 if a cluster does\n" +
			"not answer. With --watch it keeps running: on a terminal it updates in place, elsewhere it prints a new block (or a line\n" +
			"of JSON) after each change. An interrupt ends it with exit code 0.",
		Example: "  quorate status\n" +
			"  quorate status --watch\n" +
			"  quorate status --output json",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if watch {
				return c.watchStatus(cmd.Context())
			}
			return c.status(cmd.Context())
		},
	}
	cmd.Flags().BoolVarP(&watch, "watch", "w", false, "show the status again after every change, until interrupted")
	return cmd
}

func (a statusCmd) status(ctx context.Context) error {
	w, observed, err := a.session.Look(ctx, false, session.CountVoters, session.MissCertificates)
	if err != nil {
		return err
	}
	wrong := session.WrongClusters(w, slices.Clone(observed)) // a wrong one in an evacuated region stays as it was seen
	status := a.seen(ctx, w, observed, wrong)
	status.WayOut = session.WayOut(ctx, a.session, w, observed)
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

// seen collects what was seen. wrong is the error of clusters that are not the ones on record.
func (a statusCmd) seen(ctx context.Context, w *session.Clusters, observed []planner.Observation, wrong error) *view.Status {
	full := make(chan *fullness.Report, 1)
	go func(observed []planner.Observation) { full <- session.AskFullness(ctx, w, observed) }(observed)
	if in := w.Input(observed); planner.AsksMembers(in) || planner.ChecksCorruption(in) {
		observed = session.AskMembers(ctx, w, observed)
	}
	status := view.NewStatus(w.Topology, observed, a.now(), session.Rules(ctx, w, observed)...)
	if wrong != nil {
		status.Wrong = wrong.Error()
	}
	status.Wanted, status.Removes = planner.SetsDigest(w.Desired), w.Profile.Members.CanRemove()
	if file := a.settings.GetString("file"); filepath.Base(file) != defaultTopology {
		status.File = file
	}
	unwell, asked := session.Unwell(ctx, w, observed)
	status.Unwell, status.Unasked = unwell, !asked
	status.Corruption = planner.FindCorruption(w.Input(observed))
	status.CompareVolumes(w.Desired)
	status.Fullness = <-full
	status.Died = func(run string) bool { return session.Died(a.session, w.Topology.Metadata.Name, run) }
	return status
}

// nameStatus asks the name server for the names of all replicas. In a sandbox without a permanent name server this process
// answers the names itself, and says so; elsewhere no check is made.
func (a statusCmd) nameStatus(ctx context.Context, w *session.Clusters, observed []planner.Observation, status *view.Status) error {
	if !canAsk(w, observed) {
		status.Authority = "names were not checked: the topology names no name server to ask"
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
