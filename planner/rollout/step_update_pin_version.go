package rollout

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// dataVersionStep is the base of the steps that manage the database's data version, which follows the replicas' version unless it is
// pinned.
type dataVersionStep struct{ stepBase }

// queryVersion returns the version that a hook prints, or "". If no replica could be queried, missing says what to wait for.
func (s dataVersionStep) queryVersion(ctx context.Context, v clusterSnapshot, hook profiles.Hook) (version, missing string) {
	stdout, err := s.databaseClient().runQueryHook(ctx, v, hook)
	if err != nil {
		return "", fmt.Sprintf("the database to report its data version (retrying after an error: %v)", err)
	}
	version, err = hook.Extract(stdout)
	if err != nil {
		return "", "" // no version is set
	}
	return version, ""
}

// isManualFinalization reports whether automatic upgrade finalization is disabled in the database.
func (s dataVersionStep) isManualFinalization(ctx context.Context, v clusterSnapshot) bool {
	config := s.run.Profile.Upgrade.Finalization.Manual
	if config == nil {
		return false
	}
	policy, missing := s.queryVersion(ctx, v, config.Show)
	return policy != "" && missing == ""
}

func (s stepBase) recordedUpgrade(v clusterSnapshot) *regions.UpgradeRecord {
	record, _ := planner.UnfinalizedUpgrade(s.run.Topology, v.sortedStates())
	return record
}

// pinDataVersionStep pins the data at its current version. A pin that was set outside quorate is not recorded, so no run releases it.
type pinDataVersionStep struct{ dataVersionStep }

func (h pinDataVersionStep) isAlreadyDone(ctx context.Context) (bool, string) {
	v, err := h.run.observeAll(ctx, h.run.activeClusters())
	if err != nil {
		return false, ""
	}
	if h.recordedUpgrade(v) == nil && h.isManualFinalization(ctx, v) {
		return true, "automatic upgrade finalization is already disabled in the database"
	}
	pinned, _ := h.queryVersion(ctx, v, h.run.Profile.Upgrade.Finalization.Pinned)
	if pinned == "" || h.recordedUpgrade(v) != nil && !h.isRecordedEverywhere(v) {
		return false, ""
	}
	return true, "the data version is already pinned at " + pinned
}

func (h pinDataVersionStep) isRecordedEverywhere(v clusterSnapshot) bool {
	for _, cluster := range h.run.activeClusters() {
		if v.states[cluster].Stored.Upgrade == nil {
			return false
		}
	}
	return true
}

// performStep records the pin before setting it. Releasing a pin that was never set is harmless, but an unrecorded pin would stay forever.
func (h pinDataVersionStep) performStep(ctx context.Context) error {
	config, version, v := h.run.Profile.Upgrade.Finalization, "", clusterSnapshot{}
	err := h.waiter().pollUntil(ctx, waitSpec{
		clusters: h.run.activeClusters(), timeout: h.waitTimeout(), pollInterval: time.Second,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			missing := ""
			var err error
			if v, err = h.run.observeAll(ctx, h.run.activeClusters()); err != nil {
				return nil, err
			}
			if version, missing = h.queryVersion(ctx, v, config.Version); missing == "" && version == "" {
				missing = "the previous database upgrade to be finalized. Finalization can be blocked by " + config.Blocked
			}
			if missing != "" {
				return []string{missing}, nil
			}
			return nil, nil
		},
	})
	if err != nil {
		return err
	}
	if err := h.journalIntent(ctx, "keep the data at version "+version, v); err != nil {
		return err
	}
	if err := h.databaseClient().recordUpgrade(ctx, &regions.UpgradeRecord{From: version, Run: h.run.Run}); err != nil {
		return err
	}
	return h.databaseClient().runMutatingHook(ctx, v, config.Pin, version)
}

// recordUpgradeTimeStep records when the last replica was updated.
type recordUpgradeTimeStep struct{ stepBase }

func (u recordUpgradeTimeStep) performStep(ctx context.Context) error {
	v, err := u.waitForRead(ctx, u.run.activeClusters())
	if err != nil {
		return err
	}
	upgrade := u.recordedUpgrade(v)
	if upgrade == nil {
		return nil // quorate did not pin the version
	}
	if err := u.journalIntent(ctx, u.step.Summary, v); err != nil {
		return err
	}
	updated := *upgrade
	updated.Since = u.run.Now().UTC()
	return u.databaseClient().recordUpgrade(ctx, &updated)
}
