package rollout

import (
	"context"

	"quorate.dev/quorate/regions"
)

// VolumeExpander changes the size of PVCs and of a StatefulSet's volumeClaimTemplates.
type VolumeExpander interface {
	// Expand changes only the PVC's storage request, with a UID precondition.
	Expand(ctx context.Context, cluster string, pvc regions.PVCState, size string) error
	// Orphan deletes a StatefulSet with UID and resourceVersion preconditions (else ErrConflict), and keeps its pods, PVCs and revisions.
	// It stays in ClusterState.Terminating until the garbage collector has orphaned them.
	Orphan(ctx context.Context, cluster string, sts regions.StatefulSetState) error
}
