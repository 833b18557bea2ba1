package rollout

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// finalizeStep unpins the data version and waits until it matches the replicas' version. With automatic finalization disabled, it does so
// only on request.
type finalizeStep struct{ versionStep }

func (f finalizeStep) satisfied(ctx context.Context) (bool, string) {
	v := f.observeAll(ctx, f.clusters())
	if len(v.silent(f.clusters())) > 0 || f.recorded(v) != nil {
		return false, ""
	}
	want := f.step.Payload.Version
	switch version, _ := f.read(ctx, v, f.Profile.Upgrade.Finalization.Version); {
	case f.step.Payload.Asked:
		return version == want, "the data version is already " + want
	case version != want && f.byHand(ctx, v):
		f.leaves()
	}
	return true, "quorate has not pinned the data version"
}

func (f finalizeStep) leaves() {
	f.emit(Event{
		Type: EventNote, Step: f.step.ID, Message: "automatic upgrade finalization is disabled in the database. You can roll back to " +
			"the previous version until you run `quorate finalize`",
	})
}

func (f finalizeStep) perform(ctx context.Context) error {
	v := f.observeAll(ctx, f.clusters())
	if err := f.intend(f.step.Summary, v); err != nil || f.recorded(v) == nil {
		return err // any pin was set outside quorate
	}
	return f.database().change(ctx, v, f.Profile.Upgrade.Finalization.Release, "")
}

// slowRecheck applies once a finalization has exceeded the usual timeout.
const slowRecheck = 30 * time.Second

// verify waits for the usual timeout. It then keeps waiting only if there is no known blocker, since the database may still be migrating.
func (f finalizeStep) verify(ctx context.Context) error {
	v := f.observeAll(ctx, f.clusters())
	hand := f.byHand(ctx, v)
	if hand && !f.step.Payload.Asked {
		f.leaves()
		return f.database().recordUpgrade(ctx, nil)
	}
	if kept, _ := f.read(ctx, v, f.Profile.Upgrade.Finalization.Held); kept != "" {
		return fmt.Errorf("cannot finalize the upgrade: a database setting that quorate did not set pins the data version at %s. Reset "+
			"that setting in the database, then re-run the command", kept)
	}
	w := finalizing{finalizeStep: f, hand: hand}
	err := w.await(ctx, f.timeout(), time.Second)
	if lasts := f.Profile.Upgrade.Finalization.LastsDuration(); err != nil && w.late && lasts > f.timeout() && ctx.Err() == nil {
		if found := f.inTheWay(ctx); found != "" {
			return fmt.Errorf("%w: %s", err, found)
		}
		err = w.await(ctx, lasts, slowRecheck)
	}
	if err != nil {
		return err
	}
	return f.database().recordUpgrade(ctx, nil)
}

// inTheWay returns the first blocker that the database reports, or "".
func (f finalizeStep) inTheWay(ctx context.Context) string {
	v := f.observeAll(ctx, f.clusters())
	for _, obstacle := range f.Profile.Upgrade.Finalization.Obstacles {
		if !obstacle.Stops {
			continue
		}
		stdout, err := f.database().ask(ctx, v, obstacle.Hook)
		if found := obstacle.Found(stdout); err == nil && len(found) > 0 {
			return found[0]
		}
	}
	return ""
}

type finalizing struct {
	finalizeStep
	hand bool // automatic finalization is disabled, so a statement must trigger it
	late bool // at the last check the data version had not reached the target
}

func (w *finalizing) await(ctx context.Context, deadline, recheck time.Duration) error {
	// empty if the image tag has no version; the database then finalizes when it can
	how, want := w.Profile.Upgrade.Finalization, w.step.Payload.Version
	return w.waits().poll(ctx, wait{
		clusters: w.clusters(), deadline: deadline, recheck: recheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			v := w.observeAll(ctx, w.clusters())
			version, missing := w.read(ctx, v, how.Version)
			if w.hand && missing == "" && version != want {
				if err := w.byStatement(ctx, v); err != nil {
					return retryChanged(err, w.step.Cluster)
				}
				version, missing = w.read(ctx, v, how.Version)
			}
			behind := missing == "" && want != "" && version != want
			if ctx.Err() == nil { // otherwise the deadline interrupted this check
				w.late = behind
			}
			switch {
			case missing != "":
				return []string{missing}, nil
			case behind:
				return []string{fmt.Sprintf("the data version to reach %s (possible blockers: %s)", want, how.Blocked)}, nil
			}
			return nil, nil
		},
	})
}

// byStatement finalizes the upgrade now. The statement returns when that is done; if the response is lost, repeating it waits for the
// rest.
func (w *finalizing) byStatement(ctx context.Context, v view) error {
	want := w.step.Payload.Version
	if want == "" {
		return errors.New("cannot derive the target data version from the image tag. Finalize the upgrade manually in the database")
	}
	result, err := w.database().anywhere(ctx, v, w.Profile.Upgrade.Finalization.ByHand.Finalize, want)
	w.late = err != nil
	switch {
	case err != nil:
		return notYet(fmt.Sprintf("the database to confirm data version %s (%v)", want, err))
	case result.ExitCode != 0:
		return fmt.Errorf("the database refused to finalize the upgrade: %s", firstLine(result.Stderr+result.Stdout))
	}
	return w.wrote("database", "")
}
