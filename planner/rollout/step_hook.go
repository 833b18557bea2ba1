package rollout

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// finalizes wraps the action of a step that only exists for databases whose upgrades can be taken back for a while.
func finalizes(run func(stepBase) action) func(stepBase) action {
	return func(b stepBase) action {
		if b.Profile.Upgrade.Finalization == nil {
			return nil
		}
		return run(b)
	}
}

// errNobodyUp: no replica could be asked.
var errNobodyUp = errors.New("no replica is ready")

// anywhere runs a hook in the first replica that is up, in rollout order: its answer or its effect is the same in all.
// about is what {target} stands for.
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

// ask runs a hook that changes nothing, for what it prints; an error says why there is no answer.
func (d database) ask(ctx context.Context, v view, hook kustomize.Hook) (string, error) {
	result, err := d.anywhere(ctx, v, hook, "")
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("exit code %d: %s", result.ExitCode, firstLine(result.Stderr+result.Stdout))
	}
	return result.Stdout, err
}

// change runs a hook that changes the database, once, and fails with what it said. The intent is in the journal.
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

// recordUpgrade changes what every cluster has on record of an upgrade that can be taken back; nil removes it.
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
