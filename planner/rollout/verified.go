package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/journal"
	"quorate.dev/quorate/regions"
)

// markUnverified records, before anything healthy is taken down or added, that this run has to check the database
// afterwards. If the run ended in between, with every replica as wanted, the next plan would otherwise find nothing to
// do.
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

// owesCheck tells whether the run changes replicas of a database that has data. Then it has to make sure after each
// that it serves, with whatever gates and soaks there are.
func (x *execution) owesCheck() bool {
	return x.plan.Promise.InForce && slices.ContainsFunc(x.plan.Steps, planner.Step.ChangesReplicas)
}

// markVerified records that the database was checked, which this run or an earlier one still had to do. By now every
// step is done, and the checks are among them.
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

// named waits until the name server gives the right addresses for every replica that serves. A run asks for each one
// that it changes, but one that was killed may not have got that far.
func (s stepBase) named(ctx context.Context) error {
	return s.waits().await(ctx, wait{
		clusters: s.clusters(), deadline: s.timeout(), recheck: nameRecheck,
		stillMissing: func(ctx context.Context, v view) ([]string, error) {
			return reasons(s.names().wrong(ctx, v, downReasons(v))), nil
		},
	})
}

// recordAll sets Unverified in every cluster where it is to be set, all at once.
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
