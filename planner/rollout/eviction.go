package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
	"quorate.dev/quorate/regions/replicas"
)

// EvictionRequests are a client's repeated requests to evict one pod. The webhook keeps each open for a few seconds.
type EvictionRequests interface {
	// Target returns the pod's UID, and whether the requests are dry runs.
	Target() (uid string, isDryRun bool)
	// Report says why the eviction is waiting. needsLock means that it is waiting for the deployment lock.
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

var errPodDeleted = errors.New("the pod has been deleted meanwhile")

// drainTurn is one attempt to admit an eviction.
type drainTurn struct {
	disruptionGuard
	requests EvictionRequests
	// needsHealth is false if the eviction repairs the replica.
	needsHealth     bool
	began, admitted time.Time
}

// Evict admits one of the requests if the guard would let a restart stop the replica now. The plan is from [planner.BuildEviction], and
// needs no evidence: only the drain that has the lock queries an installed database, unless it is a dry run. config.Run is a drain's
// identity. Evict returns nil once the pod is terminating, or a dry run was admitted. Otherwise it returns the reason.
//
// It holds the deployment lock until an admitted eviction has happened or can no longer happen, even if ctx is cancelled.
func Evict(ctx context.Context, ports Ports, config RunConfig, plan *planner.Plan, requests EvictionRequests) error {
	if plan.EvictsWithoutChecks() {
		var err error
		if plan, err = admitDuringInstallation(ctx, ports, plan, requests); err != nil || plan == nil {
			return err
		}
	}
	if _, reason := plan.EvictionStep(); reason != "" {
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
	if _, isDryRun := requests.Target(); !isDryRun {
		return x.admitUnderLock(ctx, requests)
	}
	if _, err := x.startDrainTurn(ctx, requests); err != nil {
		return err
	}
	return requests.AdmitUnchecked(ctx)
}

// admitDuringInstallation waits for a request first, and then reads the clusters and queries the database, which may have begun to serve.
// In that case it admits nothing, and returns the new plan.
func admitDuringInstallation(ctx context.Context, ports Ports, plan *planner.Plan, requests EvictionRequests) (*planner.Plan, error) {
	for {
		if isOpen, err := requests.Await(ctx); err != nil || ctx.Err() != nil {
			return nil, cmp.Or(err, context.Cause(ctx))
		} else if !isOpen {
			continue
		}
		if fresh, err := ports.Planner.Replan(ctx, plan); err != nil || !fresh.EvictsWithoutChecks() {
			return fresh, err
		}
		if requests.Admit(func() bool { return true }) {
			return nil, nil //nolint:nilnil // admitted
		}
	}
}

func (x *planExecution) admitUnderLock(parent context.Context, requests EvictionRequests) error {
	requests.Report("waiting for the deployment lock", true)
	x.Ports = lockCheckedPorts{x.Ports, x.lock}.wrapWriters()
	holding, stopRenewals := context.WithCancel(context.WithoutCancel(parent))
	defer stopRenewals()
	stopAborting := context.AfterFunc(parent, stopRenewals)
	release, err := x.acquireLock(holding)
	if stopAborting(); err != nil {
		requests.Report(err.Error(), true)
		return err
	}
	defer release()
	requests.Report("running the safety checks under the deployment lock", false)
	ctx, cancel := x.Clock.WithTimeout(parent, drains.MaxChecks)
	defer cancel()
	t, err := x.startDrainTurn(ctx, requests)
	if err != nil {
		return err
	}
	defer t.run.releaseEvictionBlock(ctx)
	if t.needsHealth { // the full check, because the previous turn's replica may have only just returned
		err = t.healthChecker().waitUntilHealthy(ctx)
	}
	if err == nil {
		err = t.prepareAndRunWhenSafe(ctx, t.step.Disrupts, t.prepareEviction, t.admit)
	}
	if t.admitted.IsZero() {
		return err
	}
	requests.Report("an earlier request was admitted, but the pod is not terminating yet", false)
	err = t.awaitTermination(context.WithoutCancel(parent))
	t.run.evictionBlock.isKept.Store(err == nil) // until the other clusters' webhooks, if they run, have set their own
	return err
}

// startDrainTurn builds the plan again with evidence, and makes the guard's checks once, so that an eviction that has to wait does not keep
// the lock from others.
func (x *planExecution) startDrainTurn(ctx context.Context, requests EvictionRequests) (*drainTurn, error) {
	began := x.Now()
	fresh, err := x.Planner.Replan(ctx, x.plan)
	if err != nil {
		return nil, err
	}
	step, reason := fresh.EvictionStep()
	if reason != "" {
		return nil, errors.New(reason)
	}
	if !slices.Equal(fresh.UnavailableClusters(), x.plan.UnavailableClusters()) {
		return nil, errors.New("the set of available clusters has changed")
	}
	run := newPlanExecution(x.Ports, x.RunConfig, fresh)
	run.isDrain, run.lock = true, x.lock
	t := &drainTurn{disruptionGuard: stepBase{run: run, step: step}.disruptionGuard(), requests: requests, began: began}
	return t, t.checkOnce(ctx)
}

func (t *drainTurn) checkOnce(ctx context.Context) (err error) {
	g, targets := t.disruptionGuard, t.step.Disrupts
	g.policy.isUnhealthy = g.isTargetUnhealthy(ctx)
	seen, check, missing := g.disruptionBlockers(ctx, targets)
	switch _, pause := g.pendingApproval(seen, targets); {
	case pause != "":
		missing = []string{pause}
	case len(missing) > 0:
	case t.isTerminating(seen.states[t.step.Cluster]):
		return errPodDeleted
	case regions.NewStateQuorum(t.run.Topology, nil).NewestTopologyText(seen.sortedStates()) != t.run.TopologyText:
		return errors.New("a run has recorded another topology")
	default:
		t.needsHealth = g.needsHealthCheck(seen, targets)
		_, missing, err = g.checkHealthAndEvidence(ctx, seen, &check, targets)
	}
	if len(missing) > 0 {
		return errors.New("waiting for " + summarisePending(missing))
	}
	return err
}

// prepareEviction starts to transfer leadership only while a request is open. The transfer then finishes under the lock.
func (t *drainTurn) prepareEviction(ctx context.Context, seen clusterSnapshot) error {
	if isOpen, err := t.requests.Await(ctx); err != nil {
		return err
	} else if !isOpen {
		return errNoOpenRequest
	}
	transfer, cancel := t.run.Clock.WithTimeout(context.WithoutCancel(ctx), drains.MaxChecks-t.run.Now().Sub(t.began))
	defer cancel()
	if err := (restartReplicaStep{t.stepBase}).transferLeadership(transfer, seen); err != nil {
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
		return errPodDeleted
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
	r := replicas.Of(state, t.step.Disrupts[0])
	return !r.IsLive() || r.Pod.UID != uid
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
