package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// applySet restarts no pods. A missing StatefulSet is created with a pinned partition, and adopts any orphaned pods. An existing one is
// pinned before its template is applied.
func (a applyStep) applySet(ctx context.Context, object map[string]any) error {
	ref := planner.RefOf(object)
	state, err := a.settled(ctx, ref.Name)
	if err != nil {
		return fmt.Errorf("cannot read cluster %s before applying %s: %w", a.step.Cluster, ref, err)
	}
	if set := planner.FindSet(state, ref.Name); set != nil {
		object = regions.WithVolumes(object, set.Volumes) // volumeClaimTemplates are immutable
	} else {
		if len(state.Adrift(ref.Name)) == 0 {
			a.makes(a.step.Cluster, ref.Name)
			return a.install(ctx, object, ref)
		}
		former, err := planner.TakeUp(state, object, a.Former)
		if err == nil {
			err = a.install(ctx, former, ref)
		}
		if err != nil {
			return err
		}
	}
	if err := a.known(ctx, ref.Name); err != nil {
		return fmt.Errorf("stopped waiting to apply %s in %s: %w", ref, a.step.Cluster, err)
	}
	if err := a.hold(ctx, ref.Name); err != nil {
		return fmt.Errorf("cannot pin the rolling-update partition of %s in %s before applying it: %w", ref, a.step.Cluster, err)
	}
	return a.apply(ctx, object)
}

// asBefore creates a StatefulSet without replicas, and waits until its controller has observed it. A later step applies the new template,
// once the replicas are back.
func (a applyStep) asBefore(ctx context.Context, object map[string]any) error {
	ref := planner.RefOf(object)
	state, err := a.settled(ctx, ref.Name)
	if err != nil {
		return fmt.Errorf("cannot read cluster %s before creating %s: %w", a.step.Cluster, ref, err)
	}
	if planner.FindSet(state, ref.Name) != nil {
		return nil // an earlier run created it
	}
	if err := a.install(ctx, planner.WithTemplate(object, a.Former[a.step.Cluster][ref.Name]), ref); err != nil {
		return err
	}
	return a.known(ctx, ref.Name)
}

// settled returns the cluster's state once the StatefulSet is not being deleted. Any earlier write to it would be lost.
func (a applyStep) settled(ctx context.Context, pool string) (regions.ClusterState, error) {
	var state regions.ClusterState
	clusters := []string{a.step.Cluster}
	err := a.waits().poll(ctx, wait{
		clusters: clusters, deadline: a.timeout(), recheck: time.Second,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			v := a.observeAll(ctx, clusters)
			if missing := v.silent(clusters); len(missing) > 0 {
				return missing, nil
			}
			state = v.states[a.step.Cluster]
			if slices.Contains(state.Ending, pool) {
				return []string{fmt.Sprintf("the deletion of StatefulSet %s/%s to finish", a.step.Cluster, pool)}, nil
			}
			return nil, nil
		},
	})
	return state, err
}

// known waits until the controller has observed the template that a StatefulSet was created with. It creates missing replicas from the
// first template it observes, even if the partition is pinned.
func (a applyStep) known(ctx context.Context, pool string) error {
	return a.pools().onFresh(ctx, pool, func(_ context.Context, _ view, set *regions.StatefulSetState) error {
		if set.CurrentRevision == "" {
			return notYet(fmt.Sprintf("the StatefulSet controller in %s to observe StatefulSet %s", a.step.Cluster, pool))
		}
		return nil
	})
}

func (a applyStep) install(ctx context.Context, object map[string]any, ref regions.ObjectRef) error {
	if err := a.StatefulSets.Install(ctx, a.step.Cluster, object, a.wanted(ref.Name)); err != nil {
		return ifRejected(fmt.Errorf("cannot create %s in %s: %w", ref, a.step.Cluster, err))
	}
	return a.wrote(ref.String(), "")
}

// wanted returns the pool's final replica count, which is also its pinned partition.
func (a applyStep) wanted(pool string) int {
	c, _ := a.Topology.ClusterByName(a.step.Cluster)
	for _, p := range a.Topology.Pools(c) {
		if p.Name == pool {
			return p.Replicas
		}
	}
	return 0
}
