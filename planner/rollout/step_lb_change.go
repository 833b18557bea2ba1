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
	"quorate.dev/quorate/regions/loadbalancer"
)

// verifyNewPath waits until the step's replica has been reached from another cluster and the database is healthy.
func (l loadBalancerClient) verifyNewPath(ctx context.Context) error {
	id := l.step.Payload.Targets[0]
	err := l.waiter().pollUntil(ctx, waitSpec{
		clusters: l.run.activeClusters(), timeout: l.waitTimeout(), pollInterval: loadBalancerPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			v, err := l.run.observeAll(ctx, l.run.activeClusters())
			if err != nil {
				return nil, err
			}
			if lb := v.states[id.Cluster].LoadBalancerOf(id); lb != nil && l.run.Topology.UsesLoadBalancers() {
				if err := l.requireAcceptableAddress(v.states[id.Cluster], *lb); err != nil {
					return pendingIfRetryable(err, id.Cluster)
				}
			}
			return l.reachabilityChecker().describeUnreached(ctx, v, l.step.Payload.Targets), nil
		},
	})
	if err != nil || !l.healthChecker().isEnabled() {
		return err
	}
	return l.healthChecker().waitUntilHealthy(ctx)
}

// withLoadBalancerHint extends the hint for a timeout while the plan has yet to update or bypass a load balancer. Those steps wait until
// the other replicas are healthy and reachable, so a re-run alone cannot fix a load balancer that does not work.
func (x *planExecution) withLoadBalancerHint(v clusterSnapshot, cause error, hint string) string {
	isPending := func(s planner.Step) bool {
		if !s.Traits().Reroutes {
			return false
		}
		id := s.Payload.Targets[0]
		lb := v.states[id.Cluster].LoadBalancerOf(id)
		if s.Traits().UpdatesLoadBalancer {
			return lb != nil && !loadbalancer.Matches(*lb, planner.LoadBalancerSettings(x.Topology, x.Profile, x.Desired[id.Cluster], id))
		}
		return lb != nil && lb.Published && !x.Topology.UsesLoadBalancers()
	}
	if _, waited := errors.AsType[waitTimeoutError](cause); !waited || !slices.ContainsFunc(x.plan.Steps, isPending) {
		return hint
	}
	return cmp.Or(hint, "find out why the step timed out (see the cluster status above), then re-run the command") +
		". If other clusters cannot reach a replica because of its current load balancer, first delete that Service " +
		"(kubectl delete service POD-lb). The re-run then applies the topology's network settings to that replica before any other step"
}

// updateLoadBalancerStep changes the settings of a Service that is in use. The controller may replace the load balancer, so the Service
// selects no pod until its address has been accepted again. If the replica is not reachable afterwards, the step restores the previous
// settings.
type updateLoadBalancerStep struct{ loadBalancerClient }

func (u updateLoadBalancerStep) performStep(ctx context.Context) error {
	id := u.step.Payload.Targets[0]
	want := u.desiredSettings(id)
	var previous *regions.LoadBalancer
	err := u.disruptionGuard().prepareAndRunWhenSafe(ctx, u.step.Disrupts, restartReplicaStep{u.stepBase}.transferLeadership,
		func(ctx context.Context, seen clusterSnapshot) error {
			if lb := seen.states[id.Cluster].LoadBalancerOf(id); lb != nil && loadbalancer.Matches(*lb, want) {
				return nil
			} else if lb != nil {
				previous = &lb.Settings
			}
			return u.writeWithoutBackend(ctx, seen, want)
		})
	if err != nil || previous == nil {
		return err
	}
	if err = u.selectPodAgain(ctx); err == nil {
		err = u.verifyNewPath(ctx)
	}
	if err == nil || ctx.Err() != nil || errors.Is(err, ErrStopped) {
		return err
	}
	return u.restoreSettings(ctx, *previous, err)
}

func (u updateLoadBalancerStep) requireService(seen clusterSnapshot) (*regions.LoadBalancerState, error) {
	id := u.step.Payload.Targets[0]
	if lb := seen.states[id.Cluster].LoadBalancerOf(id); lb != nil && !lb.Terminating {
		return lb, nil
	}
	return nil, stalePlanError("another client has deleted the load balancer Service of " + id.String())
}

func (u updateLoadBalancerStep) writeWithoutBackend(ctx context.Context, seen clusterSnapshot, settings regions.LoadBalancer) error {
	lb, err := u.requireService(seen)
	if err != nil {
		return err
	}
	return u.writeService(ctx, seen, lb.Replica, settings, loadbalancer.Stage{Published: lb.Published})
}

