package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
)

// waitForReplicasStep waits until its targets are running, or are ready and have their DNS records.
type waitForReplicasStep struct{ stepBase }

func (w waitForReplicasStep) performStep(context.Context) error { return nil }

func (w waitForReplicasStep) verifyStep(ctx context.Context) error {
	until := w.waiter().replicaWaitSpec(w.step.Payload.Targets, w.step.Payload.Condition, nil)
	until.interruptible = true
	return w.waiter().waitWithFreshRead(ctx, until)
}

// waitForDNSRecordsStep waits until every target's DNS name resolves to exactly its pod's addresses.
type waitForDNSRecordsStep struct{ stepBase }

func (n waitForDNSRecordsStep) performStep(context.Context) error { return nil }

func (n waitForDNSRecordsStep) verifyStep(ctx context.Context) error {
	return n.waiter().waitWithFreshRead(ctx, waitSpec{
		clusters: planner.ClustersOfReplicas(n.step.Payload.Targets), timeout: n.waitTimeout(), pollInterval: dnsPollInterval,
		pending: func(ctx context.Context, v clusterSnapshot) ([]string, error) {
			return n.dnsChecker().describePendingRecords(ctx, v, n.step.Payload.Targets), nil
		},
	})
}

// steadyStatePollInterval is the minimum time between two reads while all replicas are healthy. Watches report changes, and a restart
// between two reads shows in the pod's ready time.
const steadyStatePollInterval = 2 * time.Second

// soakStep waits until all replicas have stayed ready for the whole duration. The timer starts at the first healthy read, and restarts
// after an unhealthy read or a pod restart. A node drain's turn only suspends it. In both cases, database health is checked again at the
// end.
type soakStep struct{ stepBase }

func (s soakStep) performStep(context.Context) error { return nil }

func (s soakStep) verifyStep(ctx context.Context) error {
	duration, err := time.ParseDuration(s.step.Payload.Duration)
	if err != nil {
		return fmt.Errorf("the plan has an invalid soak duration %q: %w. If you applied a saved plan, the file is corrupt: save a new "+
			"plan. Otherwise, report this bug in quorate", s.step.Payload.Duration, err)
	}
	timer, recheck := &stabilityTimer{}, max(duration/10, steadyStatePollInterval)
	if s.nextRemovalStep() != nil || s.run.Topology.Spec.EvictionWebhook != nil { // a pause or a drain needs the lock soon
		recheck = min(recheck, approvalPollInterval)
	}
	lent := false
	err = s.pollWhileAdvancing(ctx, waitSpec{
		clusters: s.run.activeClusters(), timeout: duration + s.waitTimeout(), pollInterval: recheck, interruptible: true,
		nextCheckIn: func() time.Duration { return timer.timeRemaining(s.run.Now(), duration) },
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			// Always re-read, because a stale snapshot would look like a restart.
			v := s.run.observeReachable(ctx, s.run.activeClusters())
			if err := s.stopIfPaused(v); err != nil {
				return nil, err
			}
			if missing := s.lendLock(ctx, v, true); len(missing) > 0 {
				lent = true
				timer.suspend(s.run.Now())
				return missing, nil
			}
			targets, down := observeSoakTargets(v, s.step.Payload.Targets)
			if missing := slices.Concat(v.describeUnreachable(s.run.activeClusters()), down,
				sortedReasons(s.run.expectedDown.filterProblems(downReplicaReasons(v)))); len(missing) > 0 {
				timer.resetTimer()
				return missing, nil
			}
			if timer.observePods(s.run.Now(), append(s.run.expectedDown.requiredPodInstances(v), targets...)) < duration {
				return []string{"all replicas to stay ready for " + duration.String()}, nil
			}
			return nil, nil
		},
	}, &lent)
	if err != nil || !timer.interrupted || !s.healthChecker().isEnabled() {
		return err
	}
	return s.healthChecker().waitUntilHealthy(ctx)
}
