package rollout

import (
	"context"

	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/regions"
)

// Workspace is a helper pod with the database's tools, and the staging PVC onto which it restores one replica's data.
type Workspace struct {
	// Staged is the staging volume. Its PVC is the PVC name that it gets later, and RetainedPVCName is the name of the staging PVC.
	Staged regions.RetainedVolumeRef
	// Source is a retained PVC that the pod also mounts, read-only. It is empty if the data comes from elsewhere.
	Source string
	// SourceVolume is the PV of Source. In a trial, it is set without Source: the pod then runs on a node that could mount the PV.
	SourceVolume string
}

// WorkspaceStatus is the state of a started Workspace.
type WorkspaceStatus struct {
	// Pending describes what the pod still waits for. It is empty once commands can run in the pod.
	Pending string
	// Volume is the PV of the staging PVC, once Pending is empty.
	Volume string
}

// RestoreParameters are the same for every member of a restored database.
type RestoreParameters struct {
	// MemberList is the list of all members, as in regions.MemberList.
	MemberList string
	// Token makes the database ID and the member IDs differ from all earlier ones.
	Token string
	// Bump is added to the snapshot's revision, so that the revision never decreases for a client.
	Bump int64
}

// Workspaces restores snapshots onto staging PVCs. No method changes a volume that a replica has used, or deletes a volume.
type Workspaces interface {
	// Start creates the staging PVC, unless it exists, and the pod. The pods of a cluster are spread over nodes and availability zones
	// like its replicas, because a volume may only be usable where it was provisioned.
	Start(ctx context.Context, w Workspace) error
	// Status returns an error if the pod can never start.
	Status(ctx context.Context, w Workspace) (WorkspaceStatus, error)
	// Export reads a copy of the Source volume, and saves a snapshot of it in the workspace. Data that the database cannot read is
	// not an error, but a VolumeReport.Problem.
	Export(ctx context.Context, w Workspace) (regions.VolumeReport, error)
	// Load copies a snapshot into the workspace, replacing any earlier one, and has the database's tools check it. The snapshot is the
	// one that Export saved in from, or the user's file if from is nil. If from is w itself, nothing is copied.
	Load(ctx context.Context, w Workspace, from *Workspace) (regions.SnapshotInfo, error)
	// Restore turns the loaded snapshot into the replica's data directory, replacing any earlier attempt, and deletes the snapshot. It
	// flushes the directory to disk, and returns what the database's tools then read from it.
	Restore(ctx context.Context, w Workspace, p RestoreParameters) (regions.SnapshotInfo, error)
	// Stop deletes the pods of all the deployment's workspaces in a cluster, including those of earlier runs. It reports whether they
	// are gone. Staging PVCs remain.
	Stop(ctx context.Context, cluster string) (gone bool, err error)
	// CopyVolume copies the data of the Source volume to the staging volume, replacing any earlier attempt. It needs a profile with an
	// archive. The report has the data's generation and position, or a problem.
	CopyVolume(ctx context.Context, w Workspace) (archive.Report, error)
	// TestTools runs the commands of Export and Restore on an empty database. Both tests run before any replica is stopped.
	TestTools(ctx context.Context, w Workspace) error
	// TestSnapshot checks that the workspace's image can serve the loaded snapshot, which remains loaded.
	TestSnapshot(ctx context.Context, w Workspace) error
}

// VolumeAttacher gives a staged or retained volume the PVC name of its replica.
type VolumeAttacher interface {
	// Attach binds the PV disk.Volume to a PVC named disk.PVC, with the PV's original reclaim policy. It may be repeated, and returns
	// ErrConflict until the PVC is bound. The PV is never deletable or available to other PVCs in between. A PV that was neither staged
	// nor retained for this PVC name is an error.
	Attach(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error
}
