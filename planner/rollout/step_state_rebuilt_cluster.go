package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// recordRebuiltClusterStep records in all other clusters that one was rebuilt, and its previous UIDs. That cluster's own state ConfigMap
// is written with its objects.
type recordRebuiltClusterStep struct {
	stepBase
	planner.RebuiltCluster
}

func newRecordRebuiltAction(base stepBase) stepAction {
	if base.step.Payload.Rebuilt == nil {
		return nil
	}
	return recordRebuiltClusterStep{base, *base.step.Payload.Rebuilt}
}

func (r recordRebuiltClusterStep) performStep(ctx context.Context) error {
	seen, err := r.run.observeAll(ctx, r.run.activeClusters())
	if err != nil {
		return fmt.Errorf("cannot identify the clusters: %w", err)
	}
	if now := seen.states[r.Cluster].UID; now != r.UID {
		return fmt.Errorf("cluster %s now has UID %s, but the plan expects UID %s. Check which cluster the kubeconfig context points "+
			"to, then run `quorate plan`", r.Cluster, now, r.UID)
	}
	rebuilt := regions.ClusterRebuild{UID: r.UID, PreviousUIDs: r.PreviousUIDs, By: r.run.Run, At: truncateToMillisUTC(r.run.Now())}
	rebuilt.At = regions.TimestampAfter(regions.LatestClusterRebuild(r.Cluster, seen.sortedStates()).At, rebuilt.At)
	if err := r.journalIntent(ctx, r.step.Summary, seen); err != nil {
		return err
	}
	for _, cluster := range r.run.activeClusters() {
		if cluster == r.Cluster || !seen.states[cluster].Stored.Exists {
			continue // its own entry does not count; a new cluster gets the entry with its objects
		}
		if err := r.run.State.Update(ctx, cluster, func(record *regions.StateConfigMap) error {
			return r.replaceClusterUID(record,
				rebuilt)
		}); err != nil {
			return fmt.Errorf("cannot record the rebuilt cluster in the state ConfigMap in %s: %w", cluster, err)
		}
	}
	return nil
}

// replaceClusterUID fails if the state ConfigMap has meanwhile recorded yet another UID for the cluster.
func (r recordRebuiltClusterStep) replaceClusterUID(record *regions.StateConfigMap, rebuilt regions.ClusterRebuild) error {
	if pinned := record.Clusters[r.Cluster]; pinned != "" && pinned != rebuilt.UID && !rebuilt.ReplacesUID(pinned, rebuilt.UID) {
		return fmt.Errorf("cluster %s is now recorded with a different UID (%s) than the plan expects. Check which cluster the "+
			"kubeconfig context points to, then run `quorate plan`", r.Cluster, pinned)
	}
	record.Clusters = maps.Clone(record.Clusters)
	if record.Clusters == nil {
		record.Clusters = map[string]string{}
	}
	record.Clusters[r.Cluster] = rebuilt.UID
	storeRebuildRecord(record, r.Cluster, rebuilt)
	return nil
}

// storeRebuildRecord does not overwrite a newer entry.
func storeRebuildRecord(r *regions.StateConfigMap, cluster string, rebuilt regions.ClusterRebuild) {
	if regions.IsSupersededBy(rebuilt.At, r.Rebuilt[cluster].At) {
		return
	}
	r.Rebuilt = maps.Clone(r.Rebuilt)
	if r.Rebuilt == nil {
		r.Rebuilt = map[string]regions.ClusterRebuild{}
	}
	rebuilt.PreviousUIDs = slices.Clone(rebuilt.PreviousUIDs)
	r.Rebuilt[cluster] = rebuilt
}
