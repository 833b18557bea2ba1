package rollout

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// requiresFinalization wraps an action's constructor so that it returns nil if the profile has no upgrade finalization.
func requiresFinalization(run func(stepBase) stepAction) func(stepBase) stepAction {
	return func(b stepBase) stepAction {
		if b.run.Profile.Upgrade.Finalization == nil {
			return nil
		}
		return run(b)
	}
}

var errNoReadyReplica = errors.New("no replica is ready")

// execOnFirstReady runs a hook that has the same result on every replica in the first ready one, in rollout order. target replaces
// {target}.
func (d databaseClient) execOnFirstReady(ctx context.Context, v clusterSnapshot, hook profiles.Hook, target string) (dboutput.Output,
	error,
) {
	for _, cluster := range d.run.activeClusters() {
		id, found := firstReadyReplica(v.states[cluster])
		if !found {
			continue
		}
		argv, err := hook.CommandFor(d.advertisedHost(id), d.run.Profile.SeedPort, target)
		if err != nil {
			return dboutput.Output{}, err
		}
		return d.execInReplica(ctx, id, argv, hook.TimeoutDuration())
	}
	return dboutput.Output{}, errNoReadyReplica
}

// runQueryHook runs a read-only hook and returns its output.
func (d databaseClient) runQueryHook(ctx context.Context, v clusterSnapshot, hook profiles.Hook) (string, error) {
	result, err := d.execOnFirstReady(ctx, v, hook, "")
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("exit code %d: %s", result.ExitCode, firstLine(result.Stderr+result.Stdout))
	}
	return result.Stdout, err
}

// runMutatingHook runs a hook once, and fails with its output. The caller has journaled the intent.
func (d databaseClient) runMutatingHook(ctx context.Context, v clusterSnapshot, hook profiles.Hook, target string) error {
	result, err := d.execOnFirstReady(ctx, v, hook, target)
	if err != nil {
		return err
	}
	if !result.Succeeded(hook) {
		return fmt.Errorf("the database rejected the command with exit code %d: %s", result.ExitCode,
			firstLine(result.Stderr+result.Stdout))
	}
	return d.journalWrite("database", "")
}

// recordUpgrade records an unfinalized upgrade in every cluster. nil removes the entry.
func (d databaseClient) recordUpgrade(ctx context.Context, upgrade *regions.UpgradeRecord) error {
	for _, cluster := range d.run.activeClusters() {
		err := d.run.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
			r.Upgrade = upgrade
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot record the upgrade in the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}
