package rollout

import (
	"context"
	"maps"
	"reflect"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// minHealthEventInterval keeps short-lived states out of the output.
const minHealthEventInterval = time.Second

// healthReporter holds what the health events know besides the watched state.
type healthReporter struct {
	checkFailed atomic.Bool // the last database health check failed or got no response
	stepBlocked atomic.Bool // a step's safety checks have not passed since then
	mu          sync.Mutex  // keeps the events in order
	last        *Health
}

func (r *healthReporter) hasFailedCheck() bool { return r.checkFailed.Load() || r.stepBlocked.Load() }

// recordHealthCheck stores the result of a database health check, and triggers a health event if it changed. Replicas can be ready while
// they are cut off from their peers, so the fault tolerance is unknown from a failed check until the next successful one.
func (x *planExecution) recordHealthCheck(passed bool) {
	x.recordResult(&x.health.checkFailed, passed)
	if passed {
		x.recordSafetyChecks(true)
	}
}

// recordSafetyChecks is like recordHealthCheck, but a pass does not replace a failed health check.
func (x *planExecution) recordSafetyChecks(passed bool) {
	x.recordResult(&x.health.stepBlocked, passed)
}

func (x *planExecution) recordResult(failed *atomic.Bool, passed bool) {
	if failed.Swap(!passed) == passed {
		x.watchCache.mu.Lock()
		defer x.watchCache.mu.Unlock()
		x.watchCache.wakeWaiters()
	}
}

// emitHealthEvents emits an event whenever health changes, and a final one when ctx is cancelled.
func (x *planExecution) emitHealthEvents(ctx context.Context) {
	for x.waitForNextChange(ctx, x.emitHealthIfChanged()) {
	}
	x.emitHealthIfChanged()
}

// emitHealthIfChanged returns a channel that is closed at the next change.
func (x *planExecution) emitHealthIfChanged() <-chan struct{} {
	x.health.mu.Lock()
	defer x.health.mu.Unlock()
	v, changed := x.watchCache.latestSnapshot()
	if current := x.currentHealth(v); len(v.states) > 0 && !reflect.DeepEqual(current, x.health.last) {
		x.health.last = current
		x.emitEvent(Event{Type: EventHealth, Health: current})
	}
	return changed
}

// waitForNextChange waits for minHealthEventInterval and then for a change. It returns false once ctx is cancelled.
func (x *planExecution) waitForNextChange(ctx context.Context, changed <-chan struct{}) bool {
	return x.Clock.Wait(ctx, nil, minHealthEventInterval) && x.Clock.Wait(ctx, changed, clock.Forever)
}

func (x *planExecution) currentHealth(v clusterSnapshot) *Health {
	departures := x.expectedDown.removalProgress()
	h := buildHealth(v, x.Topology, x.plan, departures)
	if rules := x.rebalancedRules.Load(); rules != nil {
		h.FaultTolerance = planner.DisplayedFaultTolerance(*rules, x.Topology, v.reachableStates(), departures)
	}
	h.HealthCheckFailed = x.health.hasFailedCheck() && h.FaultTolerance.HasQuorum() // without a quorum, there is nothing to overstate
	h.IsUnknown = h.HealthCheckFailed || toleratesAnyFailure(h.FaultTolerance) && x.replication.isUnconfirmed(v) ||
		hasUnconfirmedRemoval(v, x.plan, departures)
	return h
}

// replicationRules returns the rules that determine the fault tolerance at this point of the run.
func (x *planExecution) replicationRules() []regions.ReplicationRule {
	if rules := x.rebalancedRules.Load(); rules != nil {
		return regions.DistinctRules(*rules)
	}
	return x.plan.Goal.Replication
}

// hasUnconfirmedRemoval reports whether the pod of a replica that is being removed has stopped before the database confirmed the removal.
// A member exits once it is removed, so this is probably harmless.
func hasUnconfirmedRemoval(v clusterSnapshot, plan *planner.Plan, departures regions.DepartingReplicas) bool {
	for id, gone := range departures {
		pod := planner.FindPod(v.states[id.Cluster], id)
		if !gone && pod != nil && !pod.Running() && plan.Goal.Now.QuorumMargin == plan.Goal.SteadyState.QuorumMargin {
			return true
		}
	}
	return false
}

// InitialHealth returns the health that a plan was based on, or nil if it was planned offline.
func InitialHealth(in planner.Input, plan *planner.Plan) *Health {
	if in.Offline {
		return nil
	}
	v := emptySnapshot()
	for _, o := range in.Observed {
		if o.Unreachable == "" {
			v.states[o.Cluster] = o.State
		}
	}
	return buildHealth(v, in.Topology, plan, plannedRemovals(plan))
}

func buildHealth(v clusterSnapshot, t *regions.Topology, plan *planner.Plan, departures regions.DepartingReplicas) *Health {
	h := &Health{Unreachable: unavailableClusters(plan, v), FaultTolerance: planner.DisplayedFaultTolerance(plan.Goal.Replication, t,
		v.reachableStates(), departures)}
	for _, c := range t.OrderedClusters() {
		region := t.RegionOf(c.Name)
		for _, p := range t.Pools(c) {
			for ordinal := range p.Replicas {
				id := regions.ReplicaID{Cluster: c.Name, Pool: p.Name, Ordinal: ordinal}
				h.Replicas = append(h.Replicas, replicaHealth(v, id, region))
			}
		}
		for _, pod := range v.states[c.Name].AllPods() {
			_, removed := departures[pod.ID]
			if removed && !slices.ContainsFunc(h.Replicas, func(r ReplicaHealth) bool { return r.ID == pod.ID }) {
				h.Replicas = append(h.Replicas, removedReplicaHealth(v, pod.ID, region))
			}
		}
	}
	return h
}

// removedReplicaHealth describes a replica that the topology no longer has, and that is not expected to be ready.
func removedReplicaHealth(v clusterSnapshot, id regions.ReplicaID, region string) ReplicaHealth {
	out := replicaHealth(v, id, region)
	if out.State != ReplicaUnreachable && out.State != ReplicaStopping {
		out.State = ReplicaLeaving
	}
	return out
}

// unavailableClusters returns the unreachable clusters and those that the run skips.
func unavailableClusters(plan *planner.Plan, v clusterSnapshot) []string {
	return slices.Sorted(slices.Values(slices.AppendSeq(plan.UnavailableClusters(), maps.Keys(v.errs))))
}

func (v clusterSnapshot) reachableStates() []regions.ClusterState {
	return slices.DeleteFunc(slices.Clone(v.sortedStates()), func(s regions.ClusterState) bool { return v.errs[s.Cluster] != nil })
}

func replicaHealth(v clusterSnapshot, id regions.ReplicaID, region string) ReplicaHealth {
	out := ReplicaHealth{ID: id, Region: region, State: ReplicaUnreachable}
	state, known := v.states[id.Cluster]
	if !known || v.errs[id.Cluster] != nil {
		return out
	}
	r := replicas.Of(state, id)
	out.State, out.Updated = replicaState(r), r.Pod != nil && r.Set != nil && r.Update == replicas.Current
	if out.State != ReplicaServing {
		out.Why = strings.TrimPrefix(planner.ReadinessBlocker(state, id, planner.ConditionReady), id.String()+": ")
	}
	return out
}

func replicaState(r replicas.Replica) ReplicaState {
	switch {
	case r.Process == replicas.Absent:
		return ReplicaAbsent
	case r.IsUp():
		return ReplicaServing
	case r.Process == replicas.Terminating:
		return ReplicaStopping
	case r.IsFailing():
		return ReplicaFailing
	}
	return ReplicaStarting
}
