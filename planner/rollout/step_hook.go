package rollout

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// finalizes wraps an action's constructor so that it returns nil if the profile has no upgrade finalization.
func finalizes(run func(stepBase) action) func(stepBase) action {
	return func(b stepBase) action {
		if b.Profile.Upgrade.Finalization == nil {
			return nil
		}
		return run(b)
	}
}

var errNobodyUp = errors.New("no replica is ready")

// anywhere runs a hook that has the same result on every replica in the first ready one, in rollout order. target replaces {target}.
func (d database) anywhere(ctx context.Context, v view, hook kustomize.Hook, about string) (answers.Output, error) {
	for _, cluster := range d.clusters() {
		id, found := firstUp(v.states[cluster])
		if !found {
			continue
		}
		argv, err := hook.CommandFor(d.dialled(id), d.Profile.SeedPort, about)
		if err != nil {
			return answers.Output{}, err
		}
		return d.exec(ctx, id, argv, hook.TimeoutDuration())
	}
	return answers.Output{}, errNobodyUp
}

// ask runs a read-only hook and returns its output.
func (d database) ask(ctx context.Context, v view, hook kustomize.Hook) (string, error) {
	result, err := d.anywhere(ctx, v, hook, "")
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("exit code %d: %s", result.ExitCode, firstLine(result.Stderr+result.Stdout))
	}
	return result.Stdout, err
}

// change runs a hook once, and fails with its output. The caller has journaled the intent.
func (d database) change(ctx context.Context, v view, hook kustomize.Hook, about string) error {
	result, err := d.anywhere(ctx, v, hook, about)
	if err != nil {
		return err
	}
	if !result.Succeeded(hook) {
		return fmt.Errorf("the database rejected the command with exit code %d: %s", result.ExitCode,
			firstLine(result.Stderr+result.Stdout))
	}
	return d.wrote("database", "")
}

// recordUpgrade records an unfinalized upgrade in every cluster. nil removes the entry.
func (d database) recordUpgrade(ctx context.Context, upgrade *regions.UpgradeRecord) error {
	for _, cluster := range d.clusters() {
		err := d.Records.Update(ctx, cluster, func(r *regions.Record) error {
			r.Upgrade = upgrade
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot record the upgrade in the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}
