package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout/journal"
	"quorate.dev/quorate/regions"
)

// markVerificationPending records, before any replica is disrupted or added, that a health check must follow. Otherwise, after a crash
// with every replica up to date, the next plan would find nothing to do.
func (x *planExecution) markVerificationPending(ctx context.Context) error {
	if err := x.recordNewClusters(ctx); err != nil {
		return err
	}
	if !x.needsVerification() {
		return nil
	}
	return x.setUnverifiedEverywhere(ctx, "unverified", "record that a database health check is pending",
		func(d *regions.DatabaseRecord) bool { return d.Unverified == "" }, x.Run)
}

// needsVerification reports whether the run changes replicas of an initialised database, and so must run health checks and soaks
// afterwards. A restore records that itself, once its volumes are in place.
func (x *planExecution) needsVerification() bool {
	return !x.plan.Lifecycle().IsNew() && x.plan.Recovery == nil && slices.ContainsFunc(x.plan.Steps, planner.Step.ChangesReplicas)
}

// markVerificationDone clears the marker that this run or an earlier one set. All steps, including the health checks, are done by now.
func (x *planExecution) markVerificationDone(ctx context.Context) error {
	if !x.needsVerification() && !(!x.plan.Lifecycle().IsNew() &&
		x.plan.HasStep(func(t planner.Traits) bool { return t.Replicas == planner.EffectChecks })) {
		return nil
	}
	step := stepBase{run: x, step: planner.Step{ID: "verified"}}
	if err := step.syncUpdatedMemberAddresses(ctx); err != nil {
		return err
	}
	if err := step.waitForAllDNSRecords(ctx); err != nil {
		return fmt.Errorf("cannot verify the DNS records of all replicas: %w", err)
	}
	return x.setUnverifiedEverywhere(ctx, "verified", "record that the database health check passed",
		func(d *regions.DatabaseRecord) bool { return d.Unverified != "" }, "")
}

// waitForAllDNSRecords waits until every serving replica has a correct DNS record. A run checks each replica that it changes, but a
// killed run may not have got that far.
func (s stepBase) waitForAllDNSRecords(ctx context.Context) error {
	return s.waiter().waitWithFreshRead(ctx, waitSpec{
		clusters: s.run.activeClusters(), timeout: s.waitTimeout(), pollInterval: dnsPollInterval,
		pending: func(ctx context.Context, v clusterSnapshot) ([]string, error) {
			return sortedReasons(s.dnsChecker().findRecordMismatches(ctx, v, downReplicaReasons(v))), nil
		},
	})
}

// setUnverifiedEverywhere updates all clusters in parallel.
func (x *planExecution) setUnverifiedEverywhere(ctx context.Context, step, detail string,
	needsUpdate func(*regions.DatabaseRecord) bool, run string,
) error {
	if err := x.Journal.Append(journal.Entry{Event: journal.StepIntended, Step: step, Detail: detail}); err != nil {
		return err
	}
	group := x.Clock.Group()
	group.SetLimit(maxParallelWrites)
	for _, cluster := range x.activeClusters() {
		group.Go(func() error {
			err := x.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
				if needsUpdate(&r.Database) {
					r.Database.Unverified = run
				}
				if run == "" {
					emptiedClusterRepair{x, cluster}.clearRestoredPools(r)
					clearFinishedReplacements(r)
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
