package session

import (
	"context"
	"sync"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// QueryStorageCapabilities checks in parallel which of the planned volume changes the clusters allow. It does nothing in read-only mode,
// because dry runs need write permissions.
func (w *Clusters) QueryStorageCapabilities(ctx context.Context, observed []planner.Observation) {
	if w.PartialInput.ReadOnly {
		return
	}
	offers := map[string]regions.ExpansionPrecheck{}
	var mu sync.Mutex
	var group sync.WaitGroup
	for name, volumes := range planner.VolumesToCheck(planner.WithoutRemovedClusters(w.PlanInput(observed))) {
		group.Go(func() {
			c, scope := w.clientAndScope(name)
			offer := c.DryRunPVCExpansion(ctx, scope.Namespace, volumes)
			mu.Lock()
			defer mu.Unlock()
			offers[name] = offer
		})
	}
	group.Wait()
	w.PartialInput.Offers = offers
}

var _ rollout.VolumeExpander = pvcExpansionPort{}

type pvcExpansionPort struct{ w *Clusters }

func (p pvcExpansionPort) Grow(ctx context.Context, cluster string, pvc regions.PVCState, size string) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.ExpandPVC(ctx, scope.Namespace, pvc, size))
}

func (p pvcExpansionPort) Orphan(ctx context.Context, cluster string, sts regions.StatefulSetState) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.OrphanStatefulSet(ctx, scope.Namespace, sts))
}
