package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbconfig"
	"quorate.dev/quorate/planner/database/diagnosis"
	"quorate.dev/quorate/regions"
)

const configurationPollInterval = time.Second

// configurationStep is the part that the steps for a profile's configuration share.
type configurationStep struct{ stepBase }

// requiresConfiguration wraps an action's constructor so that it returns nil if the profile has no configuration commands.
func requiresConfiguration(action func(configurationStep) stepAction) func(stepBase) stepAction {
	return func(b stepBase) stepAction {
		restartsServer := b.step.Disruptive() && b.step.Traits().HistoryChange == regions.ChangeConfiguration
		if c := b.run.Profile.Configuration; c == nil || restartsServer && c.Restart == nil {
			return nil
		}
		return action(configurationStep{b})
	}
}

// compare returns a pendingError if a replica does not respond.
func (c configurationStep) compare(ctx context.Context, seen clusterSnapshot) (dbconfig.Reports, error) {
	reports, err := c.databaseClient().client().CompareConfiguration(ctx, c.run.Profile, seen.sortedStates())
	if err != nil {
		err = pendingError("the replicas to report their configuration (retrying after an error: " + texts.SafeLine(err.Error()) + ")")
	}
	return reports, err
}

// pollReports waits until check accepts the reports of replicas that have all loaded the desired configuration.
func (c configurationStep) pollReports(ctx context.Context, check func(dbconfig.Reports) error) error {
	return c.waiter().pollUntil(ctx, waitSpec{
		timeout: c.waitTimeout(), pollInterval: configurationPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			seen, err := c.run.observeAll(ctx, c.run.activeClusters())
			if err != nil {
				return nil, err
			}
			reports, err := c.compareLoaded(ctx, seen)
			if err == nil {
				err = check(reports)
			}
			return pendingIfRetryable(err, c.step.Cluster)
		},
	})
}

func (c configurationStep) compareLoaded(ctx context.Context, seen clusterSnapshot) (dbconfig.Reports, error) {
	reports, err := c.compare(ctx, seen)
	if loading := reports.Loading(); err == nil && len(loading) > 0 {
		err = pendingError(joinReplicaIDs(loading) + " to load the configuration")
	}
	return reports, err
}

// configureStep stores the configuration. It waits only for the end of a pause, because the database may need it in order to start.
type configureStep struct{ configurationStep }

func (c configureStep) performStep(ctx context.Context) error {
	return c.recoveryGuard().runWhenSafe(ctx, nil, func(ctx context.Context, seen clusterSnapshot) error {
		reports, err := c.compare(ctx, seen)
		switch {
		case len(reports) == 0:
			return err
		case len(reports.Problems()) > 0:
			return fmt.Errorf("the database rejects the configuration: %s. Correct the topology, then re-run the command",
				texts.SafeLine(strings.Join(reports.Problems(), "; ")))
		case len(reports.Changes()) == 0:
			return nil
		}
		if unapproved := c.run.plan.UnapprovedConfiguration(reports.Changes()); unapproved != "" {
			return stalePlanError(unapproved)
		}
		if c.step.Payload.Provisional {
			names := lists.Map(reports.Changes(), func(change dbconfig.Change) string { return change.Name + "=" + change.After })
			c.emitNote("with the new scripts, the changes are " + texts.SafeLine(strings.Join(names, ", ")))
		}
		if err := c.journalIntent(ctx, c.step.Summary, seen); err != nil {
			return err
		}
		return c.storeThroughAny(ctx, reports)
	})
}

// storeThroughAny tries one replica after another, because the first may be the one that the run repairs.
func (c configureStep) storeThroughAny(ctx context.Context, reports dbconfig.Reports) (first error) {
	hook := dbconfig.WithDesired(c.run.Profile.Configuration.Apply, c.run.Topology)
	for _, id := range reports.Replicas() {
		result, err := c.databaseClient().runHook(ctx, id, hook)
		if err == nil && result.Succeeded(hook) {
			return c.journalWrite("database", "")
		}
		if err == nil {
			err = fmt.Errorf("exit code %d: %s", result.ExitCode, describeCommandFailure(result))
		}
		if first == nil {
			first = fmt.Errorf("cannot store the configuration through %s: %w", id, err)
		}
	}
	return first
}

