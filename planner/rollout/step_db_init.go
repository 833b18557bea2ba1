package rollout

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/regions"
)

// initDatabaseStep initialises the database once. It first records the intent in every cluster, always for the same replica (seed 0,
// whose volume decides), so that a crash in between is detected. Resuming is safe, because the command reports that the database is
// already initialised. The step does not run if any cluster records a database or is unreachable.
type initDatabaseStep struct{ stepBase }

func (i initDatabaseStep) targetReplica() regions.ReplicaID { return i.step.Payload.Targets[0] }

func (i initDatabaseStep) performStep(ctx context.Context) error {
	seen, err := i.waitUntilSafeToInit(ctx)
	if err != nil {
		return err
	}
	if err := i.journalIntent(ctx, "initialise in "+i.targetReplica().String(), seen); err != nil {
		return err
	}
	if err := i.databaseClient().updateDatabaseRecord(ctx, func(d *regions.DatabaseRecord) {
		d.IntentRun, d.IntentReplica = i.run.Run, i.targetReplica().String()
	}); err != nil {
		return err
	}
	if i.step.Payload.Archive != nil && i.run.Profile.Archive != nil {
		return i.initialiseFromJob(ctx, i.targetReplica())
	}
	return i.runInitCommand(ctx)
}

// waitUntilSafeToInit waits until every cluster confirms that it has no database and, if the database never served, until every replica
// runs and has its DNS record.
func (i initDatabaseStep) waitUntilSafeToInit(ctx context.Context) (clusterSnapshot, error) {
	var seen clusterSnapshot
	err := i.waiter().pollUntil(ctx, waitSpec{
		clusters: i.run.activeClusters(), timeout: i.waitTimeout(), pollInterval: guardPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen = i.run.observeReachable(ctx, i.run.activeClusters())
			for _, state := range seen.sortedStates() {
				if err := i.refuseSecondDatabase(state); err != nil {
					return nil, err
				}
			}
			missing := seen.describeUnreachable(i.run.activeClusters())
			if len(missing) > 0 || !i.run.plan.Lifecycle().IsNew() {
				return missing, nil
			}
			return i.describeNotRunning(ctx, seen), nil
		},
	})
	if err != nil {
		return clusterSnapshot{}, fmt.Errorf("the database was not initialised: %w", err)
	}
	return seen, nil
}

// describeNotRunning lists the declared replicas that are not running or lack their DNS record.
func (i initDatabaseStep) describeNotRunning(ctx context.Context, v clusterSnapshot) []string {
	var missing []string
	var running []regions.ReplicaID
	for _, r := range i.run.Topology.MemberReplicas() {
		if blocker := planner.ReadinessBlocker(v.states[r.ID.Cluster], r.ID, planner.ConditionRunning); blocker != "" {
			missing = append(missing, blocker)
			continue
		}
		running = append(running, r.ID)
	}
	return append(missing, i.dnsChecker().describePendingRecords(ctx, v, running)...)
}

func (i initDatabaseStep) refuseSecondDatabase(state regions.ClusterState) error {
	record := state.Stored.Database
	if record.ClusterID != "" {
		return fmt.Errorf("refusing to initialise a second database: the state ConfigMap in %s already records database cluster ID %s",
			state.Cluster, record.ClusterID)
	}
	if record.IntentReplica != "" && record.IntentReplica != i.targetReplica().String() {
		return fmt.Errorf("refusing to initialise the database in pod %s: an earlier run already started the initialisation in pod %s. "+
			"Initialising both pods could create a second database", i.targetReplica(), record.IntentReplica)
	}
	return nil
}

func (i initDatabaseStep) runInitCommand(ctx context.Context) error {
	hook := i.run.Profile.Hooks.Init
	result, err := i.databaseClient().runHook(ctx, i.targetReplica(), dbconfig.WithDesired(*hook, i.run.Topology))
	if err != nil {
		return fmt.Errorf("cannot initialise the database in pod %s: %w", i.targetReplica(), err)
	}
	if !result.Succeeded(*hook) {
		return fmt.Errorf("cannot initialise the database in pod %s: %s: exit code %d: %s", i.targetReplica(),
			profiles.DescribeCommand(hook.Command(i.databaseClient().advertisedHost(i.targetReplica()), i.run.Profile.SeedPort)),
			result.ExitCode, firstLine(result.Stderr+result.Stdout))
	}
	return i.journalWrite("database", "")
}

// verifyStep reads the database's own cluster ID and records it in every cluster.
func (i initDatabaseStep) verifyStep(ctx context.Context) error {
	if i.run.Profile.Hooks.ClusterID == nil {
		return nil
	}
	clusterID := ""
	err := i.waiter().pollUntil(ctx, waitSpec{
		clusters: i.run.activeClusters(), timeout: i.waitTimeout(), pollInterval: time.Second,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			reported, missing := i.databaseClient().queryClusterID(ctx, i.targetReplica())
			if missing != "" {
				return []string{missing}, nil
			}
			clusterID = reported
			return nil, nil
		},
	})
	if err != nil {
		return err
	}
	return i.databaseClient().updateDatabaseRecord(ctx, func(d *regions.DatabaseRecord) { d.ClusterID = clusterID })
}
