package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/internal/profiles"
)

// applySettingsStep sets the profile's database settings that still have their default values.
type applySettingsStep struct{ stepBase }

func (s applySettingsStep) isAlreadyDone(ctx context.Context) (bool, string) {
	v, err := s.run.observeAll(ctx, s.run.activeClusters())
	if err != nil {
		return false, ""
	}
	unset, err := s.findUnsetSettings(ctx, v)
	return err == nil && len(unset) == 0, "all database settings are already set"
}

func (s applySettingsStep) findUnsetSettings(ctx context.Context, v clusterSnapshot) ([]profiles.Setting, error) {
	var out []profiles.Setting
	for _, setting := range s.run.Profile.Settings {
		stdout, err := s.databaseClient().runQueryHook(ctx, v, setting.Show)
		if err != nil {
			return nil, fmt.Errorf("cannot read a database setting: %w", err)
		}
		if _, err := setting.Show.Extract(stdout); err == nil {
			out = append(out, setting)
		}
	}
	return out, nil
}

func (s applySettingsStep) performStep(ctx context.Context) error {
	v, err := s.waitForRead(ctx, s.run.activeClusters())
	if err != nil {
		return err
	}
	unset, err := s.findUnsetSettings(ctx, v)
	if err != nil {
		return err
	}
	if err := s.journalIntent(ctx, s.step.Summary, v); err != nil {
		return err
	}
	for _, setting := range unset {
		if err := s.databaseClient().runMutatingHook(ctx, v, setting.Set, ""); err != nil {
			return err
		}
	}
	return nil
}