func (u updateLoadBalancerStep) selectPodAgain(ctx context.Context) error {
	u.run.emitEvent(u.run.newStepEvent(EventStepWait, u.step, fmt.Sprintf("waiting %s for the load balancer controller to apply the change",
		planner.LoadBalancerSettleTime)))
	if !u.run.Clock.Wait(ctx, nil, planner.LoadBalancerSettleTime) {
		return context.Cause(ctx)
	}
	return u.waitUntilProvisioned(ctx, func(ctx context.Context, seen clusterSnapshot) error {
		lb, err := u.requireService(seen)
		if err == nil {
			err = u.requireAcceptableAddress(seen.states[u.step.Cluster], *lb)
		}
		if err != nil {
			return err
		}
		return u.writeService(ctx, seen, lb.Replica, lb.Settings, loadbalancer.Stage{SelectsPod: true, Published: lb.Published})
	})
}

func (u updateLoadBalancerStep) restoreSettings(ctx context.Context, previous regions.LoadBalancer, cause error) error {
	err := u.statefulSetClient().pollStepCluster(ctx, time.Second, func(ctx context.Context, seen clusterSnapshot) error {
		return u.writeWithoutBackend(ctx, seen, previous)
	})
	if err == nil {
		err = u.selectPodAgain(ctx)
	}
	const hint = "correct the loadBalancer settings in the topology, then run `quorate apply`"
	if err != nil {
		return hintedError{
			fmt.Errorf("%w. Restoring the previous settings failed too: %w", cause, err), hint + ", which first repairs this Service",
		}
	}
	return hintedError{fmt.Errorf("%w. The Service has its previous settings again", cause), hint}
}

// switchDNSTargetStep points a replica's DNS name to its load balancer or to its pod IP, and reverts that unless the new path works. The
// Service is marked as unverified in between, so that the next plan reverts the change if this run is killed.
type switchDNSTargetStep struct{ loadBalancerClient }

func (s switchDNSTargetStep) performStep(ctx context.Context) error {
	id, publish := s.step.Payload.Targets[0], s.step.Payload.Published
	if s.step.Payload.IsRevert {
		return s.setVerifiedTarget(ctx, publish)
	}
	err := s.disruptionGuard().prepareAndRunWhenSafe(ctx, s.step.Disrupts, s.requireDNSServersUpdated, s.switchTarget)
	if err != nil {
		return err
	}
	if err := s.verifyNewPath(ctx); err != nil {
		return s.revertTarget(ctx, err)
	}
	if !publish {
		if err := s.clearRequired(ctx); err != nil {
			return err
		}
	}
	if err := s.setVerifiedTarget(ctx, publish); err != nil {
		return fmt.Errorf("cannot mark the switch of %s as verified: %w", id, err)
	}
	return nil
}

// requireDNSServersUpdated waits until no in-cluster DNS server runs a previous topology. A server outside the clusters cannot be checked
// in advance; if it ignores the Services, the switch is reverted.
func (s switchDNSTargetStep) requireDNSServersUpdated(_ context.Context, seen clusterSnapshot) error {
	for _, state := range seen.sortedStates() {
		if s.run.Topology.InClusterDNSServer() == nil || regions.IsClusterBeingRemoved(s.run.Topology, state.Cluster) {
			continue
		}
		if reason := state.DNSServer.NotReadyReason(); reason != "" {
			if state.DNSServer != nil {
				reason = state.DNSServer.Problem.AppendTo(reason)
			}
			return pendingError(fmt.Sprintf("the DNS server in %s to become ready (%s)", state.Cluster, reason))
		}
	}
	return nil
}

func (s switchDNSTargetStep) switchTarget(ctx context.Context, seen clusterSnapshot) error {
	id, publish := s.step.Payload.Targets[0], s.step.Payload.Published
	lb := seen.states[id.Cluster].LoadBalancerOf(id)
	switch {
	case publish && !loadbalancer.IsServing(lb):
		return stalePlanError("the load balancer of " + id.String() + " " + loadbalancer.Problem(lb))
	case lb == nil || lb.Published == publish:
		return nil
	case publish:
		if err := s.requireAcceptableAddress(seen.states[id.Cluster], *lb); err != nil {
			return err
		}
	}
	return s.writeService(ctx, seen, id, lb.Settings, loadbalancer.Stage{SelectsPod: lb.SelectsPod, Published: publish, Unverified: true})
}

func (s switchDNSTargetStep) setVerifiedTarget(ctx context.Context, publish bool) error {
	id := s.step.Payload.Targets[0]
	return s.statefulSetClient().pollStepCluster(ctx, time.Second, func(ctx context.Context, seen clusterSnapshot) error {
		lb := seen.states[id.Cluster].LoadBalancerOf(id)
		if lb == nil || lb.Published == publish && !lb.Unverified {
			return nil
		}
		return s.writeService(ctx, seen, id, lb.Settings, loadbalancer.Stage{SelectsPod: lb.SelectsPod, Published: publish})
	})
}

