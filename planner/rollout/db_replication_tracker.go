package rollout

import (
	"maps"
	"slices"
	"sync"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// replicationTracker remembers which pods were serving when the database last reported full replication. A new or restarted replica may
// be ready long before it has its share of the data.
type replicationTracker struct {
	enabled         bool // the database reports under-replication, and the plan has a health check
	mu              sync.Mutex
	fullyReplicated map[podInstance]bool
}

func (c *replicationTracker) initFromPlan(healthCheck *profiles.HealthCheck, plan *planner.Plan) {
	c.enabled = healthCheck != nil && slices.ContainsFunc(healthCheck.Tables,
		func(t profiles.HealthTable) bool { return len(t.CountsMissing) > 0 }) &&
		plan.HasStep(func(t planner.Traits) bool { return t.IsHealthCheck })
}

// recordResult stores whether the database reported full replication for the serving pods. It returns true if that changed anything.
func (c *replicationTracker) recordResult(v clusterSnapshot, complete bool) bool {
	replicated := map[podInstance]bool{}
	for _, s := range servingPods(v) {
		replicated[s] = complete
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	changed := !maps.Equal(c.fullyReplicated, replicated)
	c.fullyReplicated = replicated
	return changed
}

// isUnconfirmed reports whether a pod has started serving since the database last confirmed full replication.
func (c *replicationTracker) isUnconfirmed(v clusterSnapshot) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.enabled && slices.ContainsFunc(servingPods(v), func(s podInstance) bool { return !c.fullyReplicated[s] })
}

func servingPods(v clusterSnapshot) []podInstance {
	return slices.DeleteFunc(podInstances(v), func(s podInstance) bool {
		pod := planner.FindPod(v.states[s.replica.Cluster], s.replica)
		return pod == nil || !pod.IsUp()
	})
}

// recordReplicationStatus stores the result, and triggers a health event if it changed.
func (x *planExecution) recordReplicationStatus(v clusterSnapshot, complete bool) {
	if x.replication.recordResult(v, complete) {
		x.watchCache.mu.Lock()
		defer x.watchCache.mu.Unlock()
		x.watchCache.wakeWaiters()
	}
}

func toleratesAnyFailure(e regions.FaultTolerance) bool {
	return e.LargestTolerated() != regions.FailureNone
}
