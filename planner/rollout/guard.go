package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// disruptionGuard keeps a step from taking replicas down while that is unsafe.
type disruptionGuard struct {
	stepBase
	policy guardPolicy
}

// guardPolicy selects the checks that a guard makes.
type guardPolicy struct {
	// recovery is for a step that the database may need in order to become healthy: it finishes an interrupted change, or starts a replica
	// that is down (disruption.Recovery). The guard still waits for a pause to end, and for unreachable clusters.
	recovery bool
	// recoveryIfDown has that effect on each read that shows all targets to be unready.
	recoveryIfDown bool
	// isUnhealthy is set for one attempt if the target is ready, but has just failed the health check that the step is to repair.
	isUnhealthy bool
	// ignorePause lets the step continue while the deployment is paused.
	ignorePause bool
	// approvalRegion is the region whose approval the step needs, if rollout.approve lists it.
	approvalRegion string
}

// disruptionGuard returns the step's guard with the default policy.
func (b stepBase) disruptionGuard() disruptionGuard {
	return disruptionGuard{b, guardPolicy{ignorePause: b.finishesStartedChange(), approvalRegion: b.step.Region}}
}

// recoveryGuard returns the step's guard with guardPolicy.recovery set.
func (b stepBase) recoveryGuard() disruptionGuard {
	g := b.disruptionGuard()
	g.policy.recovery = true
	return g
}

// recheckError means that the step had to wait, so that the full health check must be repeated. It says what the step last waited for.
type recheckError string

func (e recheckError) Error() string { return "waiting for " + string(e) }

// guardPollInterval is how often a blocked guard re-reads all clusters.
const guardPollInterval = defaultHeartbeat / 10

// runWhenSafe runs an action that takes the targets down or, with no targets, adds a replica. It re-reads every cluster, checks
// maxUnavailable, evaluates the step's safety checks, and acts with preconditions from that same read.
//
// If the action is blocked, it waits for up to the run's timeout. The database may then have to catch up, so it must pass the full health
// check again. If nothing was blocked, its health is checked once.
func (g disruptionGuard) runWhenSafe(ctx context.Context, targets []regions.ReplicaID, act func(context.Context,
	clusterSnapshot) error,
) error {
	return g.prepareAndRunWhenSafe(ctx, targets, nil, act)
}

// prepareAndRunWhenSafe is runWhenSafe with a non-disruptive prepare function, which runs once all checks pass and may be slow. The
// checks are then repeated.
func (g disruptionGuard) prepareAndRunWhenSafe(ctx context.Context, targets []regions.ReplicaID, prepare, act func(context.Context,
	clusterSnapshot) error,
) error {
	g.settlePermit()
	act = g.withVolumeLossCheck(targets, act)
	for began, previous := g.run.Now(), ""; ; {
		err := g.attemptWhenSafe(ctx, targets, prepare, act)
		if errors.Is(err, errNeedsApproval) {
			g.run.releaseEvictionBlock(ctx) // the wait may take days
			if err := g.waitForApproval(ctx, targets); err != nil {
				return err
			}
			began = g.run.Now()
			g.run.reachability.forgetProofs()
			continue
		}
		if !errors.As(err, new(recheckError)) {
			return err
		}
		if g.run.Now().Sub(began) > 2*g.waitTimeout() {
			return waitTimeoutError(fmt.Sprintf("timed out after %s %s", 2*g.waitTimeout(), err))
		}
		if err.Error() == previous { // each of these waits is too short to be reported
			g.run.emitEvent(g.run.newStepEvent(EventStepWait, g.step, previous))
		}
		if previous = err.Error(); g.isTargetUnhealthy(ctx) {
			continue // a read has missed the sickness, and the health check cannot pass before the repair
		}
		if err := g.healthChecker().waitUntilHealthy(ctx); err != nil {
			return err
		}
	}
}

func (g disruptionGuard) attemptWhenSafe(ctx context.Context, targets []regions.ReplicaID, prepare, act func(context.Context,
	clusterSnapshot) error,
) error {
	waitedFor, lent := "", false
	return g.pollWhileAdvancing(ctx, waitSpec{
		clusters: g.run.activeClusters(), timeout: g.waitTimeout(), pollInterval: guardPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			g.policy.isUnhealthy = g.isTargetUnhealthy(ctx)
			fresh, check, missing := g.disruptionBlockers(ctx, targets)
			if awaits, _ := g.pendingApproval(fresh, targets); awaits != "" {
				return nil, errNeedsApproval
			}
			missing = append(g.lendLockBeforeStep(ctx, fresh, check, len(missing) > 0, &lent), missing...)
			if len(missing) == 0 && waitedFor != "" && g.needsHealthCheck(fresh, targets) {
				return nil, recheckError(waitedFor)
			}
			if len(missing) == 0 {
				var err error
				if fresh, missing, err = g.prepareDisruption(ctx, fresh, check, targets, prepare); err != nil {
					return pendingIfRetryable(err, g.step.Cluster)
				}
			}
			if len(missing) > 0 {
				waitedFor = summarisePending(missing)
				g.run.releaseEvictionBlock(ctx) // the wait may be long
				return missing, nil
			}
			return pendingIfRetryable(act(ctx, fresh), g.step.Cluster)
		},
	}, &lent)
}

