package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// deleteTombstonedLeases waits until the cluster's Lease is deleted. This run does not hold that Lease, and if it remained, its outdated
// lock quorum would count once the cluster joins again.
func (w cleanUpClusterStep) deleteTombstonedLeases(ctx context.Context) error {
	clusters := []string{w.step.Cluster}
	return w.waiter().pollUntil(ctx, waitSpec{
		clusters: clusters, timeout: w.run.LeaseTTL + w.waitTimeout(), pollInterval: guardPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			notes, err := w.run.Cleaner.EndLeases(ctx, w.step.Cluster, w.run.Run)
			if err != nil {
				return nil, err
			}
			seen, err := w.run.observeAll(ctx, clusters)
			if err != nil {
				return nil, err
			}
			if lease := seen.states[w.step.Cluster].Lease; lease != nil {
				return []string{"the Lease in " + w.step.Cluster + " to expire (held by " + texts.SafeValue(lease.Holder) + ")"}, nil
			}
			return nil, w.noteLeftovers(notes, nil)
		},
	})
}

// dropTombstoneStep deletes a cluster's tombstone. Once a majority has dropped it, no plan finds the cluster, so everything else is
// recorded in all clusters first.
type dropTombstoneStep struct{ stepBase }

func (d dropTombstoneStep) performStep(ctx context.Context) error {
	seen, err := d.run.observeAll(ctx, d.run.activeClusters())
	if err != nil {
		return fmt.Errorf("cannot read the remaining clusters: %w", err)
	}
	if err := d.journalIntent(ctx, d.step.Summary, seen); err != nil {
		return err
	}
	if tombstone := d.step.Payload.Tombstone; tombstone != nil {
		if err := d.finishRemoval(ctx, seen, *tombstone); err != nil {
			return err
		}
	}
	return d.updateTombstones(ctx, seen, func(t regions.Tombstones) regions.Tombstones { return t.Without(d.step.Cluster) })
}

// finishRemoval records the cluster's retained PVs, and deletes its other entries, which an interrupted removal may have left.
func (d dropTombstoneStep) finishRemoval(ctx context.Context, seen clusterSnapshot, t regions.Tombstone) error {
	removed := regions.ClusterRemovalRecord{Name: t.Name, Context: t.Context, Namespace: t.Namespace, UID: t.UID}
	if d.step.Payload.CleanedUp {
		state, err := d.run.Retention.Find(ctx, t.Name)
		if err != nil {
			return fmt.Errorf("cannot list the retained PVs in %s: %w", t.Name, err)
		}
		for _, disk := range regions.AllRetainedVolumes(state) {
			removed.Volumes = append(removed.Volumes, disk.Ref())
		}
	}
	for _, cluster := range d.run.activeClusters() {
		if !seen.states[cluster].Stored.Exists {
			continue
		}
		err := d.run.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
			r.ForgetCluster(t.Name)
			r.Removed = slices.DeleteFunc(slices.Clone(r.Removed), func(known regions.ClusterRemovalRecord) bool {
				return known.IsSameCluster(removed) && len(known.Volumes) == 0
			})
			if len(removed.Volumes) > 0 {
				r.Removed = r.Removed.WithClusters(removed)
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot record the removal of %s in %s: %w", t.Name, cluster, err)
		}
	}
	return nil
}
