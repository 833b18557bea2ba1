package rollout

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// versionStep is a step about the version of the database's data, which follows that of the replicas unless it is kept
// at an earlier one.
type versionStep struct{ stepBase }

// read returns the version that a hook reads; empty if it finds none. If no replica could be asked, missing says what
// to wait for.
func (s versionStep) read(ctx context.Context, v view, hook kustomize.Hook) (version, missing string) {
	stdout, err := s.database().ask(ctx, v, hook)
	if err != nil {
		return "", fmt.Sprintf("the database to report its data version (%v)", err)
	}
	version, err = hook.Extract(stdout)
	if err != nil {
		return "", "" // it has none now
	}
	return version, ""
}

// byHand tells whether people have set the database not to finalize upgrades by itself.
func (s versionStep) byHand(ctx context.Context, v view) bool {
	how := s.Profile.Upgrade.Finalization.ByHand
	if how == nil {
		return false
	}
	policy, missing := s.read(ctx, v, how.Show)
	return policy != "" && missing == ""
}

// recorded is the upgrade that the clusters have on record.
func (s stepBase) recorded(v view) *regions.UpgradeRecord {
	record, _ := planner.UpgradeOpen(s.Topology, v.all())
	return record
}

// keepVersionStep keeps the data at the version that it has. If somebody else keeps it there already, that is left to
// them: it is not on record, so no run releases it.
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

// perform records this before it does it. If it is on record but was not done, it is released for nothing; if it were
// done but not on record, it would stay for good.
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
		return nil // whoever keeps the data at its version releases it
	}
	if err := u.intend(u.step.Summary, v); err != nil {
		return err
	}
	since := *upgrade
	since.Since = u.Now().UTC()
	return u.database().recordUpgrade(ctx, &since)
}
