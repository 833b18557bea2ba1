package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/drains"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// EvictionRequests are a client's repeated requests to evict one pod. The webhook keeps each open for a few seconds.
type EvictionRequests interface {
	// Target returns the pod's UID, and whether the requests are dry runs.
	Target() (uid string, isDryRun bool)
	// Report says why the eviction is waiting. needsLock means that the safety checks have passed.
	Report(reason string, needsLock bool)
	// Await waits briefly for an open request. It returns an error once the client has stopped retrying.
	Await(ctx context.Context) (isOpen bool, err error)
	// Admit admits an open request, if there is one and if permit returns true afterwards.
	Admit(permit func() bool) bool
	// AdmitUnchecked admits the next request, or returns why there is none.
	AdmitUnchecked(ctx context.Context) error
}

const (
	// maxRenewalAge is the age up to which a renewal outlasts an eviction that is admitted now, with a margin for clock rates.
	maxRenewalAge        = drains.LeaseDuration - drains.AdmissionWindow - 10*time.Second
	evictionPollInterval = 500 * time.Millisecond
)

const errNoOpenRequest = pendingError("the next eviction request")

// drainTurn is one attempt to admit an eviction.
type drainTurn struct {
	disruptionGuard
	requests EvictionRequests
	admitted time.Time
}

// Evict admits one of the requests if the guard would let a restart stop the replica now. The plan is from [planner.BuildEviction], and
// config.Run is a drain's identity. It returns nil once the pod is terminating, or a dry run was admitted. Otherwise it returns the reason.
//
// It holds the deployment lock until an admitted eviction has happened or can no longer happen, even if ctx is cancelled.
func Evict(ctx context.Context, ports Ports, config RunConfig, plan *planner.Plan, requests EvictionRequests) error {
	if plan.EvictsWithoutChecks() {
		return requests.AdmitUnchecked(ctx)
	}
	step, reason := plan.EvictionStep()
	if reason != "" {
		return errors.New(reason)
	}
	topology := *config.Topology
	rules := &topology.Spec.Rollout
	rules.MaxUnavailable, rules.Windows, rules.Approve, rules.Timeout = 1, nil, nil, drains.MaxChecks.String()
	config.Topology, config.LeaseTTL = &topology, drains.LeaseDuration
	emit := ports.Emit
	ports.Emit = func(e Event) {
		if emit(e); e.Type == EventStepWait {
			requests.Report(e.Message, false)
		}
	}
	x := newPlanExecution(ports, config, plan)
	x.isDrain = true
	t := &drainTurn{disruptionGuard: stepBase{run: x, step: step}.disruptionGuard(), requests: requests}
	if err := t.checkWithoutLock(ctx); err != nil {
		return err
	}
	if _, isDryRun := requests.Target(); !isDryRun {
		return t.admitUnderLock(ctx)
	}
	return requests.AdmitUnchecked(ctx)
}

// checkWithoutLock makes the guard's checks once, so that an eviction that has to wait does not keep the lock from others.
func (t *drainTurn) checkWithoutLock(ctx context.Context) (err error) {
	g, targets := t.disruptionGuard, t.step.Disrupts
	g.policy.isUnhealthy = g.isTargetUnhealthy(ctx)
	seen, check, missing := g.disruptionBlockers(ctx, targets)
	if _, pause := g.pendingApproval(seen, targets); pause != "" {
		missing = []string{pause}
	}
	if len(missing) == 0 {
		_, missing, err = g.prepareDisruption(ctx, seen, check, targets, nil)
	}
	if len(missing) > 0 {
		return errors.New("waiting for " + summarisePending(missing))
	}
	return err
}

func (t *drainTurn) admitUnderLock(parent context.Context) error {
	x := t.run
	t.requests.Report("waiting for the deployment lock", true)
	x.Ports = lockCheckedPorts{x.Ports, x.lock}.wrapWriters()
	holding, stopRenewals := context.WithCancel(context.WithoutCancel(parent))
	defer stopRenewals()
	stopAborting := context.AfterFunc(parent, stopRenewals)
	release, err := x.acquireLock(holding)
	if stopAborting(); err != nil {
		t.requests.Report(err.Error(), true)
		return err
	}
	defer release()
	t.requests.Report("repeating the safety checks under the deployment lock", false)
	ctx, cancel := x.Clock.WithTimeout(parent, drains.MaxChecks)
	defer cancel()
	if err = t.repeatPlan(ctx); err == nil {
		err = t.prepareAndRunWhenSafe(ctx, t.step.Disrupts, t.prepareEviction, t.admit)
	}
	if t.admitted.IsZero() {
		return err
	}
	t.requests.Report("an earlier request was admitted, but the pod is not terminating yet", false)
	return t.awaitTermination(context.WithoutCancel(parent))
}

