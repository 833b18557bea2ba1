package rollout

import (
	"context"

	"quorate.dev/quorate/regions"
)

// MemberLists writes what replicas with empty disks are told as they start.
type MemberLists interface {
	// Write writes the list of a cluster if that still has the list's resourceVersion, or creates it if that is empty. Otherwise the
	// error is ErrChanged.
	Write(ctx context.Context, cluster string, list regions.MemberList) error
}

// Volumes keeps the disks that replicas give up. The engine calls the methods in this order, and each of them as often as it likes. None
// of them touches a volume that belongs to another claim than the disk's former or its kept one.
type Volumes interface {
	// Retain makes the disk's volume outlive its claim, notes on the volume what the later calls need, and reads it back. It is no error
	// if there is no volume.
	Retain(ctx context.Context, cluster string, disk regions.GivenUp) error
	// GiveUp deletes exactly this claim (UID precondition), which goes once no pod uses it. It is no error if it is gone, or going.
	GiveUp(ctx context.Context, cluster string, disk regions.GivenUp) error
	// Keep points the volume at the claim disk.KeptName() in one write, and then makes that claim. The former claim must be gone. It is
	// no error if there is no volume.
	Keep(ctx context.Context, cluster string, disk regions.GivenUp) error
}

// Retention finds retained PVs, and undoes Volumes.Retain.
type Retention interface {
	// Find observes a cluster, including ClusterState.Retained. It may be a cluster that has just been removed.
	Find(ctx context.Context, cluster string) (regions.ClusterState, error)
	// Restore gives the disk's PV its original reclaim policy back, but only while the original PVC exists and is not terminating.
	// Otherwise it returns false, and the caller must finish retaining the PV.
	Restore(ctx context.Context, cluster string, disk regions.GivenUp) (bool, error)
}