func (c configureStep) verifyStep(ctx context.Context) error {
	return c.pollReports(ctx, func(dbconfig.Reports) error { return nil })
}

// checkConfiguredStep fails if a changed value has no effect, or if a restart is still pending, as it can be after a failover.
type checkConfiguredStep struct{ configurationStep }

func (checkConfiguredStep) performStep(context.Context) error { return nil }

func (c checkConfiguredStep) verifyStep(ctx context.Context) error {
	return c.pollReports(ctx, func(reports dbconfig.Reports) error {
		if restarts := reports.Restarts(); len(restarts) > 0 {
			return unplannedRestartError(restarts[0])
		}
		for _, changed := range c.run.plan.Settings {
			if problem := reports.DescribeIneffective(changed.Name); problem != "" {
				return &CheckError{Refusals: []planner.Refusal{{
					Code: "invalid-configuration", Step: c.step.ID, Message: texts.SafeLine(problem),
					Hint: "the other changes are in effect. Correct the topology, then re-run the command",
				}}}
			}
		}
		if pending := c.run.plan.DescribePendingPodRestarts(reports); pending != "" {
			e := c.run.newStepEvent(EventNote, c.step, "warning: "+pending)
			e.Code = diagnosis.CodeRestartPending
			c.run.emitEvent(e)
		}
		return nil
	})
}

func unplannedRestartError(r dbconfig.Restart) error {
	return stalePlanError(fmt.Sprintf("%s needs a restart for %s that the plan does not have at this point", r.Replica,
		texts.SafeLine(strings.Join(r.Parameters, ", "))))
}

// restartServerStep restarts the database process of one replica, for a parameter that needs it.
type restartServerStep struct{ configurationStep }

func (r restartServerStep) isOwn(restart dbconfig.Restart) bool {
	return restart.Replica == r.step.Payload.Targets[0] && restart.Order == r.step.Payload.Order
}

func (r restartServerStep) performStep(ctx context.Context) error {
	id, hook, isDue := r.step.Payload.Targets[0], *r.run.Profile.Configuration.Restart, false
	checkOrder := func(ctx context.Context, seen clusterSnapshot) error {
		reports, err := r.compareLoaded(ctx, seen)
		restarts := reports.Restarts()
		if isDue = slices.ContainsFunc(restarts, r.isOwn); err == nil && isDue && restarts[0].Order < r.step.Payload.Order {
			return unplannedRestartError(restarts[0])
		}
		return err
	}
	// The guard's own timeout must not cut a slow shutdown short, so the command gets the step's context.
	return r.disruptionGuard().prepareAndRunWhenSafe(ctx, r.step.Disrupts, checkOrder, func(_ context.Context, seen clusterSnapshot) error {
		if !isDue {
			r.emitNote(id.String() + " no longer needs this restart")
			return nil
		}
		if err := r.journalIntent(ctx, r.step.Summary, seen); err != nil {
			return err
		}
		result, err := r.databaseClient().runHook(ctx, id, hook)
		if err == nil && !result.Succeeded(hook) {
			err = podStartError{fmt.Errorf("exit code %d: %s", result.ExitCode, describeCommandFailure(result))}
		}
		if err != nil {
			return fmt.Errorf("cannot restart the database server in %s: %w", id, err)
		}
		return r.journalWrite("database", "")
	})
}

func (r restartServerStep) verifyStep(ctx context.Context) error {
	ready := r.waiter().replicaWaitSpec(r.step.Payload.Targets, planner.ConditionReady, nil)
	if err := r.waiter().waitWithFreshRead(ctx, ready); err != nil {
		return err
	}
	return r.pollReports(ctx, func(reports dbconfig.Reports) error {
		if own := lists.Filter(reports.Restarts(), r.isOwn); len(own) > 0 {
			return pendingError(own[0].Replica.String() + " to report that it needs no restart")
		}
		return nil
	})
}
