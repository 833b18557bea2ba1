package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/regions"
)

// markUnverified records, before any replica is disrupted or added, that a health check must follow. Otherwise, after a crash with every
// replica up to date, the next plan would find nothing to do.
func (x *execution) markUnverified(ctx context.Context) error {
	if err := x.introduce(ctx); err != nil {
		return err
	}
	if !x.owesCheck() {
		return nil
	}
	return x.recordAll(ctx, "unverified", "record that a database health check is pending",
		func(d *regions.DatabaseRecord) bool { return d.Unverified == "" }, x.Run)
}

// owesCheck reports whether the run changes replicas of an initialised database, and so must run health checks and soaks afterwards.
func (x *execution) owesCheck() bool {
	return x.plan.Promise.InForce && slices.ContainsFunc(x.plan.Steps, planner.Step.ChangesReplicas)
}

// markVerified clears the marker that this run or an earlier one set. All steps, including the health checks, are done by now.
func (x *execution) markVerified(ctx context.Context) error {
	if !x.owesCheck() && !(x.plan.Promise.InForce && x.plan.Has(func(t planner.Traits) bool { return t.Replicas == planner.Looks })) {
		return nil
	}
	look := stepBase{execution: x, step: planner.Step{ID: "verified"}}
	if err := look.readdressUpdated(ctx); err != nil {
		return err
	}
	if err := look.named(ctx); err != nil {
		return fmt.Errorf("cannot verify the DNS records of all replicas: %w", err)
	}
	return x.recordAll(ctx, "verified", "record that the database health check passed",
		func(d *regions.DatabaseRecord) bool { return d.Unverified != "" }, "")
}

// named waits until every serving replica has a correct DNS record. A run checks each replica that it changes, but a killed run may not
// have got that far.
func (s stepBase) named(ctx context.Context) error {
	return s.waits().await(ctx, wait{
		clusters: s.clusters(), deadline: s.timeout(), recheck: nameRecheck,
		stillMissing: func(ctx context.Context, v view) ([]string, error) {
			return reasons(s.names().wrong(ctx, v, downReasons(v))), nil
		},
	})
}

// recordAll updates all clusters in parallel.
func (x *execution) recordAll(ctx context.Context, step, detail string, due func(*regions.DatabaseRecord) bool, run string) error {
	if err := x.Journal.Append(journal.Entry{Event: journal.StepIntended, Step: step, Detail: detail}); err != nil {
		return err
	}
	group := x.Clock.Group()
	group.SetLimit(applyParallel)
	for _, cluster := range x.clusters() {
		group.Go(func() error {
			err := x.Records.Update(ctx, cluster, func(r *regions.Record) error {
				if due(&r.Database) {
					r.Database.Unverified = run
				}
				if run == "" {
					returning{x, cluster}.ended(r)
					forgetEnded(r)
				}
				return nil
			})
			if err != nil {
				return fmt.Errorf("cannot %s in %s (the next apply retries this): %w", detail, cluster, err)
			}
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return x.Journal.Append(journal.Entry{Event: journal.StepDone, Step: step})
}
