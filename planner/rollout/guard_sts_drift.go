package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// checkTemplateUnchanged fails if another client has changed a pool's pod template since planning, because the next pod would be created
// from it. A change is visible only once the controller has observed it.
func (x *planExecution) checkTemplateUnchanged(cluster string, sts *regions.StatefulSetState) error {
	if x.isApplyPending(cluster, sts.Name) {
		return nil
	}
	key := cluster + "/" + sts.Name
	if x.verifiedTemplates.isVerified(key, sts) {
		return nil
	}
	if changed := planner.DetectTemplateDrift(cluster, *sts, x.plannedTemplate(cluster, sts)); changed != nil {
		return changed
	}
	x.verifiedTemplates.markVerified(key, sts)
	return nil
}

// plannedTemplate returns the expected pod template. If the plan has none, because the StatefulSet did not exist or the dry run was
// denied, it is the first template that the controller observed.
func (x *planExecution) plannedTemplate(cluster string, sts *regions.StatefulSetState) map[string]any {
	if planned := x.Templates[cluster][sts.Name]; planned != nil && !ignoresOverlays(x.plan) {
		return planned
	}
	key := cluster + "/" + sts.Name
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.firstTemplates[key] == nil {
		x.firstTemplates[key] = planner.NewestTemplate(*sts)
		if x.created[key] && len(sts.Revisions) > 0 {
			x.firstTemplates[key] = sts.Revisions[0].Template
		}
	}
	return x.firstTemplates[key]
}

// ignoresOverlays reports whether the plan leaves the pod templates as they are, even if the topology has other ones.
func ignoresOverlays(plan *planner.Plan) bool {
	return !slices.ContainsFunc(plan.Steps, func(s planner.Step) bool {
		t := s.Traits()
		return t.Overlay || !s.Payload.Replaces && (t.Replicas == planner.EffectRestarts || t.Replicas == planner.EffectAdds)
	})
}

// statefulSetsToApply returns, as cluster/name, the StatefulSets that keep their previous template until a step applies their overlay.
func statefulSetsToApply(plan *planner.Plan) map[string]bool {
	due := map[string]bool{}
	for _, s := range plan.Steps {
		for _, ref := range s.Payload.Objects {
			if s.Traits().Overlay && ref.IsBuiltinKind("StatefulSet") {
				due[s.Cluster+"/"+ref.Name] = true
			}
		}
	}
	return due
}

func (x *planExecution) isApplyPending(cluster, pool string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.pendingApply[cluster+"/"+pool] || x.recreating[cluster+"/"+pool]
}

func (x *planExecution) markApplied(cluster, pool string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.pendingApply, cluster+"/"+pool)
}

// abortOnStatefulSetDrift aborts the run as soon as another client changes a pod template, or scales down or deletes a StatefulSet. A
// changed template would roll out to the already updated replicas without health checks, so their partition is pinned first, which
// restarts no pods.
func (x *planExecution) abortOnStatefulSetDrift(ctx context.Context, abort context.CancelCauseFunc) {
	for {
		v, changed := x.watchCache.latestSnapshot()
		if err := x.failIfStatefulSetDeleted(ctx, v); err != nil {
			abort(err)
			return
		}
		for _, state := range v.sortedStates() {
			for i := range state.StatefulSets {
				sts := &state.StatefulSets[i]
				if planner.IsPartitionReleased(state, *sts) || x.checkTemplateUnchanged(state.Cluster,
					sts) == nil && x.checkNotScaledDown(state.Cluster, sts) == nil {
					continue
				}
				if err := x.pinDriftedStatefulSet(ctx, state.Cluster, state.StatefulSets[i].Name); err != nil {
					abort(err)
					return
				}
			}
		}
		if !x.Clock.Wait(ctx, changed, clock.Forever) {
			return
		}
	}
}

// pinDriftedStatefulSet pins the partition if the template has drifted, and returns why the run must stop. It re-reads the cluster first,
// because a watch may lag behind the run's own writes.
func (x *planExecution) pinDriftedStatefulSet(ctx context.Context, cluster, pool string) error {
	p := stepBase{
		run: x, step: planner.Step{ID: cluster + "/hold/" + pool, Cluster: cluster, Summary: "Pin the partition of StatefulSet " +
			cluster + "/" + pool},
	}.statefulSetClient()
	var drift error
	err := p.retryOnFreshStatefulSet(ctx, pool, func(ctx context.Context, seen clusterSnapshot, sts *regions.StatefulSetState) error {
		if drift = x.checkNotScaledDown(cluster, sts); drift != nil {
			return nil
		}
		if drift = x.checkTemplateUnchanged(cluster, sts); drift == nil || sts.Partition >= sts.Replicas {
			return nil
		}
		return p.setReplicasAndPartition(ctx, seen, sts, sts.Replicas, sts.Replicas)
	})
	if drift == nil {
		return nil // the steps report an unreachable cluster
	}
	return errors.Join(drift, err)
}