// repeatPlan also makes the full health check, because the previous turn's replica may have only just returned.
func (t *drainTurn) repeatPlan(ctx context.Context) error {
	x := t.run
	fresh, err := x.Planner.Replan(ctx, x.plan)
	if err != nil {
		return err
	}
	if _, reason := fresh.EvictionStep(); reason != "" {
		return errors.New(reason)
	}
	if !slices.Equal(fresh.UnavailableClusters(), x.plan.UnavailableClusters()) {
		return errors.New("the set of available clusters has changed")
	}
	seen, err := x.observeAll(ctx, x.activeClusters())
	if err != nil {
		return err
	}
	if regions.NewStateQuorum(x.Topology, nil).NewestTopologyText(seen.sortedStates()) != x.TopologyText {
		return errors.New("a run has recorded another topology")
	}
	g := t.disruptionGuard
	if g.policy.isUnhealthy = g.isTargetUnhealthy(ctx); !g.needsHealthCheck(seen, t.step.Disrupts) {
		return nil
	}
	return t.healthChecker().waitUntilHealthy(ctx)
}

// prepareEviction transfers leadership only while a client is still asking.
func (t *drainTurn) prepareEviction(ctx context.Context, seen clusterSnapshot) error {
	if isOpen, err := t.requests.Await(ctx); err != nil {
		return err
	} else if !isOpen {
		return errNoOpenRequest
	}
	if err := (restartReplicaStep{t.stepBase}).transferLeadership(ctx, seen); err != nil {
		return err
	}
	group := t.run.Clock.Group()
	for _, cluster := range t.run.clustersToLock() {
		group.Go(func() error { (&leaseRenewer{planExecution: t.run, cluster: cluster}).renewOnce(ctx); return nil })
	}
	return group.Wait()
}

// admit checks the Leases after it has chosen the request. However long this process is suspended then, the request expires first.
func (t *drainTurn) admit(_ context.Context, seen clusterSnapshot) error {
	id := t.step.Disrupts[0]
	if t.isTerminating(seen.states[id.Cluster]) {
		return errors.New("the pod has been deleted meanwhile")
	}
	if change := planner.RevisionChangeOnRestart(seen.states[id.Cluster], id); change != "" {
		return errors.New(change)
	}
	if !t.requests.Admit(func() bool { return t.run.lock.wasRenewedWithin(maxRenewalAge) }) {
		return errNoOpenRequest
	}
	t.admitted = t.run.Now()
	return nil
}

func (t *drainTurn) isTerminating(state regions.ClusterState) bool {
	uid, _ := t.requests.Target()
	pod := planner.FindPod(state, t.step.Disrupts[0])
	return pod == nil || pod.UID != uid || pod.Terminating
}

// awaitTermination ends the turn as soon as other holders of the lock would see that the replica is down.
func (t *drainTurn) awaitTermination(ctx context.Context) error {
	x := t.run
	ctx, cancel := x.Clock.WithTimeout(ctx, drains.AdmissionWindow)
	defer cancel()
	for x.Clock.Wait(ctx, nil, evictionPollInterval) {
		if state, err := x.observeCluster(ctx, t.step.Cluster); err == nil && t.isTerminating(state) {
			return nil
		}
	}
	return fmt.Errorf("the eviction was admitted, but did not happen within %s. Check the pod's PodDisruptionBudget",
		drains.AdmissionWindow)
}

// renewOnce ignores a failure, which the renewal loop handles.
func (r *leaseRenewer) renewOnce(ctx context.Context) {
	ctx, cancel := r.Clock.WithTimeout(ctx, maxRenewalAge/4)
	defer cancel()
	if sent := r.Now(); r.Leases.Renew(ctx, r.cluster, r.Run) == nil {
		r.lock.recordRenewal(r.cluster, sent)
	}
}

func (l *deploymentLock) wasRenewedWithin(age time.Duration) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lostErr == nil && l.isHeldBy(func(cluster string) bool { return l.now().Sub(l.renewed[cluster]) < age })
}
