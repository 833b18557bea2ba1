package planner

import (
	"slices"
	"time"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

// LoadBalancerSettleTime is how long an updated Service selects no pod, so that a controller that replaces the load balancer can report
// the new address before it is accepted. A Service has no status that shows whether its controller has seen an update.
const LoadBalancerSettleTime = 30 * time.Second

// revertDNSTargets returns DNS names to their last working target: after an interrupted switch, or if a load balancer fails while the
// flat network is still in use. A later step switches them again under the guard.
func revertDNSTargets(ps *planState, b *planBuilder) {
	planned := b.plannedLoadBalancers(ps)
	for _, s := range ps.remainingAvailableClusters() {
		for _, lb := range s.state.LoadBalancers {
			// A host name that this machine cannot resolve is no evidence that the load balancer has failed.
			forwards := lb.SelectsPod && !lb.Terminating && len(lb.IPs)+len(lb.Hostnames) > 0
			publish := planned.required || forwards && lb.Published != lb.Unverified
			if !lb.Unverified && (!lb.Published || publish) {
				continue
			}
			step := switchDNSStep(s, lb.Replica, publish)
			step.ID, step.Payload.IsRevert, step.Why = s.name+"/revert-dns/"+lb.Replica.Pod(), true,
				"an earlier run did not verify the switch"
			if !lb.Unverified {
				step.Why = "its load balancer " + loadbalancer.Problem(&lb)
			}
			planned.published[lb.Replica] = publish
			b.chainStep(step)
		}
	}
}

func switchDNSStep(s *targetCluster, id regions.ReplicaID, publish bool) Step {
	target := "its pod IP"
	if publish {
		target = "its load balancer"
	}
	return Step{
		ID: s.name + "/switch-dns/" + id.Pod(), Kind: KindSwitchDNS, Cluster: s.name, Region: s.region,
		Summary: "Point the DNS name of " + id.String() + " to " + target,
		Why:     "reverted if the connection check from another cluster or the health check fails",
		Payload: Payload{Targets: []regions.ReplicaID{id}, Published: publish},
	}
}

// changesLoadBalancers reports whether the plan reroutes the connections of running replicas.
func (ps *planState) changesLoadBalancers() bool {
	if !ps.Topology.MayHaveLoadBalancers() || ps.isNothingServing() {
		return false
	}
	switches := ps.Topology.UsesLoadBalancers() && !ps.publishesAtOnce()
	return switches || slices.ContainsFunc(ps.remainingAvailableClusters(), func(s *targetCluster) bool {
		return slices.ContainsFunc(s.state.LoadBalancers, func(lb regions.LoadBalancerState) bool {
			return !ps.Topology.UsesLoadBalancers() || slices.Contains(s.replicasWithPods(), lb.Replica) && ps.needsUpdate(lb)
		})
	})
}

// needsUpdate excludes a Service whose class differs, which cannot be changed.
func (ps *planState) needsUpdate(lb regions.LoadBalancerState) bool {
	want := ps.loadBalancerSettings(lb.Replica)
	return loadbalancer.IsServing(&lb) && !loadbalancer.Matches(lb, want) && lb.Settings.ClassName == want.ClassName
}

// changeLoadBalancers updates Services and switches the network mode, one replica at a time. It restarts no pod.
func changeLoadBalancers(ps *planState, b *planBuilder) {
	switch t := ps.Topology; {
	case !t.MayHaveLoadBalancers():
	case t.UsesLoadBalancers():
		updateLoadBalancers(ps, b)
		switchToLoadBalancers(ps, b)
	case switchDNSTargets(ps, b, false):
		deleteSwitchedLoadBalancers(ps, b)
	}
}

// chainReroutingStep appends a step that may cut a replica off, and returns false if it is deferred or refused. wait is the part of its
// duration that is known.
func chainReroutingStep(ps *planState, b *planBuilder, step Step, wait time.Duration) bool {
	if ps.Profile.Hooks.HealthCheck != nil && wait > 0 {
		interval, _ := time.ParseDuration(ps.healthCheckInterval()) // validated
		wait += interval
	}
	step.Disrupts, step.Payload.Duration = step.Payload.Targets, wait.String()
	if step = b.withFaultTolerance(step); !b.checkSurvivalGoal(step) {
		return false
	}
	b.chainDisruption(step)
	return true
}

func (ps *planState) dnsTTL() time.Duration { return time.Duration(dns.TTL(ps.Topology)) * time.Second }

func updateLoadBalancers(ps *planState, b *planBuilder) {
	planned := b.plannedLoadBalancers(ps)
	for _, s := range ps.remainingAvailableClusters() {
		for _, id := range ps.replicasAfterRepair(b, s) {
			lb := s.state.LoadBalancerOf(id)
			if lb == nil || !ps.needsUpdate(*lb) {
				continue
			}
			if chainReroutingStep(ps, b, Step{
				ID: s.name + "/update-load-balancer/" + id.Pod(), Kind: KindUpdateLoadBalancer, Cluster: s.name, Region: s.region,
				Summary: "Update the load balancer of " + id.String(), Payload: Payload{Targets: []regions.ReplicaID{id}},
				Why: "other clusters cannot reach the replica until the address has been accepted again",
			}, LoadBalancerSettleTime+ps.dnsTTL()) {
				planned.changes = append(planned.changes, LoadBalancerChange{
					Replica: id, Action: ActionUpdate, Fields: diffLoadBalancerSettings(*lb, ps.loadBalancerSettings(id)),
				})
			}
		}
	}
}

// switchToLoadBalancers creates all Services before the first DNS name changes, so that a quota or a rejected address stops the run early.
func switchToLoadBalancers(ps *planState, b *planBuilder) {
	planned := b.plannedLoadBalancers(ps)
	if planned.required {
		return
	}
	running := func(s *targetCluster) []regions.ReplicaID { return ps.replicasAfterRepair(b, s) }
	if !ps.hasUnavailableCluster() {
		provisionLoadBalancers(ps, b, "switch", running)
	}
	if planned.required = switchDNSTargets(ps, b, true); planned.required {
		provisionLoadBalancers(ps, b, "record", running)
	}
}

// switchDNSTargets points every DNS name to the load balancer or to the pod IP, and returns false if that is deferred or refused.
func switchDNSTargets(ps *planState, b *planBuilder, publish bool) bool {
	planned, complete := b.plannedLoadBalancers(ps), !ps.hasUnavailableCluster()
	for _, s := range ps.remainingAvailableClusters() {
		for _, id := range ps.replicasAfterRepair(b, s) {
			if planned.published[id] == publish {
				continue
			}
			step := switchDNSStep(s, id, publish)
			if deferIfClusterUnavailable(ps, b, step) || !chainReroutingStep(ps, b, step, ps.dnsTTL()) {
				complete = false
				continue
			}
			planned.published[id] = publish
		}
	}
	return complete
}

// deleteSwitchedLoadBalancers deletes the Services of running replicas one at a time, because connections that were established before
// the switch still run through them.
func deleteSwitchedLoadBalancers(ps *planState, b *planBuilder) {
	planned := b.plannedLoadBalancers(ps)
	for _, s := range ps.remainingAvailableClusters() {
		running := ps.replicasAfterRepair(b, s)
		inUse := lists.Filter(planned.replicasIn(s.name), func(id regions.ReplicaID) bool {
			lb := s.state.LoadBalancerOf(id)
			return slices.Contains(running, id) && lb.SelectsPod && !lb.Terminating
		})
		if idle := lists.Difference(planned.replicasIn(s.name), inUse); len(idle) > 0 {
			b.chainStep(planned.deleteStep(s, "delete-idle", idle, "the network mode is flat"))
		}
		for _, id := range inUse {
			step := planned.deleteStep(s, "delete/"+id.Pod(), []regions.ReplicaID{id}, "closes the connections that still run through it")
			step.Summary, step.Payload.Condition = "Delete the load balancer of "+id.String(), ConditionReady
			if chainReroutingStep(ps, b, step, 0) {
				addHealthCheck(ps, b, step.ID)
			}
		}
	}
}
