package rollout

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// versionStep is the base of the steps that manage the database's data version, which follows the replicas' version unless it is pinned.
type versionStep struct{ stepBase }

// read returns the version that a hook prints, or "". If no replica could be queried, missing says what to wait for.
func (s versionStep) read(ctx context.Context, v view, hook kustomize.Hook) (version, missing string) {
	stdout, err := s.database().ask(ctx, v, hook)
	if err != nil {
		return "", fmt.Sprintf("the database to report its data version (%v)", err)
	}
	version, err = hook.Extract(stdout)
	if err != nil {
		return "", "" // no version is set
	}
	return version, ""
}

// byHand reports whether automatic upgrade finalization is disabled in the database.
func (s versionStep) byHand(ctx context.Context, v view) bool {
	how := s.Profile.Upgrade.Finalization.ByHand
	if how == nil {
		return false
	}
	policy, missing := s.read(ctx, v, how.Show)
	return policy != "" && missing == ""
}

func (s stepBase) recorded(v view) *regions.UpgradeRecord {
	record, _ := planner.UpgradeOpen(s.Topology, v.all())
	return record
}

// keepVersionStep pins the data at its current version. A pin that was set outside quorate is not recorded, so no run releases it.
type keepVersionStep struct{ versionStep }

func (h keepVersionStep) satisfied(ctx context.Context) (bool, string) {
	v := h.observeAll(ctx, h.clusters())
	if h.recorded(v) == nil && h.byHand(ctx, v) {
		return true, "automatic upgrade finalization is already disabled in the database"
	}
	kept, _ := h.read(ctx, v, h.Profile.Upgrade.Finalization.Held)
	if kept == "" || h.recorded(v) != nil && !h.recordedEverywhere(v) {
		return false, ""
	}
	return true, "the data version is already pinned at " + kept
}

func (h keepVersionStep) recordedEverywhere(v view) bool {
	for _, cluster := range h.clusters() {
		if v.states[cluster].Record.Upgrade == nil {
			return false
		}
	}
	return true
}

// perform records the pin before setting it. Releasing a pin that was never set is harmless, but an unrecorded pin would stay forever.
func (h keepVersionStep) perform(ctx context.Context) error {
	how, version, v := h.Profile.Upgrade.Finalization, "", view{}
	err := h.waits().poll(ctx, wait{
		clusters: h.clusters(), deadline: h.timeout(), recheck: time.Second,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			missing := ""
			v = h.observeAll(ctx, h.clusters())
			if version, missing = h.read(ctx, v, how.Version); missing == "" && version == "" {
				missing = "the previous database upgrade to be finalized. Finalization can be blocked by " + how.Blocked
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
	if err := h.intend("keep the data at version "+version, v); err != nil {
		return err
	}
	if err := h.database().recordUpgrade(ctx, &regions.UpgradeRecord{From: version, Run: h.Run}); err != nil {
		return err
	}
	return h.database().change(ctx, v, how.Hold, version)
}

// upgradedStep records when the last replica was updated.
type upgradedStep struct{ stepBase }

func (u upgradedStep) perform(ctx context.Context) error {
	v := u.observeAll(ctx, u.clusters())
	upgrade := u.recorded(v)
	if upgrade == nil {
		return nil // quorate did not pin the version
	}
	if err := u.intend(u.step.Summary, v); err != nil {
		return err
	}
	since := *upgrade
	since.Since = u.Now().UTC()
	return u.database().recordUpgrade(ctx, &since)
}
