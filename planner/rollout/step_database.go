package rollout

import (
	"context"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// initStep initialises the database once. It first records the intent in every cluster, always for the same replica (seed 0, whose volume
// decides), so that a crash in between is detected. Resuming is safe, because the command reports that the database is already
// initialised. The step does not run if any cluster records a database or is unreachable.
type initStep struct{ stepBase }

func (i initStep) target() regions.ReplicaID { return i.step.Payload.Targets[0] }

func (i initStep) perform(ctx context.Context) error {
	seen, err := i.clear(ctx)
	if err != nil {
		return err
	}
	if err := i.intend("initialise in "+i.target().String(), seen); err != nil {
		return err
	}
	if err := i.database().record(ctx, func(d *regions.DatabaseRecord) {
		d.IntentRun, d.IntentReplica = i.Run, i.target().String()
	}); err != nil {
		return err
	}
	return i.initialise(ctx)
}

// clear waits until every cluster confirms that it has no database and, if the database never served, until every replica runs and has
// its DNS record.
func (i initStep) clear(ctx context.Context) (view, error) {
	var seen view
	err := i.waits().poll(ctx, wait{
		clusters: i.clusters(), deadline: i.timeout(), recheck: guardRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			seen = i.observeAll(ctx, i.clusters())
			for _, state := range seen.all() {
				if err := i.refuse(state); err != nil {
					return nil, err
				}
			}
			missing := seen.silent(i.clusters())
			if len(missing) > 0 || i.plan.Promise.InForce {
				return missing, nil
			}
			return i.notRunning(ctx, seen), nil
		},
	})
	if err != nil {
		return view{}, fmt.Errorf("the database was not initialised: %w", err)
	}
	return seen, nil
}

// notRunning lists the declared replicas that are not running or lack their DNS record.
func (i initStep) notRunning(ctx context.Context, v view) []string {
	var missing []string
	var running []regions.ReplicaID
	for _, r := range i.Topology.Replicas() {
		if blocker := planner.Blocker(v.states[r.ID.Cluster], r.ID, planner.ConditionRunning); blocker != "" {
			missing = append(missing, blocker)
			continue
		}
		running = append(running, r.ID)
	}
	return append(missing, i.names().missing(ctx, v, running)...)
}

func (i initStep) refuse(state regions.ClusterState) error {
	record := state.Record.Database
	if record.ClusterID != "" {
		return fmt.Errorf("refusing to initialise a second database: the state ConfigMap in %s already records database cluster ID %s",
			state.Cluster, record.ClusterID)
	}
	if record.IntentReplica != "" && record.IntentReplica != i.target().String() {
		return fmt.Errorf("refusing to initialise the database in pod %s: an earlier run already started the initialisation in pod %s. "+
			"Initialising both pods could create a second database", i.target(), record.IntentReplica)
	}
	return nil
}

func (i initStep) initialise(ctx context.Context) error {
	hook := i.Profile.Hooks.Init
	result, err := i.database().runHook(ctx, i.target(), *hook)
	if err != nil {
		return fmt.Errorf("cannot initialise the database in pod %s: %w", i.target(), err)
	}
	if !result.Succeeded(*hook) {
		return fmt.Errorf("cannot initialise the database in pod %s: %s: exit code %d: %s", i.target(),
			strings.Join(hook.Command(i.database().dialled(i.target()), i.Profile.SeedPort), " "), result.ExitCode,
			firstLine(result.Stderr+result.Stdout))
	}
	return i.wrote("database", "")
}

// verify reads the database's own cluster ID and records it in every cluster.
func (i initStep) verify(ctx context.Context) error {
	if i.Profile.Hooks.ClusterID == nil {
		return nil
	}
	clusterID := ""
	err := i.waits().poll(ctx, wait{
		clusters: i.clusters(), deadline: i.timeout(), recheck: time.Second,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			told, missing := i.database().readID(ctx, i.target())
			if missing != "" {
				return []string{missing}, nil
			}
			clusterID = told
			return nil, nil
		},
	})
	if err != nil {
		return err
	}
	return i.database().record(ctx, func(d *regions.DatabaseRecord) { d.ClusterID = clusterID })
}
