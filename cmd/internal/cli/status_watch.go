package cli

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
)

const (
	// watchDebounce is how long to collect a burst of changes before refreshing.
	watchDebounce = 500 * time.Millisecond
	// watchPollInterval is the longest time between refreshes, because DNS records cannot be watched.
	watchPollInterval = 10 * time.Second
)

// watchStatus prints the status after every change, until it is interrupted. An interrupt is not an error.
func (a statusCmd) watchStatus(ctx context.Context) error {
	w, err := a.session.OpenClusters(ctx)
	if err != nil {
		return err
	}
	session.IncludeRemovedClusters(w)
	session.EnableVoterQuery(w)
	session.EnableCertMountChecks(w)
	w.Narration = io.Discard // progress messages would repeat and corrupt the live display
	display := a.outScreen
	if a.isDumbTerminal() {
		display = nil
	}
	watching := view.NewStatusWatcher(a.out, display, a.stdoutStyle(), a.wantsJSON())
	defer watching.Close()
	changed := w.WatchChanges(ctx)
	for {
		err := a.refreshStatus(ctx, w, watching)
		if errors.Is(context.Cause(ctx), session.ErrInterrupted) {
			return nil
		}
		if err != nil {
			return err
		}
		waitForNextRefresh(ctx, changed)
	}
}

func (a statusCmd) refreshStatus(ctx context.Context, w *session.Clusters, watching *view.StatusWatcher) error {
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return err
	}
	status := a.collectStatus(ctx, w, observed, w.VerifyClusterIdentities(slices.Clone(observed)))
	if err := a.addDNSStatus(ctx, w, observed, status); err != nil {
		return err
	}
	return watching.ShowStatus(status)
}

// waitForNextRefresh returns watchDebounce after the first change, and after watchPollInterval at the latest.
func waitForNextRefresh(ctx context.Context, changed <-chan struct{}) {
	poll, debounce := time.NewTimer(watchPollInterval), (<-chan time.Time)(nil)
	defer poll.Stop()
	for {
		select {
		case <-changed:
			if debounce == nil {
				debounce = time.After(watchDebounce)
			}
		case <-debounce:
			return
		case <-poll.C:
			return
		case <-ctx.Done():
			return
		}
	}
}