// externalScaleDownError is the error of a StatefulSet that another client scaled down during a run.
type externalScaleDownError struct{ error }

// checkNotScaledDown fails if another client has scaled a StatefulSet down since the run began.
func (x *planExecution) checkNotScaledDown(cluster string, sts *regions.StatefulSetState) error {
	key := cluster + "/" + sts.Name
	x.mu.Lock()
	defer x.mu.Unlock()
	highest := x.maxReplicas[key]
	if x.recreating[key] {
		return nil
	}
	if sts.Replicas >= highest || x.planScalesDown(cluster, sts.Name) {
		x.maxReplicas[key] = sts.Replicas
		return nil
	}
	who, when := "another client", ""
	if managers := slices.DeleteFunc(slices.Clone(sts.ReplicasManagers), func(m string) bool {
		return m == planner.RolloutManager
	}); len(managers) > 0 {
		who = texts.SafeLine(strings.Join(managers, ", "))
	}
	if !sts.ReplicasTime.IsZero() {
		when = " at " + sts.ReplicasTime.UTC().Format(time.RFC3339)
	}
	return externalScaleDownError{fmt.Errorf("%s scaled StatefulSet %s in %s from %d to %d replicas%s, during this run", who, sts.Name,
		cluster, highest,
		sts.Replicas, when)}
}

func (x *planExecution) planScalesDown(cluster, pool string) bool {
	return slices.ContainsFunc(x.plan.Steps, func(s planner.Step) bool {
		return s.Traits().Replicas == planner.EffectStops && slices.ContainsFunc(s.Payload.Targets, func(id regions.ReplicaID) bool {
			return id.Cluster == cluster && id.Pool == pool
		})
	})
}

func (x *planExecution) markCreated(cluster, pool string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.created[cluster+"/"+pool] = true
}

// verifyFinalState checks, after the last step, that every replica runs the planned revision and image.
func (x *planExecution) verifyFinalState(ctx context.Context) error {
	if slices.ContainsFunc(x.plan.Steps, func(s planner.Step) bool {
		return s.Payload.DiscardVolume || s.Payload.Replaces || s.Traits().KeepsTemplate || s.Payload.IsScheduled
	}) {
		return nil // this run updates no replicas
	}
	clusters := x.activeClusters()
	step := stepBase{run: x, step: planner.Step{ID: "last-look", Summary: "Verify the revision and image of every replica"}}
	err := step.waiter().waitWithFreshRead(ctx, waitSpec{
		clusters: clusters, timeout: x.waitTimeout(),
		pending: func(_ context.Context, v clusterSnapshot) ([]string, error) {
			missing := v.describeUnreachable(clusters)
			for _, state := range v.sortedStates() {
				for i := range state.StatefulSets {
					sts := &state.StatefulSets[i]
					if planner.IsPartitionReleased(state, *sts) {
						continue // its controller rolls out changes by itself
					}
					if err := x.checkTemplateUnchanged(state.Cluster, sts); err != nil {
						return nil, err
					}
					outdated, err := x.describeOutdatedPods(state, *sts)
					if err != nil {
						return nil, err
					}
					missing = append(missing, outdated...)
				}
			}
			return missing, nil
		},
	})
	if err != nil {
		return stepError{step.step.Summary, err}
	}
	return nil
}

// describeOutdatedPods lists the replicas that do not run the newest template yet. It fails for a pod whose image was edited directly,
// because the controller never corrects that.
func (x *planExecution) describeOutdatedPods(state regions.ClusterState, sts regions.StatefulSetState) ([]string, error) {
	if sts.ObservedGeneration < sts.Generation {
		return []string{fmt.Sprintf("the StatefulSet controller in %s to observe the latest generation of %s", state.Cluster,
			sts.Name)}, nil
	}
	image := planner.DatabaseImage(planner.NewestTemplate(sts), x.Topology, x.Profile)
	var missing []string
	for _, pod := range state.AllPods() {
		switch {
		case pod.ID.Pool != sts.Name || pod.ID.Ordinal >= sts.Replicas || !replicas.Of(state, pod.ID).IsLive() ||
			x.plan.DefersUpdateOf(pod.ID):
		case pod.Revision != sts.UpdateRevision:
			missing = append(missing, fmt.Sprintf("pod %s to run revision %s instead of %s", pod.ID, sts.UpdateRevision, pod.Revision))
		case planner.ImageTagsDiffer(pod.Image, image):
			return nil, imageMismatchError{fmt.Errorf("pod %s runs image %s, but its StatefulSet specifies %s: the pod was modified "+
				"directly",
				pod.ID, texts.SafeValue(pod.Image), texts.SafeValue(image))}
		}
	}
	return missing, nil
}
