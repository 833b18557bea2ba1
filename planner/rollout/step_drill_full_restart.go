package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// blockedWaitTimeout limits each wait during which a full restart blocks pod creation.
const blockedWaitTimeout = time.Minute

// fullRestartBaseline is what the replicas must come back with. It is kept only in memory, because a killed drill is never resumed.
type fullRestartBaseline struct {
	clusters   clusterSnapshot // the last read before the pods were deleted
	databaseID string
	unblocked  bool // all old pods were gone at the same time, and new pods can be created again
}

func newFaultAction(base stepBase) stepAction {
	if base.step.Payload.Fault == planner.FaultFullRestart {
		return deleteAllPodsStep{injectFaultStep{base}}
	}
	return injectFaultStep{base}
}

func newRevertFaultAction(base stepBase) stepAction {
	if base.step.Payload.Fault == planner.FaultFullRestart {
		return verifyFullRestartStep{revertFaultStep{base}}
	}
	return revertFaultStep{base}
}

// deleteAllPodsStep blocks pod creation in every cluster, and only then deletes the pods. Otherwise the first new pods could join the last
// old ones, which would hide a start-up deadlock.
type deleteAllPodsStep struct{ injectFaultStep }

func (s deleteAllPodsStep) performStep(ctx context.Context) error {
	seen, databaseID, err := s.waitUntilSafe(ctx)
	if err != nil {
		return err
	}
	s.updatePermit(func(p *stepPermit) { p.healthy = true })
	if err := s.journalIntent(ctx, s.step.Summary, seen); err != nil {
		return err
	}
	targets := s.step.Payload.Targets
	clusters := planner.ClustersOfReplicas(targets)
	s.run.startFaultRenewal(ctx, clusters)
	if err := s.runInClusters(clusters, func(cluster string) error {
		return s.run.Faults.Begin(ctx, cluster, planner.FaultStop, nil)
	}); err != nil {
		return fmt.Errorf("cannot block pod creation: %w", err)
	}
	if seen, err = s.recheckAfterBlocking(ctx); err != nil {
		return err
	}
	s.run.fullRestart = &fullRestartBaseline{clusters: seen, databaseID: databaseID}
	s.run.emitEvent(s.run.newStepEvent(EventFault, s.step, "injecting failure: "+s.step.Summary)) // measurements start here
	return s.runInClusters(clusters, func(cluster string) error {
		return s.run.Faults.Begin(ctx, cluster, planner.FaultRestart, replicasInCluster(cluster, targets))
	})
}

// recheckAfterBlocking repeats the checks, because blocking can take seconds. It retries a failed database query, but does not wait for a
// replica that is down, whose pod could not be recreated now.
func (s deleteAllPodsStep) recheckAfterBlocking(ctx context.Context) (seen clusterSnapshot, err error) {
	err = s.waiter().pollUntil(ctx, waitSpec{
		clusters: s.run.activeClusters(), timeout: blockedWaitTimeout, pollInterval: guardPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) (missing []string, err error) {
			seen, missing, err = s.checkPreconditions(ctx)
			if down := sortedReasons(downReplicaReasons(seen)); err == nil && len(down) > 0 {
				err = stalePlanError("the deployment is no longer healthy: " + summarisePending(down))
			}
			return missing, err
		},
	})
	if err == nil && s.run.isStopRequested(ctx) {
		err = ErrStopped
	}
	return seen, err
}

// waitUntilSafe also waits for the database ID, because the drill could not verify the restart without it.
func (s deleteAllPodsStep) waitUntilSafe(ctx context.Context) (seen clusterSnapshot, databaseID string, err error) {
	err = s.waiter().pollUntil(ctx, waitSpec{
		clusters: s.run.activeClusters(), timeout: s.waitTimeout(), pollInterval: guardPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) (missing []string, err error) {
			if seen, missing, err = s.checkPreconditions(ctx); err != nil || len(missing) > 0 {
				return missing, err
			}
			if databaseID, missing, err = s.queryDatabaseID(ctx, seen); err != nil || len(missing) > 0 {
				return missing, err
			}
			return s.holdEvictionBlock(ctx), nil
		},
	})
	return seen, databaseID, err
}

func (s deleteAllPodsStep) queryDatabaseID(ctx context.Context, v clusterSnapshot) (id string, missing []string, err error) {
	recorded, err := recordedClusterID(v)
	if err != nil {
		return "", nil, err
	}
	return s.databaseClient().agreedClusterID(ctx, v, recorded)
}

