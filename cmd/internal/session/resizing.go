package session

import (
	"context"
	"sync"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// AskStorage checks in parallel which of the planned volume changes the clusters allow. It does nothing in read-only mode, because dry
// runs need write permissions.
func (w *Clusters) AskStorage(ctx context.Context, observed []planner.Observation) {
	if w.Given.ReadOnly {
		return
	}
	offers := map[string]regions.StorageOffer{}
	var mu sync.Mutex
	var group sync.WaitGroup
	for name, volumes := range planner.StorageAsks(planner.Staying(w.Input(observed))) {
		group.Go(func() {
			c, scope := w.at(name)
			offer := c.StorageOffer(ctx, scope.Namespace, volumes)
			mu.Lock()
			defer mu.Unlock()
			offers[name] = offer
		})
	}
	group.Wait()
	w.Given.Offers = offers
}

var _ rollout.Resizing = resizingPort{}

type resizingPort struct{ w *Clusters }

func (p resizingPort) Grow(ctx context.Context, cluster string, claim regions.ClaimState, size string) error {
	c, scope := p.w.at(cluster)
	return changed(c.GrowClaim(ctx, scope.Namespace, claim, size))
}

func (p resizingPort) Orphan(ctx context.Context, cluster string, set regions.StatefulSetState) error {
	c, scope := p.w.at(cluster)
	return changed(c.OrphanStatefulSet(ctx, scope.Namespace, set))
}
