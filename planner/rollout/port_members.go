package rollout

import (
	"context"

	"quorate.dev/quorate/regions"
)

// MemberLists writes the member list ConfigMap, which replicas with empty volumes read at startup.
type MemberLists interface {
	// Write updates the list with its resourceVersion as a precondition, or creates it if that is empty. On a conflict it returns
	// ErrConflict.
	Write(ctx context.Context, cluster string, list regions.MemberList) error
}

// VolumeRetainer retains the volumes of removed or replaced replicas. The engine calls the methods in this order, and may repeat each.
// None of them changes a PV that is bound to a PVC other than the disk's original or retained one.
type VolumeRetainer interface {
	// Retain sets the PV's reclaim policy to Retain, annotates it for the later calls, and reads it back. It succeeds if there is no PV.
	Retain(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error
	// DeletePVC deletes the PVC with a UID precondition. It succeeds if the PVC is already terminating or gone.
	DeletePVC(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error
	// BindRetainedPVC points the PV's claimRef at the retained PVC name in one write, and then creates that PVC. The original PVC must be
	// gone. It succeeds if there is no PV.
	BindRetainedPVC(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error
}

// RetainedPVManager finds retained PVs, and undoes VolumeRetainer.Retain.
type RetainedPVManager interface {
	// Find observes a cluster, including ClusterState.Retained. It may be a cluster that has just been removed.
	Find(ctx context.Context, cluster string) (regions.ClusterState, error)
	// Restore restores the original reclaim policy of the disk's PV, but only while the original PVC exists and is not terminating.
	// Otherwise it returns false, and the caller must finish retaining the PV.
	Restore(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) (bool, error)
}
