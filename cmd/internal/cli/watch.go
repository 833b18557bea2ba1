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
	// watchCalm is how long to collect a burst of changes before refreshing.
	watchCalm = 500 * time.Millisecond
	// watchPatience is the longest time between refreshes, because DNS records cannot be watched.
	watchPatience = 10 * time.Second
)

// watchStatus prints the status after every change, until it is interrupted. An interrupt is not an error.
func (a statusCmd) watchStatus(ctx context.Context) error {
	w, err := a.session.Open(ctx)
	if err != nil {
		return err
	}
	session.SeeLeavers(w)
	session.CountVoters(w)
	session.MissCertificates(w)
	w.Narration = io.Discard // progress messages would repeat and corrupt the live display
	display := a.outScreen
	if a.dumb() {
		display = nil
	}
	watching := view.NewWatching(a.out, display, a.style(), a.json())
	defer watching.Close()
	changed := w.Changes(ctx)
	for {
		err := a.lookAndShow(ctx, w, watching)
		if errors.Is(context.Cause(ctx), session.ErrInterrupted) {
			return nil
		}
		if err != nil {
			return err
		}
		settle(ctx, changed)
	}
}

func (a statusCmd) lookAndShow(ctx context.Context, w *session.Clusters, watching *view.Watching) error {
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return err
	}
	status := a.seen(ctx, w, observed, w.WrongClusters(slices.Clone(observed)))
	if err := a.nameStatus(ctx, w, observed, status); err != nil {
		return err
	}
	return watching.Show(status)
}

// settle returns watchDebounce after the first change, and after watchPollInterval at the latest.
func settle(ctx context.Context, changed <-chan struct{}) {
	patience, calm := time.NewTimer(watchPatience), (<-chan time.Time)(nil)
	defer patience.Stop()
	for {
		select {
		case <-changed:
			if calm == nil {
				calm = time.After(watchCalm)
			}
		case <-calm:
			return
		case <-patience.C:
			return
		case <-ctx.Done():
			return
		}
	}
}
