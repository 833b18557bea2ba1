package rollout

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// finalizeUpgradeStep unpins the data version and waits until it matches the replicas' version. With automatic finalization disabled, it
// does so only on request.
type finalizeUpgradeStep struct{ dataVersionStep }

func (f finalizeUpgradeStep) isAlreadyDone(ctx context.Context) (bool, string) {
	v, err := f.run.observeAll(ctx, f.run.activeClusters())
	if err != nil || f.recordedUpgrade(v) != nil {
		return false, ""
	}
	want := f.step.Payload.Version
	switch version, _ := f.queryVersion(ctx, v, f.run.Profile.Upgrade.Finalization.Version); {
	case f.step.Payload.IsRequested:
		return version == want, "the data version is already " + want
	case version != want && f.isManualFinalization(ctx, v):
		f.emitManualFinalizationNote()
	}
	return true, "quorate has not pinned the data version"
}

func (f finalizeUpgradeStep) emitManualFinalizationNote() {
	f.run.emitEvent(Event{
		Type: EventNote, Step: f.step.ID, Message: "automatic upgrade finalization is disabled in the database. You can roll back to " +
			"the previous version until you run `quorate finalize`",
	})
}

func (f finalizeUpgradeStep) performStep(ctx context.Context) error {
	v, err := f.waitForRead(ctx, f.run.activeClusters())
	if err != nil {
		return err
	}
	if err := f.journalIntent(ctx, f.step.Summary, v); err != nil || f.recordedUpgrade(v) == nil {
		return err // any pin was set outside quorate
	}
	return f.databaseClient().runMutatingHook(ctx, v, f.run.Profile.Upgrade.Finalization.Unpin, "")
}

// slowFinalizationPollInterval applies once a finalization has exceeded the usual timeout.
const slowFinalizationPollInterval = 30 * time.Second

// verifyStep waits for the usual timeout. It then keeps waiting only if there is no known blocker, since the database may still be
// migrating.
func (f finalizeUpgradeStep) verifyStep(ctx context.Context) error {
	v, err := f.waitForRead(ctx, f.run.activeClusters())
	if err != nil {
		return err
	}
	manual := f.isManualFinalization(ctx, v)
	if manual && !f.step.Payload.IsRequested {
		f.emitManualFinalizationNote()
		return f.databaseClient().recordUpgrade(ctx, nil)
	}
	if pinned, _ := f.queryVersion(ctx, v, f.run.Profile.Upgrade.Finalization.Pinned); pinned != "" {
		return fmt.Errorf("cannot finalize the upgrade: a database setting that quorate did not set pins the data version at %s. Reset "+
			"that setting in the database, then re-run the command", pinned)
	}
	w := finalizationWaiter{finalizeUpgradeStep: f, manual: manual}
	err = w.waitForDataVersion(ctx, f.waitTimeout(), time.Second)
	if duration := f.run.Profile.Upgrade.Finalization.ParsedMaxDuration(); err != nil && w.behind && duration > f.waitTimeout() &&
		ctx.Err() == nil {
		if found := f.findFinalizationBlocker(ctx); found != "" {
			return fmt.Errorf("%w: %s", err, found)
		}
		err = w.waitForDataVersion(ctx, duration, slowFinalizationPollInterval)
	}
	if err != nil {
		return err
	}
	return f.databaseClient().recordUpgrade(ctx, nil)
}

// findFinalizationBlocker returns the first blocker that the database reports, or "".
func (f finalizeUpgradeStep) findFinalizationBlocker(ctx context.Context) string {
	v, err := f.run.observeAll(ctx, f.run.activeClusters())
	if err != nil {
		return ""
	}
	for _, obstacle := range f.run.Profile.Upgrade.Finalization.Blockers {
		if !obstacle.Blocking {
			continue
		}
		stdout, err := f.databaseClient().runQueryHook(ctx, v, obstacle.Hook)
		if found := obstacle.ParseWarnings(stdout); err == nil && len(found) > 0 {
			return found[0]
		}
	}
	return ""
}

type finalizationWaiter struct {
	finalizeUpgradeStep
	manual bool // automatic finalization is disabled, so a statement must trigger it
	behind bool // at the last check the data version had not reached the target
}

func (w *finalizationWaiter) waitForDataVersion(ctx context.Context, deadline, recheck time.Duration) error {
	// empty if the image tag has no version; the database then finalizes when it can
	config, want := w.run.Profile.Upgrade.Finalization, w.step.Payload.Version
	return w.waiter().pollUntil(ctx, waitSpec{
		clusters: w.run.activeClusters(), timeout: deadline, pollInterval: recheck,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			v, err := w.run.observeAll(ctx, w.run.activeClusters())
			if err != nil {
				return nil, err
			}
			version, missing := w.queryVersion(ctx, v, config.Version)
			if w.manual && missing == "" && version != want {
				if err := w.runFinalizeStatement(ctx, v); err != nil {
					return pendingIfRetryable(err, w.step.Cluster)
				}
				version, missing = w.queryVersion(ctx, v, config.Version)
			}
			behind := missing == "" && want != "" && version != want
			if ctx.Err() == nil { // otherwise the deadline interrupted this check
				w.behind = behind
			}
			switch {
			case missing != "":
				return []string{missing}, nil
			case behind:
				return []string{fmt.Sprintf("the data version to reach %s (possible blockers: %s)", want, config.Blocked)}, nil
			}
			return nil, nil
		},
	})
}

// runFinalizeStatement finalizes the upgrade now. The statement returns when that is done; if the response is lost, repeating it waits
// for the rest.
func (w *finalizationWaiter) runFinalizeStatement(ctx context.Context, v clusterSnapshot) error {
	want := w.step.Payload.Version
	if want == "" {
		return errors.New("cannot derive the target data version from the image tag. Finalize the upgrade manually in the database")
	}
	result, err := w.databaseClient().execOnFirstReady(ctx, v, w.run.Profile.Upgrade.Finalization.Manual.Finalize, want)
	w.behind = err != nil
	switch {
	case err != nil:
		return pendingError(fmt.Sprintf("the database to confirm data version %s (retrying after an error: %v)", want, err))
	case result.ExitCode != 0:
		return fmt.Errorf("the database refused to finalize the upgrade: %s", firstLine(result.Stderr+result.Stdout))
	}
	return w.journalWrite("database", "")
}
