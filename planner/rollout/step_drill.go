package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// FaultInjector injects the failures of a drill. A failure expires in its cluster unless it is renewed.
type FaultInjector interface {
	// Begin injects a fault and returns once it is in effect. It is idempotent while the fault lasts. FaultStop without replicas
	// only blocks pod creation.
	Begin(ctx context.Context, cluster string, fault planner.Fault, replicas []regions.ReplicaID) error
	// Cut blocks traffic between a cluster's replicas and the given address ranges, or the dependency that the fault names. The effect
	// depends on the cluster's network plugin.
	Cut(ctx context.Context, cluster string, fault planner.Fault, blockedCIDRs []string) error
	// Renew postpones the expiry of the fault.
	Renew(ctx context.Context, cluster string) error
	// Revert reverts the fault. It succeeds if the fault is already over.
	Revert(ctx context.Context, cluster string) error
}

// faultRenewInterval is a third of the time after which a fault expires.
const faultRenewInterval = 20 * time.Second

// activeFaults tracks the failures that a drill has injected.
type activeFaults struct {
	mu       sync.Mutex
	clusters []string    // clusters that have, or may have, a fault
	stop     func()      // stops the renewal
	injected atomic.Bool // stays set after the revert
}

// startFaultRenewal registers the clusters before a fault is injected, so that the run always reverts it, and starts renewing the fault.
func (x *planExecution) startFaultRenewal(ctx context.Context, clusters []string) {
	renewing, cancel := context.WithCancel(context.WithoutCancel(ctx))
	group := x.Clock.Group()
	group.Go(func() error {
		for x.Clock.Wait(renewing, nil, faultRenewInterval) {
			x.forEachCluster(renewing, clusters, "extend the duration of the injected failure (the failure will expire automatically)",
				x.Faults.Renew)
		}
		return nil
	})
	x.activeFaults.mu.Lock()
	defer x.activeFaults.mu.Unlock()
	x.activeFaults.clusters = clusters
	x.activeFaults.stop = func() { cancel(); _ = group.Wait() } // failures are reported as events
}

// forEachCluster calls do for all clusters in parallel. It reports and returns those for which it failed.
func (x *planExecution) forEachCluster(ctx context.Context, clusters []string, operation string, do func(context.Context,
	string) error,
) (failed []string) {
	errs := make([]error, len(clusters))
	group := x.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error { errs[i] = do(ctx, cluster); return nil })
	}
	_ = group.Wait() // errors are in errs
	for i, cluster := range clusters {
		if errs[i] == nil {
			continue
		}
		failed = append(failed, cluster)
		if ctx.Err() == nil {
			x.emitEvent(Event{
				Type: EventNote, Cluster: cluster, Message: fmt.Sprintf("%s: cannot %s: %s", cluster, operation,
					describeClusterError(errs[i])),
			})
		}
	}
	return failed
}

// revertFaults returns the clusters in which the revert failed. Their faults expire automatically.
func (x *planExecution) revertFaults(ctx context.Context) []string {
	x.activeFaults.mu.Lock()
	clusters, stop := x.activeFaults.clusters, x.activeFaults.stop
	x.activeFaults.stop = nil
	x.activeFaults.mu.Unlock()
	if stop != nil {
		stop()
	}
	if len(clusters) == 0 {
		return nil
	}
	failed := x.forEachCluster(ctx, clusters, "revert the injected failure", x.Faults.Revert)
	x.activeFaults.mu.Lock()
	defer x.activeFaults.mu.Unlock()
	x.activeFaults.clusters = failed
	return failed
}

// revertFaultsOnExit runs even if the run was aborted. It tries each cluster once, and returns those in which it failed.
func (x *planExecution) revertFaultsOnExit(ctx context.Context) []string {
	ctx, cancel := x.Clock.WithTimeout(context.WithoutCancel(ctx), x.LeaseTTL)
	defer cancel()
	failed := x.revertFaults(ctx)
	x.activeFaults.mu.Lock()
	defer x.activeFaults.mu.Unlock()
	x.activeFaults.clusters = nil
	return failed
}

// endStoppedDrill reverts the failure of a drill that stops early, and returns what to do next. It returns "" if the run injected no
// failure, and for a full restart, which has its own hints.
func (x *planExecution) endStoppedDrill(ctx context.Context) string {
	const next = "run `quorate apply` to complete the health check. Re-running the command starts a new drill"
	if !x.activeFaults.injected.Load() {
		return ""
	}
	if failed := x.revertFaultsOnExit(ctx); len(failed) > 0 {
		return "the injected failure could not be reverted in " + strings.Join(failed, ", ") + ", and expires within a minute. To remove " +
			"it sooner, run `quorate drill revert`. Then " + next
	}
	return "the injected failure was reverted, so the affected replicas recover automatically. Follow them with `quorate status " +
		"--watch`, then " + next
}

// awaitTestWrite waits until the database acknowledges a test write; otherwise the drill would inject a failure and be inconclusive. Health
// checks skip this wait, because their errors describe an unavailable database better.
func (b stepBase) awaitTestWrite(ctx context.Context) error {
	if b.run.CheckTestWrite == nil || b.step.Traits().IsHealthCheck || b.run.CheckTestWrite() == nil {
		return nil
	}
	err := b.waiter().pollUntil(ctx, waitSpec{
		clusters: b.run.activeClusters(), timeout: b.waitTimeout(), pollInterval: guardPollInterval, interruptible: true,
		pending: func(context.Context, clusterSnapshot) (missing []string, _ error) {
			if err := b.run.CheckTestWrite(); err != nil {
				missing = []string{"the database to acknowledge a test write (" + texts.SafeLine(err.Error()) + ")"}
			}
			return missing, nil
		},
	})
	if errors.As(err, new(waitTimeoutError)) {
		return hintedError{err, "no failure was injected. Fix the cause shown above or pass --write=false, then re-run the drill. If you " +
			"do not re-run it, run `quorate apply` to complete the pending health check"}
	}
	return err
}

