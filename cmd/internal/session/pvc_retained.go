package session

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// FindRetainedVolumes adds the retained PVs that have no retained PVC to the observations. A cluster in which that fails counts as
// unreachable.
func (w *Clusters) FindRetainedVolumes(ctx context.Context, observed []planner.Observation) {
	var group sync.WaitGroup
	for i, o := range observed {
		if o.Unreachable != "" {
			continue
		}
		group.Go(func() {
			c, scope := w.clientAndScope(o.Cluster)
			if err := c.FindRetainedVolumes(ctx, scope, &observed[i].State); err != nil {
				observed[i].Unreachable = kube.WithoutClusterName(err).Error()
			}
		})
	}
	group.Wait()
}

// RemovedClusterVolumes are the retained PVs of a cluster that was removed from the deployment.
type RemovedClusterVolumes struct {
	Cluster regions.ClusterRemovalRecord
	Disks   []regions.RetainedVolume
	// ReadErr is why the cluster was not read. Disks then lists the PVs recorded at its removal.
	ReadErr error
}

// removedClusterTimeout is short, since a removed cluster may no longer exist.
const removedClusterTimeout = 5 * time.Second

// ReadRemovedClusters reads the retained PVs of the removed clusters that the state ConfigMaps list. It does not contact tombstoned
// clusters.
func (s *Session) ReadRemovedClusters(ctx context.Context, w *Clusters, observed []planner.Observation) []RemovedClusterVolumes {
	agreed, disputed := regions.RecordedClusterRemovals(planner.ReachableStates(observed))
	out := make([]RemovedClusterVolumes, len(agreed)+len(disputed))
	var group sync.WaitGroup
	for i, removed := range append(agreed, disputed...) {
		group.Go(func() {
			found := RemovedClusterVolumes{Cluster: removed, ReadErr: errors.New("the removal of this cluster is recorded in the state " +
				"ConfigMaps of only a minority of clusters")}
			switch {
			case slices.ContainsFunc(w.PartialInput.Tombstoned, func(c planner.TombstonedCluster) bool {
				return c.Name == removed.Name && c.UID == removed.UID
			}):
				found.ReadErr = errors.New("it is tombstoned. Its volumes are listed after `quorate apply --clean-up " + removed.Name + "`")
			case i < len(agreed):
				found.Disks, found.ReadErr = s.readRemovedCluster(ctx, w, removed)
			}
			if found.ReadErr != nil {
				found.Disks = removed.UnverifiedVolumes()
			}
			out[i] = found
		})
	}
	group.Wait()
	return out
}

func (s *Session) readRemovedCluster(ctx context.Context, w *Clusters, r regions.ClusterRemovalRecord) ([]regions.RetainedVolume, error) {
	ctx, cancel := context.WithTimeout(ctx, removedClusterTimeout)
	defer cancel()
	options := kube.Options{Version: s.Version, Logger: s.Log}
	opened, err := kube.Open(s.Kubeconfig, map[string]string{r.Name: r.Context}, options)
	if err != nil {
		return nil, fmt.Errorf("context %s cannot be used: %w", texts.SafeValue(r.Context), err)
	}
	c, scope := opened[r.Name], kube.Scope{Deployment: w.Topology.Metadata.Name, Namespace: r.Namespace, ReadOnly: true}
	for _, disk := range r.Volumes {
		scope.Pools = append(scope.Pools, disk.Replica.Pool)
	}
	state, err := c.Observe(ctx, scope)
	if err != nil {
		return nil, kube.WithoutClusterName(err)
	}
	if state.UID != r.UID {
		return nil, fmt.Errorf("context %s now points to a different cluster", texts.SafeValue(r.Context))
	}
	state.Stored.Retained = state.Stored.Retained.WithVolumes(r.Volumes)
	if err := c.FindRetainedVolumes(ctx, scope, &state); err != nil {
		return nil, kube.WithoutClusterName(err)
	}
	return regions.AllRetainedVolumes(state), nil
}
