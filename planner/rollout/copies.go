package rollout

import (
	"maps"
	"slices"
	"sync"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// copies remembers which replicas served when the database last had every copy of its data. A replica that is new or
// has come back may be ready long before it has its share.
type copies struct {
	told  bool // the database counts missing copies, and the run asks for them
	mu    sync.Mutex
	whole map[service]bool
}

func (c *copies) expect(gate *kustomize.Gate, plan *planner.Plan) {
	c.told = gate != nil && slices.ContainsFunc(gate.Tables, func(t kustomize.Table) bool { return len(t.Missed) > 0 }) &&
		plan.Has(func(t planner.Traits) bool { return t.Gate })
}

// learn notes whether the database has just reported that no copy is missing, for the replicas that serve in a view. It
// tells whether that is news.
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

// unsure tells whether some replica serves although the database has not confirmed since that no copy is missing.
func (c *copies) unsure(v view) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.told && slices.ContainsFunc(serving(v), func(s service) bool { return !c.whole[s] })
}

// serving lists the pods that are up, and since when they serve.
func serving(v view) []service {
	return slices.DeleteFunc(restarts(v), func(s service) bool {
		pod := planner.FindPod(v.states[s.replica.Cluster], s.replica)
		return pod == nil || !pod.Up()
	})
}

// learnCopies notes what the database has just said about its copies, and updates the picture of the replicas if that
// is news.
func (x *execution) learnCopies(v view, complete bool) {
	if x.copies.learn(v, complete) {
		x.fleet.mu.Lock()
		defer x.fleet.mu.Unlock()
		x.fleet.wake()
	}
}

// claims tells whether an exposure says that something can fail safely.
func claims(e regions.Exposure) bool { return e.Strongest() != regions.FailureNone }