// injectFaultStep injects a failure and keeps it in place for the drill's duration.
type injectFaultStep struct{ stepBase }

func (f injectFaultStep) performStep(ctx context.Context) error {
	return f.disruptionGuard().runWhenSafe(ctx, f.step.Payload.Targets, f.injectFault)
}

func (f injectFaultStep) injectFault(ctx context.Context, seen clusterSnapshot) error {
	if err := f.journalIntent(ctx, f.step.Summary, seen); err != nil {
		return err
	}
	f.run.activeFaults.injected.Store(f.step.Payload.Fault != planner.FaultFullRestart)
	if f.step.Payload.Fault.IsNetworkPartition() {
		return networkPartition{f}.injectPartition(ctx)
	}
	targets := f.step.Payload.Targets
	clusters := planner.ClustersOfReplicas(targets)
	f.run.startFaultRenewal(ctx, clusters)
	f.run.emitEvent(f.run.newStepEvent(EventFault, f.step, "injecting failure: "+f.step.Summary)) // measurements start here
	return f.runInClusters(clusters, func(cluster string) error {
		return f.run.Faults.Begin(ctx, cluster, f.step.Payload.Fault, replicasInCluster(cluster, targets))
	})
}

// runInClusters calls do for all clusters in parallel. One failure does not stop the others.
func (f injectFaultStep) runInClusters(clusters []string, do func(cluster string) error) error {
	errs := make([]error, len(clusters))
	group := f.run.Clock.Group()
	for i, cluster := range clusters {
		group.Go(func() error { errs[i] = do(cluster); return nil })
	}
	_ = group.Wait() // errors are in errs
	return errors.Join(errs...)
}

func replicasInCluster(cluster string, ids []regions.ReplicaID) []regions.ReplicaID {
	return slices.DeleteFunc(slices.Clone(ids), func(id regions.ReplicaID) bool { return id.Cluster != cluster })
}

// verifyStep waits for the drill's duration. It returns early on a stop request, and fails if replicas that the drill does not target go
// down.
func (f injectFaultStep) verifyStep(ctx context.Context) error {
	if f.step.Payload.Duration == "" {
		return nil
	}
	duration, err := time.ParseDuration(f.step.Payload.Duration)
	if err != nil {
		return fmt.Errorf("the plan has an invalid failure duration %q: %w. Report this bug in quorate", f.step.Payload.Duration, err)
	}
	began, isPartition := f.run.Now(), f.step.Payload.Fault.IsNetworkPartition()
	remaining := func() time.Duration { return max(0, duration-f.run.Now().Sub(began)) }
	return f.waiter().pollUntil(ctx, waitSpec{
		clusters: f.run.activeClusters(), timeout: duration + f.waitTimeout(), pollInterval: steadyStatePollInterval,
		nextCheckIn: remaining,
		pending: func(ctx context.Context, v clusterSnapshot) ([]string, error) {
			switch down := f.lostNonTargets(v); {
			case len(down) > 0:
				return nil, errDrillAborted(down)
			case remaining() == 0 && isPartition:
				return nil, networkPartition{f}.verifyStillBlocked(ctx)
			case remaining() == 0, f.run.isStopRequested(ctx):
				return nil, nil
			case !isPartition && len(f.servingTargets(v)) > 0: // the watch may be stale, so read again
				if serving := f.servingTargets(f.run.observeReachable(ctx, f.run.activeClusters())); len(serving) > 0 {
					return nil, fmt.Errorf("the injected failure ended early because quorate did not renew it in time; these replicas "+
						"are serving again: %s", joinReplicaIDs(serving))
				}
			}
			return []string{fmt.Sprintf("the failure duration of %s to elapse", duration)}, nil
		},
	})
}

func (f injectFaultStep) servingTargets(v clusterSnapshot) []regions.ReplicaID {
	return slices.DeleteFunc(slices.Clone(f.step.Payload.Targets), func(id regions.ReplicaID) bool {
		pod := planner.FindPod(v.states[id.Cluster], id)
		return pod == nil || !pod.IsUp()
	})
}

func errDrillAborted(down []regions.ReplicaID) error {
	return fmt.Errorf("the drill was aborted because replicas that it did not target went down: %s", joinReplicaIDs(down))
}

// lostNonTargets returns the other replicas whose pods are missing or terminating. A pod that is merely unready may be an effect of the
// drill.
func (f injectFaultStep) lostNonTargets(v clusterSnapshot) []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, state := range v.sortedStates() {
		for _, id := range planner.ExpectedMembers(state) {
			if !v.replica(id).IsLive() && !slices.Contains(f.step.Payload.Targets, id) {
				out = append(out, id)
			}
		}
	}
	return out
}

// revertFaultStep reverts the failure and waits until all targets have recovered.
type revertFaultStep struct{ stepBase }

func (h revertFaultStep) performStep(ctx context.Context) error {
	return h.waiter().pollUntil(ctx, waitSpec{
		clusters: h.run.activeClusters(), timeout: h.waitTimeout(), pollInterval: guardPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			var missing []string
			failed := h.run.revertFaults(ctx)
			for _, cluster := range failed {
				missing = append(missing, "the injected failure in "+cluster+" to be reverted")
			}
			return missing, nil
		},
	})
}

func (h revertFaultStep) verifyStep(ctx context.Context) error {
	return h.waiter().waitWithFreshRead(ctx, h.waiter().replicaWaitSpec(h.step.Payload.Targets, h.step.Payload.Condition, nil))
}
