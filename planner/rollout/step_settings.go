package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/kustomize"
)

// settingsStep sets the profile's database settings that still have their default values.
type settingsStep struct{ stepBase }

func (s settingsStep) satisfied(ctx context.Context) (bool, string) {
	due, err := s.due(ctx, s.observeAll(ctx, s.clusters()))
	return err == nil && len(due) == 0, "all database settings are already set"
}

func (s settingsStep) due(ctx context.Context, v view) ([]kustomize.Setting, error) {
	var out []kustomize.Setting
	for _, setting := range s.Profile.Settings {
		stdout, err := s.database().ask(ctx, v, setting.Show)
		if err != nil {
			return nil, fmt.Errorf("cannot read a database setting: %w", err)
		}
		if _, err := setting.Show.Extract(stdout); err == nil {
			out = append(out, setting)
		}
	}
	return out, nil
}

func (s settingsStep) perform(ctx context.Context) error {
	v := s.observeAll(ctx, s.clusters())
	due, err := s.due(ctx, v)
	if err != nil {
		return err
	}
	if err := s.intend(s.step.Summary, v); err != nil {
		return err
	}
	for _, setting := range due {
		if err := s.database().change(ctx, v, setting.Set, ""); err != nil {
			return err
		}
	}
	return nil
}
