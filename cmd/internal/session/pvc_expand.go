package session

import (
	"context"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

var _ rollout.VolumeExpander = pvcExpansionPort{}

type pvcExpansionPort struct{ w *Clusters }

func (p pvcExpansionPort) Expand(ctx context.Context, cluster string, pvc regions.PVCState, size string) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.ExpandPVC(ctx, scope.Namespace, pvc, size))
}

func (p pvcExpansionPort) Orphan(ctx context.Context, cluster string, sts regions.StatefulSetState) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.OrphanStatefulSet(ctx, scope.Namespace, sts))
}