// checkPreconditions returns an error if the plan no longer applies, and otherwise the health problems. It reads the clusters after the
// slow database queries, so that the result is as recent as possible.
func (s deleteAllPodsStep) checkPreconditions(ctx context.Context) (seen clusterSnapshot, missing []string, err error) {
	clusters := s.run.activeClusters()
	if seen, err = s.run.observeAll(ctx, clusters); err != nil {
		return seen, nil, err
	}
	missing = sortedReasons(s.disruptionGuard().unhealthyReplicas(ctx, seen))
	if len(missing) == 0 && s.healthChecker().isEnabled() {
		missing, _ = s.healthChecker().checkHealth(ctx, seen)
	}
	if seen, err = s.run.observeAll(ctx, clusters); err != nil {
		return seen, nil, err
	}
	if by := s.run.describePause(seen); by != "" {
		return seen, nil, errPaused(by)
	}
	if len(missing) == 0 {
		missing = append(sortedReasons(downReplicaReasons(seen)), s.run.plan.NodeWaitConditions(s.step, seen.sortedStates())...)
	}
	return seen, missing, s.refuseChangesSincePlanning(seen)
}

func (s deleteAllPodsStep) refuseChangesSincePlanning(v clusterSnapshot) error {
	if err := s.refuseVolumeLoss(v, s.step.Payload.Targets); err != nil {
		return err
	}
	if refusals := planner.FullRestartRefusals(s.run.Topology, v.sortedStates(), s.step.Payload.Targets); len(refusals) > 0 {
		return stalePlanError(refusals[0].Message)
	}
	for _, state := range v.sortedStates() {
		for _, sts := range state.StatefulSets {
			if name := state.Cluster + "/" + sts.Name; sts.UpdateRevision != s.step.Payload.Revisions[name] {
				return stalePlanError("the pod template of StatefulSet " + name + " has changed since the plan checked its volumes")
			}
		}
	}
	return nil
}

// verifyStep waits for one read in which no replica has a pod.
func (s deleteAllPodsStep) verifyStep(ctx context.Context) error {
	return s.waiter().waitWithFreshRead(ctx, waitSpec{
		clusters: s.run.activeClusters(), timeout: blockedWaitTimeout, interruptible: true,
		pending: func(_ context.Context, v clusterSnapshot) ([]string, error) {
			missing := v.describeUnreachable(s.run.activeClusters())
			for _, id := range s.step.Payload.Targets {
				switch pod := planner.FindPod(v.states[id.Cluster], id); {
				case pod == nil:
				case pod.UID == planner.FindPod(s.run.fullRestart.clusters.states[id.Cluster], id).UID:
					missing = append(missing, "pod "+id.String()+" to terminate")
				default:
					return nil, fmt.Errorf("pod %s was recreated before all old pods had terminated, so this was not a full restart", id)
				}
			}
			return missing, nil
		},
	})
}

// verifyFullRestartStep unblocks pod creation, and waits until every replica is ready with its previous volumes and database ID.
type verifyFullRestartStep struct{ revertFaultStep }

// verifyStep gives a crashing pod the whole deadline, because it may only be waiting for its peers.
func (s verifyFullRestartStep) verifyStep(ctx context.Context) error {
	s.run.fullRestart.unblocked = true
	err := s.waiter().waitWithFreshRead(ctx, waitSpec{
		clusters: s.run.activeClusters(), timeout: s.waitTimeout(), pollInterval: dnsPollInterval, interruptible: true,
		pending: func(ctx context.Context, v clusterSnapshot) ([]string, error) {
			if missing := v.describeUnreachable(s.run.activeClusters()); len(missing) > 0 {
				return missing, nil
			}
			var missing []string
			for _, id := range s.step.Payload.Targets {
				if err := s.verifySameVolumes(v, id); err != nil {
					return nil, err
				}
				if blocker := s.describeBlocker(ctx, v.states[id.Cluster], id); blocker != "" {
					missing = append(missing, blocker)
				}
			}
			return missing, nil
		},
	})
	if err != nil {
		return err
	}
	return s.verifySameDatabase(ctx)
}

func (s verifyFullRestartStep) describeBlocker(ctx context.Context, state regions.ClusterState, id regions.ReplicaID) string {
	if blocker := planner.ReadinessBlocker(state, id, planner.ConditionReady); blocker != "" {
		return blocker
	}
	pod := planner.FindPod(state, id)
	if pod.UID == planner.FindPod(s.run.fullRestart.clusters.states[id.Cluster], id).UID { // the watch lags behind
		return "the new pod of " + id.String()
	}
	return s.dnsChecker().describeRecordMismatch(ctx, state, *pod)
}

