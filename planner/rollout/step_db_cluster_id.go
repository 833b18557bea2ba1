package rollout

import (
	"context"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/regions"
)

// recordClusterIDStep records the cluster ID of a database that has no init command, so that a different database is detected later.
type recordClusterIDStep struct{ stepBase }

func newRecordClusterIDAction(base stepBase) stepAction {
	if base.run.Profile.Hooks.ClusterID == nil {
		return nil
	}
	return recordClusterIDStep{base}
}

func (r recordClusterIDStep) isAlreadyDone(ctx context.Context) (bool, string) {
	v, err := r.run.observeAll(ctx, r.run.activeClusters())
	if err != nil {
		return false, ""
	}
	id, err := recordedClusterID(v)
	if err != nil || id == "" {
		return false, ""
	}
	for _, state := range v.sortedStates() {
		if state.Stored.Database.ClusterID != id {
			return false, ""
		}
	}
	return true, "database cluster ID " + id + " is already recorded in every cluster"
}

func (r recordClusterIDStep) performStep(ctx context.Context) error {
	id, seen, err := r.waitForAgreedClusterID(ctx)
	if err != nil {
		return fmt.Errorf("the database cluster ID was not recorded: %w", err)
	}
	if err := r.journalIntent(ctx, "record database "+id, seen); err != nil {
		return err
	}
	return r.databaseClient().updateDatabaseRecord(ctx, func(d *regions.DatabaseRecord) { d.ClusterID = id })
}

// waitForAgreedClusterID waits until one replica of every cluster reports the same ID.
func (r recordClusterIDStep) waitForAgreedClusterID(ctx context.Context) (id string, seen clusterSnapshot, err error) {
	err = r.waiter().pollUntil(ctx, waitSpec{
		clusters: r.run.activeClusters(), timeout: r.waitTimeout(), pollInterval: time.Second,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			var err error
			if seen, err = r.run.observeAll(ctx, r.run.activeClusters()); err != nil {
				return nil, err
			}
			recorded, err := recordedClusterID(seen)
			if err != nil {
				return nil, err
			}
			reported, missing, err := r.databaseClient().agreedClusterID(ctx, seen, recorded)
			if err == nil && reported == "" && len(missing) == 0 {
				missing = []string{"a ready replica to report the database cluster ID"}
			}
			id = reported
			return missing, err
		},
	})
	if err == nil && id == "" {
		err = errors.New("no replica reported the database cluster ID")
	}
	return id, seen, err
}
