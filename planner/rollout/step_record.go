package rollout

import (
	"context"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/regions"
)

// recordStep records the cluster ID of a database that has no init command, so that a different database is detected later.
type recordStep struct{ stepBase }

func recordAction(base stepBase) action {
	if base.Profile.Hooks.ClusterID == nil {
		return nil
	}
	return recordStep{base}
}

func (r recordStep) satisfied(ctx context.Context) (bool, string) {
	v := r.observeAll(ctx, r.clusters())
	id, err := databaseOf(v)
	if err != nil || id == "" || v.firstError() != nil {
		return false, ""
	}
	for _, state := range v.all() {
		if state.Record.Database.ClusterID != id {
			return false, ""
		}
	}
	return true, "database cluster ID " + id + " is already recorded in every cluster"
}

func (r recordStep) perform(ctx context.Context) error {
	id, seen, err := r.agreed(ctx)
	if err != nil {
		return fmt.Errorf("the database cluster ID was not recorded: %w", err)
	}
	if err := r.intend("record database "+id, seen); err != nil {
		return err
	}
	return r.database().record(ctx, func(d *regions.DatabaseRecord) { d.ClusterID = id })
}

// agreed waits until one replica of every cluster reports the same ID.
func (r recordStep) agreed(ctx context.Context) (id string, seen view, err error) {
	err = r.waits().poll(ctx, wait{
		clusters: r.clusters(), deadline: r.timeout(), recheck: time.Second,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			seen = r.observeAll(ctx, r.clusters())
			recorded, err := databaseOf(seen)
			if err != nil {
				return nil, err
			}
			if missing := seen.silent(r.clusters()); len(missing) > 0 {
				return missing, nil
			}
			told, missing, err := r.database().agreedID(ctx, seen, recorded)
			if err == nil && told == "" && len(missing) == 0 {
				missing = []string{"a ready replica to report the database cluster ID"}
			}
			id = told
			return missing, err
		},
	})
	if err == nil && id == "" {
		err = errors.New("no replica reported the database cluster ID")
	}
	return id, seen, err
}