// verifySameVolumes compares UIDs and PVs, because the StatefulSet controller recreates a deleted PVC under the same name.
func (s verifyFullRestartStep) verifySameVolumes(v clusterSnapshot, id regions.ReplicaID) error {
	before := s.run.fullRestart.clusters.states[id.Cluster]
	for _, old := range before.PVCs {
		if regions.IsPVCOfReplica(before, old, id) && !slices.ContainsFunc(v.states[id.Cluster].PVCs, func(c regions.PVCState) bool {
			return c.Name == old.Name && c.UID == old.UID && c.Volume == old.Volume && !c.Terminating && !c.IsLost()
		}) {
			return newNotRecoveredError(fmt.Sprintf("%s has lost its volume: PVC %s is no longer bound to PV %s", id,
				texts.SafeValue(old.Name), texts.SafeValue(old.Volume)),
				"find out what deleted the PVC or its PV, and check whether the PV still exists. Then run `quorate status`, which names "+
					"the command that recovers the replica")
		}
	}
	return nil
}

// verifySameDatabase queries every replica, whereas a health check queries one in each cluster.
func (s verifyFullRestartStep) verifySameDatabase(ctx context.Context) error {
	unverified := slices.Clone(s.step.Payload.Targets)
	return s.waiter().pollUntil(ctx, waitSpec{
		clusters: s.run.activeClusters(), timeout: s.waitTimeout(), pollInterval: guardPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) (missing []string, _ error) {
			var unanswered []regions.ReplicaID
			for _, id := range unverified {
				switch reported, problem := s.databaseClient().queryClusterID(ctx, id); {
				case problem != "":
					unanswered, missing = append(unanswered, id), append(missing, problem)
				case reported != s.run.fullRestart.databaseID:
					return nil, newNotRecoveredError(fmt.Sprintf("%s restarted as a different database: its ID is %s instead of %s",
						id, texts.SafeValue(reported), texts.SafeValue(s.run.fullRestart.databaseID)),
						"stop your clients from writing, and do not delete any volume. Then run `quorate status` to see which replicas "+
							"still have the previous database")
				}
			}
			unverified = unanswered
			return missing, nil
		},
	})
}

// ErrNotRecovered matches (errors.Is) the error of a full restart from which the database did not recover. It is the drill's result, not
// a failure to run the drill.
var ErrNotRecovered = errors.New("the database did not recover from the full restart")

func newNotRecoveredError(reason, hint string) error {
	return hintedError{fmt.Errorf("%w: %s", ErrNotRecovered, reason), hint}
}

// explainFullRestartError adds the next step to the error of a full restart. The usual advice, to re-run the command, would delete all
// pods again. Errors of other runs are returned unchanged.
func (x *planExecution) explainFullRestartError(err error) error {
	_, timedOut := errors.AsType[waitTimeoutError](err)
	switch {
	case !slices.ContainsFunc(x.plan.Steps, func(s planner.Step) bool { return s.Payload.Fault == planner.FaultFullRestart }),
		errors.Is(err, ErrNotRecovered):
		return err
	case x.fullRestart == nil:
		return hintedError{err, "no pod was deleted. Fix the cause shown above, run `quorate apply` to complete the pending health " +
			"check, then re-run the drill"}
	case timedOut && x.fullRestart.unblocked:
		return newNotRecoveredError(err.Error(), x.startupDeadlockHint())
	}
	return hintedError{err, "the deleted pods restart automatically. Follow them with `quorate status --watch`, then run `quorate apply` " +
		"to complete the health check. Re-running the drill would delete all pods again"}
}

// startupDeadlockHint names a replica that is still down and, if its StatefulSet starts pods in order, how to change that.
func (x *planExecution) startupDeadlockHint() string {
	const intro = "the drill no longer blocks any pod, and has not changed any volume. "
	v, _ := x.watchCache.latestSnapshot()
	down := planner.DownReplicas(v.sortedStates())
	ids := slices.DeleteFunc(replicasInRolloutOrder(x.Topology, v), func(id regions.ReplicaID) bool { return !down[id] })
	if len(ids) == 0 {
		return intro + "Run `quorate status` to see why the database is not healthy"
	}
	kubectl := func(id regions.ReplicaID) string {
		c, _ := x.Topology.ClusterByName(id.Cluster)
		return "kubectl --context " + planner.ShellQuote(c.Context) + " -n " + c.Namespace
	}
	for _, id := range ids {
		state := v.states[id.Cluster]
		if sts := planner.FindStatefulSet(state, id.Pool); sts != nil && !sts.Parallel && planner.FindPod(state, id) == nil {
			return fmt.Sprintf("%sWith podManagementPolicy OrderedReady, pod %s is not created until the lower ordinals are ready. Set "+
				"`podManagementPolicy: Parallel` in your manifests, run `%s delete statefulset %s --cascade=orphan` and the same in the "+
				"other clusters, then run `quorate apply`", intro, id, kubectl(id), id.Pool)
		}
	}
	return fmt.Sprintf("%sFind out what the pods wait for: `%s logs %s --all-containers`. Common causes are an init container that "+
		"waits for its peers, and a Service without publishNotReadyAddresses. Fix the manifests, then run `quorate apply`", intro,
		kubectl(ids[0]), ids[0].Pod())
}
