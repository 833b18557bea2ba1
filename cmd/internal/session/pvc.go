package session

import (
	"context"

	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// deniesVolumeAccess reports whether the user may not retain volumes under new PVC names. A failed check counts as permitted, because the
// dry runs of the plan's writes test that too.
func (w *Clusters) deniesVolumeAccess(ctx context.Context, name string) bool {
	cluster, known := w.Topology.ClusterByName(name)
	if !known {
		return false
	}
	target := access.TargetCluster{Deployment: w.Topology.Metadata.Name, Namespace: cluster.Namespace}
	missing, err := w.ByName[name].MissingPermissions(ctx, append(access.PermissionsOf(access.Requirements(access.Volumes, target)),
		access.LockPermission(target)))
	if err != nil {
		w.Log.DebugContext(ctx, "could not check permissions on volumes", "cluster", name, "err", err)
	}
	return access.LacksVolumePermissions(target, missing)
}

var (
	_ rollout.VolumeRetainer    = volumesPort{}
	_ rollout.VolumeDiscarder   = volumesPort{}
	_ rollout.RetainedPVManager = volumesPort{}
	_ rollout.VolumeAttacher    = volumesPort{}
)

type volumesPort struct{ w *Clusters }

func (p volumesPort) Retain(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.RetainVolume(ctx, scope, disk))
}

func (p volumesPort) DeletePVC(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.DeleteReplicaPVC(ctx, scope, disk))
}

func (p volumesPort) BindRetainedPVC(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.RebindRetainedVolume(ctx, scope, disk))
}

func (p volumesPort) Attach(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.AttachVolume(ctx, scope, disk))
}

func (p volumesPort) Discard(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) (regions.DeletionRemnants, error) {
	c, scope := p.w.clientAndScope(cluster)
	remains, err := c.DiscardVolume(ctx, scope, disk)
	return remains, toEngineError(err)
}

func (p volumesPort) Restore(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) (bool, error) {
	c, scope := p.w.clientAndScope(cluster)
	restored, err := c.RestoreVolume(ctx, scope, disk)
	return restored, toEngineError(err)
}

func (p volumesPort) Find(ctx context.Context, cluster string) (regions.ClusterState, error) {
	c, scope := p.w.clientAndScope(cluster)
	state, err := c.Observe(ctx, scope)
	if err == nil {
		err = c.FindRetainedVolumes(ctx, scope, &state)
	}
	return state, err
}
