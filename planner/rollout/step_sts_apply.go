package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// applyStatefulSet restarts no pods. A missing StatefulSet is created with a pinned partition, and adopts any orphaned pods. An existing
// one is pinned before its template is applied.
func (a applyStep) applyStatefulSet(ctx context.Context, object map[string]any) error {
	ref := planner.RefOf(object)
	state, err := a.waitUntilNotTerminating(ctx, ref.Name)
	if err != nil {
		return fmt.Errorf("cannot read cluster %s before applying %s: %w", a.step.Cluster, ref, err)
	}
	if sts := planner.FindStatefulSet(state, ref.Name); sts != nil {
		object = regions.WithVolumeTemplates(object, sts.Volumes) // volumeClaimTemplates are immutable
	} else {
		if len(state.OrphanedPods(ref.Name)) == 0 {
			a.run.markCreated(a.step.Cluster, ref.Name)
			return a.createStatefulSet(ctx, object, ref)
		}
		previous, err := planner.AdoptOrphans(state, object, a.run.PreviousTemplates)
		if err == nil {
			err = a.createStatefulSet(ctx, previous, ref)
		}
		if err != nil {
			return err
		}
	}
	if err := a.waitForFirstRevision(ctx, ref.Name); err != nil {
		return fmt.Errorf("stopped waiting to apply %s in %s: %w", ref, a.step.Cluster, err)
	}
	if err := a.pinPartition(ctx, ref.Name); err != nil {
		return fmt.Errorf("cannot pin the rolling-update partition of %s in %s before applying it: %w", ref, a.step.Cluster, err)
	}
	return a.applyObject(ctx, object)
}

// createWithPreviousTemplate creates a StatefulSet without replicas, and waits until its controller has observed it. A later step applies
// the new template, once the replicas are back.
func (a applyStep) createWithPreviousTemplate(ctx context.Context, object map[string]any) error {
	ref := planner.RefOf(object)
	state, err := a.waitUntilNotTerminating(ctx, ref.Name)
	if err != nil {
		return fmt.Errorf("cannot read cluster %s before creating %s: %w", a.step.Cluster, ref, err)
	}
	if planner.FindStatefulSet(state, ref.Name) != nil {
		return nil // an earlier run created it
	}
	if err := a.createStatefulSet(ctx, planner.WithTemplate(object, a.run.PreviousTemplates[a.step.Cluster][ref.Name]), ref); err != nil {
		return err
	}
	return a.waitForFirstRevision(ctx, ref.Name)
}

// waitUntilNotTerminating returns the cluster's state once the StatefulSet is not being deleted. Any earlier write to it would be lost.
func (a applyStep) waitUntilNotTerminating(ctx context.Context, pool string) (regions.ClusterState, error) {
	var state regions.ClusterState
	clusters := []string{a.step.Cluster}
	err := a.waiter().pollUntil(ctx, waitSpec{
		clusters: clusters, timeout: a.waitTimeout(), pollInterval: time.Second,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			v, err := a.run.observeAll(ctx, clusters)
			if err != nil {
				return nil, err
			}
			state = v.states[a.step.Cluster]
			if slices.Contains(state.Terminating, pool) {
				return []string{fmt.Sprintf("the deletion of StatefulSet %s/%s to finish", a.step.Cluster, pool)}, nil
			}
			return nil, nil
		},
	})
	return state, err
}

// waitForFirstRevision waits until the controller has observed the template that a StatefulSet was created with. It creates missing
// replicas from the first template it observes, even if the partition is pinned.
func (a applyStep) waitForFirstRevision(ctx context.Context, pool string) error {
	return a.statefulSetClient().retryOnFreshStatefulSet(ctx, pool, func(_ context.Context, _ clusterSnapshot,
		sts *regions.StatefulSetState,
	) error {
		if sts.CurrentRevision == "" {
			return pendingError(fmt.Sprintf("the StatefulSet controller in %s to observe StatefulSet %s", a.step.Cluster, pool))
		}
		return nil
	})
}

func (a applyStep) createStatefulSet(ctx context.Context, object map[string]any, ref regions.ObjectRef) error {
	if err := a.run.StatefulSets.Install(ctx, a.step.Cluster, object, a.desiredReplicas(ref.Name)); err != nil {
		return withRejectionHint(fmt.Errorf("cannot create %s in %s: %w", ref, a.step.Cluster, err))
	}
	return a.journalWrite(ref.String(), "")
}

// desiredReplicas returns the pool's final replica count, which is also its pinned partition.
func (a applyStep) desiredReplicas(pool string) int {
	c, _ := a.run.Topology.ClusterByName(a.step.Cluster)
	for _, p := range a.run.Topology.Pools(c) {
		if p.Name == pool {
			return p.Replicas
		}
	}
	return 0
}