func (s switchDNSTargetStep) revertTarget(ctx context.Context, cause error) error {
	if ctx.Err() != nil {
		return cause
	}
	id, publish := s.step.Payload.Targets[0], s.step.Payload.Published
	previous, hint := "its load balancer", "make pod IPs routable between the clusters (`quorate preflight` tests this) and re-run the "+
		"command, or set network.mode back to loadBalancer"
	if publish {
		previous, hint = "its pod IP", "check the firewall rules and loadBalancer.sourceRanges, and that DNS servers outside the clusters "+
			"run with the current topology. Then re-run the command, or set network.mode back to flat"
	}
	if err := s.setVerifiedTarget(ctx, !publish); err != nil {
		return hintedError{
			fmt.Errorf("%w. Reverting the DNS name of %s failed too: %w", cause, id, err), "re-run the command, which first reverts it",
		}
	}
	err := fmt.Errorf("%w. The DNS name of %s points to %s again", cause, id, previous)
	if errors.Is(cause, ErrStopped) {
		return err
	}
	return hintedError{err, hint}
}

// clearRequired records that the flat network works. From then on, a missing Service is no longer published without a switch.
func (s switchDNSTargetStep) clearRequired(ctx context.Context) error {
	for _, cluster := range s.run.activeClusters() {
		if state, err := s.run.observeCluster(ctx, cluster); err == nil && !state.Stored.LoadBalancers.IsRequired() {
			continue
		}
		err := s.updateRecord(ctx, cluster, func(*regions.LoadBalancerRecord) *regions.LoadBalancerRecord {
			return regions.NewLoadBalancerRecord(false)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// deleteLoadBalancersStep deletes Services, and waits until their controller has released the load balancers.
type deleteLoadBalancersStep struct{ loadBalancerClient }

func (d deleteLoadBalancersStep) performStep(ctx context.Context) error {
	if d.step.Disruptive() {
		return d.disruptionGuard().runWhenSafe(ctx, d.step.Disrupts, d.deleteServices)
	}
	return d.statefulSetClient().pollStepCluster(ctx, loadBalancerPollInterval, d.deleteServices)
}

func (d deleteLoadBalancersStep) deleteServices(ctx context.Context, seen clusterSnapshot) error {
	state := seen.states[d.step.Cluster]
	return d.forEachTarget(func(id regions.ReplicaID) error {
		lb, pod := state.LoadBalancerOf(id), planner.FindPod(state, id)
		switch {
		case lb == nil || lb.Terminating:
			return nil
		case d.step.Disruptive() && lb.Published:
			return stalePlanError("the DNS name of " + id.String() + " points to its load balancer again")
		case !d.step.Disruptive() && !d.run.plan.Lifecycle().IsNew() && lb.SelectsPod && pod != nil && pod.Running():
			return stalePlanError("cannot delete the load balancer of " + id.String() + ", because its pod is running")
		}
		return d.deleteService(ctx, seen, *lb)
	})
}

func (d deleteLoadBalancersStep) verifyStep(ctx context.Context) error {
	var state regions.ClusterState
	err := d.statefulSetClient().pollStepCluster(ctx, loadBalancerPollInterval, func(_ context.Context, seen clusterSnapshot) error {
		state = seen.states[d.step.Cluster]
		return d.forEachTarget(func(id regions.ReplicaID) error {
			if lb := state.LoadBalancerOf(id); lb != nil {
				return pendingError(fmt.Sprintf("Service %s/%s to be deleted", id.Cluster, lb.Name))
			}
			return nil
		})
	})
	if err != nil {
		return withHintIfTimedOut(err, "check the events of the Service (kubectl describe service) and its load balancer controller, "+
			"then re-run the command. If you remove the Service's finalizer instead, delete the load balancer yourself")
	}
	// The record outlives a destroy, so that an apply creates the Services even if it cannot read every cluster.
	stillUsed := d.run.Topology.UsesLoadBalancers() && slices.Contains(d.run.activeClusters(), d.step.Cluster) &&
		!regions.IsClusterBeingRemoved(d.run.Topology, d.step.Cluster)
	if stillUsed || len(state.LoadBalancers) > 0 || state.Stored.LoadBalancers == nil {
		return nil
	}
	return d.updateRecord(ctx, d.step.Cluster, func(*regions.LoadBalancerRecord) *regions.LoadBalancerRecord { return nil })
}
