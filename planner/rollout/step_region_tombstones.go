package rollout

import (
	"cmp"
	"context"
	"fmt"
	"reflect"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// recordTombstones writes the tombstones of all clusters that the plan removes without cleaning them up. They are written together,
// because a removed cluster without a tombstone could vote against the others.
//
// It drops the tombstone of the step's cluster if that cluster returned during an interrupted removal, and has been cleaned up since.
func (f deregisterClusterStep) recordTombstones(ctx context.Context, seen clusterSnapshot) error {
	var added regions.Tombstones
	for _, l := range lists.Filter(f.run.plan.RemovedClusters, planner.RemovedClusterView.LeavesTombstone) {
		added = added.With(f.newTombstone(l, seen))
	}
	return f.updateTombstones(ctx, seen, func(t regions.Tombstones) regions.Tombstones { return t.Without(f.step.Cluster).With(added...) })
}

// newTombstone returns the tombstone that an interrupted run wrote, if any, so that all clusters have the same one.
func (f deregisterClusterStep) newTombstone(l planner.RemovedClusterView, seen clusterSnapshot) regions.Tombstone {
	tombstone := regions.Tombstone{
		Name: l.Name, Region: l.Region, Context: l.Context, Namespace: l.Namespace, UID: f.recordedUID(l, seen),
		Run: f.run.Run, At: truncateToMillisUTC(f.run.Now()),
	}
	for _, state := range seen.sortedStates() {
		if earlier, _ := state.Stored.Tombstones.Find(regions.ClusterState{Cluster: l.Name}); earlier.IsSameCluster(tombstone) {
			return earlier
		}
	}
	return tombstone
}

// recordedUID returns a removed cluster's UID, even if the remaining clusters have already dropped it from their cluster lists.
func (f deregisterClusterStep) recordedUID(l planner.RemovedClusterView, seen clusterSnapshot) string {
	states := seen.sortedStates()
	tombstone, _ := regions.RecordedTombstones(states).Find(regions.ClusterState{Cluster: l.Name})
	return cmp.Or(l.UID, regions.ClustersMissingFromTopology(regions.WithoutRemovedClusters(f.run.Topology), states)[l.Name], tombstone.UID)
}

// updateTombstones changes the tombstones in every remaining cluster that has a state ConfigMap.
func (b stepBase) updateTombstones(ctx context.Context, seen clusterSnapshot, change func(regions.Tombstones) regions.Tombstones) error {
	for _, cluster := range b.run.activeClusters() {
		record := seen.states[cluster].Stored
		changed := change(record.Tombstones)
		if !record.Exists || regions.IsClusterBeingRemoved(b.run.Topology, cluster) || len(changed)+len(record.Tombstones) == 0 ||
			reflect.DeepEqual(changed, record.Tombstones) {
			continue
		}
		err := b.run.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error { r.Tombstones = change(r.Tombstones); return nil })
		if err != nil {
			return fmt.Errorf("cannot update the tombstones in the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}

// syncTombstones adds the tombstones that a majority lists, so that clusters that join later cannot outvote the survivors. It deletes the
// tombstones of the deployment's current clusters, which an interrupted clean-up may have left in a minority of clusters.
func syncTombstones(r *regions.StateConfigMap, t *regions.Topology, seen clusterSnapshot) {
	r.Tombstones = r.Tombstones.With(regions.RecordedTombstones(seen.sortedStates())...)
	for _, name := range regions.ClusterNames(regions.WithoutRemovedClusters(t)) {
		r.Tombstones = r.Tombstones.Without(name)
	}
}