// checkAgain repeats the checks and the preparation for a disruption that has begun, and returns its last read. It neither waits nor lends
// the lock, because the controller may complete the disruption at any time.
func (g disruptionGuard) checkAgain(ctx context.Context, targets []regions.ReplicaID, prepare func(context.Context, clusterSnapshot) error,
) (_ clusterSnapshot, err error) {
	g.policy.isUnhealthy = g.isTargetUnhealthy(ctx)
	fresh, check, missing := g.disruptionBlockers(ctx, targets)
	if len(missing) == 0 {
		fresh, missing, err = g.prepareDisruption(ctx, fresh, check, targets, prepare)
	}
	if err == nil && len(missing) > 0 {
		err = recheckError(summarisePending(missing))
	}
	return fresh, err
}

// needsHealthCheck returns false if the database may need the action in order to become healthy.
func (g disruptionGuard) needsHealthCheck(v clusterSnapshot, targets []regions.ReplicaID) bool {
	return g.healthChecker().isEnabled() && !g.classify(v, targets).Skips(disruption.AwaitHealth)
}

// prepareDisruption runs everything that precedes the action, and then repeats the checks.
//
// Database health is checked again because the last check preceded the soak, and a member that has since lost its peers can still be
// ready. Evictions are blocked before the final read, so that the read shows every earlier eviction.
func (g disruptionGuard) prepareDisruption(ctx context.Context, fresh clusterSnapshot, check planner.StepCheck, targets []regions.ReplicaID,
	prepare func(context.Context, clusterSnapshot) error,
) (_ clusterSnapshot, missing []string, err error) {
	in, missing, err := g.checkHealthAndEvidence(ctx, fresh, &check, targets)
	if err != nil || len(missing) > 0 {
		return fresh, missing, err
	}
	if prepare != nil {
		if err := prepare(ctx, fresh); err != nil {
			return fresh, nil, err
		}
		if _, isNeeded := in.Evidence[evidence.Participation]; isNeeded { // a leadership transfer may have taken minutes
			in = g.collectEvidence(ctx, check, fresh)
		}
	}
	blocksEvictions := g.needsEvictionBlock(targets)
	if blocksEvictions {
		if evicting := g.holdEvictionBlock(ctx); len(evicting) > 0 {
			return fresh, evicting, nil
		}
	}
	if !check.PassedHealthCheck && prepare == nil && !blocksEvictions && len(in.Evidence) == 0 {
		return fresh, nil, nil
	}
	return g.confirmOnFinalRead(ctx, check, in, targets)
}

// checkHealthAndEvidence queries the database once, and evaluates the step's safety checks. It sets check.PassedHealthCheck.
func (g disruptionGuard) checkHealthAndEvidence(ctx context.Context, fresh clusterSnapshot, check *planner.StepCheck,
	targets []regions.ReplicaID,
) (in planner.Input, missing []string, err error) {
	check.PassedHealthCheck = len(targets) > 0 && g.needsHealthCheck(fresh, targets) // if it fails, the checks are not evaluated
	group := g.run.Clock.Group()
	if check.PassedHealthCheck {
		group.Go(func() error { missing, _ = g.healthChecker().checkHealth(ctx, fresh); return nil })
	}
	in = g.collectEvidence(ctx, *check, fresh)
	if _ = group.Wait(); len(missing) > 0 { // that also explains a failed query, so it gets the step's whole timeout
		g.updatePermit(func(p *stepPermit) { p.blockedSince = time.Time{} })
		return in, missing, nil
	}
	missing, err = g.evaluateChecks(*check, in)
	return in, missing, err
}

// confirmOnFinalRead reads the clusters once more, and evaluates the checks with the evidence that was just collected.
func (g disruptionGuard) confirmOnFinalRead(ctx context.Context, check planner.StepCheck, in planner.Input, targets []regions.ReplicaID) (
	_ clusterSnapshot, missing []string, err error,
) {
	fresh, final, missing := g.disruptionBlockers(ctx, targets)
	if len(missing) > 0 {
		return fresh, missing, nil
	}
	if check.RestoresService && !final.RestoresService {
		return fresh, []string{"the safety checks to be repeated, because " + joinReplicaIDs(targets) + " has recovered"}, nil
	}
	if !check.RestoresService && final.RestoresService {
		return fresh, []string{"the safety checks to be repeated, because " + joinReplicaIDs(targets) + " has failed"}, nil
	}
	final.PassedHealthCheck = check.PassedHealthCheck
	missing, err = g.evaluateChecks(final, g.withObservations(in, fresh))
	return fresh, missing, err
}

// disruptionBlockers re-reads every cluster and returns why the targets may not be taken down now, apart from the step's safety checks.
func (g disruptionGuard) disruptionBlockers(ctx context.Context, targets []regions.ReplicaID) (
	_ clusterSnapshot, check planner.StepCheck, _ []string,
) {
	fresh, err := g.run.observeAll(ctx, g.run.activeClusters())
	if unread, isUnread := errors.AsType[readError](err); isUnread {
		return fresh, check, unread.missing
	}
	check, missing := g.blockersInSnapshot(ctx, fresh, targets)
	if len(missing) == 0 {
		missing = g.unreachableReplicas(ctx, fresh, targets)
	}
	return fresh, check, missing
}

func joinReplicaIDs(ids []regions.ReplicaID) string {
	out := make([]string, len(ids))
	for i, id := range ids {
		out[i] = id.String()
	}
	return strings.Join(out, ", ")
}

// replicasInRolloutOrder returns the expected members.
func replicasInRolloutOrder(t *regions.Topology, v clusterSnapshot) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, c := range t.OrderedClusters() {
		state := v.states[c.Name]
		state.Cluster = c.Name
		ids := planner.ExpectedMembers(state)
		slices.SortStableFunc(ids, func(a, o regions.ReplicaID) int { return t.CompareUpdateOrder(c, a, o) })
		out = append(out, ids...)
	}
	return out
}
