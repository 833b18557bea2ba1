package rollout

import (
	"maps"
	"slices"
	"sync"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// copies remembers which pods were serving when the database last reported full replication. A new or restarted replica may be ready long
// before it has its share of the data.
type copies struct {
	told  bool // the database reports under-replication, and the plan has a health check
	mu    sync.Mutex
	whole map[service]bool
}

func (c *copies) expect(gate *kustomize.Gate, plan *planner.Plan) {
	c.told = gate != nil && slices.ContainsFunc(gate.Tables, func(t kustomize.Table) bool { return len(t.Missed) > 0 }) &&
		plan.Has(func(t planner.Traits) bool { return t.Gate })
}

// learn stores whether the database reported full replication for the serving pods. It returns true if that changed anything.
func (c *copies) learn(v view, complete bool) bool {
	whole := map[service]bool{}
	for _, s := range serving(v) {
		whole[s] = complete
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	news := !maps.Equal(c.whole, whole)
	c.whole = whole
	return news
}

// unsure reports whether a pod has started serving since the database last confirmed full replication.
func (c *copies) unsure(v view) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.told && slices.ContainsFunc(serving(v), func(s service) bool { return !c.whole[s] })
}

func serving(v view) []service {
	return slices.DeleteFunc(restarts(v), func(s service) bool {
		pod := planner.FindPod(v.states[s.replica.Cluster], s.replica)
		return pod == nil || !pod.Up()
	})
}

// learnCopies stores the result, and triggers a health event if it changed.
func (x *execution) learnCopies(v view, complete bool) {
	if x.copies.learn(v, complete) {
		x.fleet.mu.Lock()
		defer x.fleet.mu.Unlock()
		x.fleet.wake()
	}
}

func claims(e regions.Exposure) bool { return e.Strongest() != regions.FailureNone }
