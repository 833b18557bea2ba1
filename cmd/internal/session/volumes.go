package session

import (
	"context"
	"slices"
	"sync"

	"quorate.dev/quorate/planner/access"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// AskVolumeRights finds the clusters in which the user may not retain volumes under new PVC names. A failed check does not count as a
// denial, so it never makes a plan leave PVCs in place.
func (w *Clusters) AskVolumeRights(ctx context.Context, clusters []string) {
	denied := make([]string, len(clusters))
	var group sync.WaitGroup
	for i, name := range clusters {
		cluster, known := w.Topology.ClusterByName(name)
		if !known {
			continue
		}
		group.Go(func() {
			site := access.Site{Deployment: w.Topology.Metadata.Name, Namespace: cluster.Namespace}
			lacking, err := w.ByName[name].Lacking(ctx, append(access.Rights(access.Needs(access.Volumes, site)), access.Locking(site)))
			if err != nil {
				w.Log.DebugContext(ctx, "could not check permissions on volumes", "cluster", name, "err", err)
			}
			if access.DeniesVolumes(site, lacking) {
				denied[i] = name
			}
		})
	}
	group.Wait()
	w.Given.VolumesDenied = slices.DeleteFunc(denied, func(name string) bool { return name == "" })
}

var (
	_ rollout.Volumes   = volumesPort{}
	_ rollout.Disposal  = volumesPort{}
	_ rollout.Retention = volumesPort{}
)

type volumesPort struct{ w *Clusters }

func (p volumesPort) Retain(ctx context.Context, cluster string, disk regions.GivenUp) error {
	c, scope := p.w.at(cluster)
	return changed(c.RetainVolume(ctx, scope, disk))
}

func (p volumesPort) GiveUp(ctx context.Context, cluster string, disk regions.GivenUp) error {
	c, scope := p.w.at(cluster)
	return changed(c.GiveUpClaim(ctx, scope, disk))
}

func (p volumesPort) Keep(ctx context.Context, cluster string, disk regions.GivenUp) error {
	c, scope := p.w.at(cluster)
	return changed(c.KeepVolume(ctx, scope, disk))
}

func (p volumesPort) Discard(ctx context.Context, cluster string, disk regions.GivenUp) (regions.Remains, error) {
	c, scope := p.w.at(cluster)
	remains, err := c.DiscardDisk(ctx, scope, disk)
	return remains, changed(err)
}

func (p volumesPort) Restore(ctx context.Context, cluster string, disk regions.GivenUp) (bool, error) {
	c, scope := p.w.at(cluster)
	restored, err := c.RestoreVolume(ctx, scope, disk)
	return restored, changed(err)
}

func (p volumesPort) Find(ctx context.Context, cluster string) (regions.ClusterState, error) {
	c, scope := p.w.at(cluster)
	state, err := c.Observe(ctx, scope)
	if err == nil {
		err = c.FindRetainedVolumes(ctx, scope, &state)
	}
	return state, err
}
