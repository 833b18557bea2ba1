package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/clock"
	"quorate.dev/quorate/regions"
)

// asPlanned fails if another client has changed a pool's pod template since planning, because the next pod would be created from it. A
// change is visible only once the controller has observed it.
func (x *execution) asPlanned(cluster string, set *regions.StatefulSetState) error {
	if x.isDue(cluster, set.Name) {
		return nil
	}
	key := cluster + "/" + set.Name
	if x.judged.known(key, set) {
		return nil
	}
	if changed := planner.Changed(cluster, *set, x.plannedTemplate(cluster, set)); changed != nil {
		return changed
	}
	x.judged.keep(key, set)
	return nil
}

// plannedTemplate returns the expected pod template. If the plan has none, because the StatefulSet did not exist or the dry run was
// denied, it is the first template that the controller observed.
func (x *execution) plannedTemplate(cluster string, set *regions.StatefulSetState) map[string]any {
	if planned := x.Templates[cluster][set.Name]; planned != nil {
		return planned
	}
	key := cluster + "/" + set.Name
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.first[key] == nil {
		x.first[key] = planner.NewestTemplate(*set)
		if x.made[key] && len(set.Revisions) > 0 {
			x.first[key] = set.Revisions[0].Template
		}
	}
	return x.first[key]
}

// dueSets returns, as cluster/name, the StatefulSets that keep their previous template until a step applies their overlay.
func dueSets(plan *planner.Plan) map[string]bool {
	due := map[string]bool{}
	for _, s := range plan.Steps {
		for _, ref := range s.Payload.Objects {
			if s.Traits().Overlay && ref.Is("StatefulSet") {
				due[s.Cluster+"/"+ref.Name] = true
			}
		}
	}
	return due
}

func (x *execution) isDue(cluster, pool string) bool {
	x.mu.Lock()
	defer x.mu.Unlock()
	return x.due[cluster+"/"+pool] || x.anew[cluster+"/"+pool]
}

func (x *execution) applied(cluster, pool string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.due, cluster+"/"+pool)
}

// guardSets aborts the run as soon as another client changes a pod template, or scales down or deletes a StatefulSet. A changed template
// would roll out to the already updated replicas without health checks, so their partition is pinned first, which restarts no pods.
func (x *execution) guardSets(ctx context.Context, abort context.CancelCauseFunc) {
	for {
		v, changed := x.fleet.look()
		if err := x.endWithoutSets(ctx, v); err != nil {
			abort(err)
			return
		}
		for _, state := range v.all() {
			for i := range state.StatefulSets {
				set := &state.StatefulSets[i]
				if planner.Released(state, *set) || x.asPlanned(state.Cluster, set) == nil && x.complete(state.Cluster, set) == nil {
					continue
				}
				if err := x.holdForeign(ctx, state.Cluster, state.StatefulSets[i].Name); err != nil {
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

// holdForeign pins the partition if the template has drifted, and returns why the run must stop. It re-reads the cluster first, because a
// watch may lag behind the run's own writes.
func (x *execution) holdForeign(ctx context.Context, cluster, pool string) error {
	p := stepBase{
		execution: x, step: planner.Step{ID: cluster + "/hold/" + pool, Cluster: cluster, Summary: "Pin the partition of StatefulSet " +
			cluster + "/" + pool},
	}.pools()
	var foreign error
	err := p.onFresh(ctx, pool, func(ctx context.Context, seen view, set *regions.StatefulSetState) error {
		if foreign = x.complete(cluster, set); foreign != nil {
			return nil
		}
		if foreign = x.asPlanned(cluster, set); foreign == nil || set.Partition >= set.Replicas {
			return nil
		}
		return p.setRollout(ctx, seen, set, set.Replicas, set.Replicas)
	})
	if foreign == nil {
		return nil // the steps report an unreachable cluster
	}
	return errors.Join(foreign, err)
}

// scaledIn is the error of a StatefulSet that another client scaled down during a run.
type scaledIn struct{ error }

// complete fails if another client has scaled a StatefulSet down since the run began.
func (x *execution) complete(cluster string, set *regions.StatefulSetState) error {
	key := cluster + "/" + set.Name
	x.mu.Lock()
	defer x.mu.Unlock()
	most := x.sizes[key]
	if x.anew[key] {
		return nil
	}
	if set.Replicas >= most || x.ends(cluster, set.Name) {
		x.sizes[key] = set.Replicas
		return nil
	}
	who, when := "another client", ""
	if managers := slices.DeleteFunc(slices.Clone(set.ReplicasManagers), func(m string) bool {
		return m == planner.RolloutManager
	}); len(managers) > 0 {
		who = regions.OneLine(strings.Join(managers, ", "))
	}
	if !set.ReplicasTime.IsZero() {
		when = " at " + set.ReplicasTime.UTC().Format(time.RFC3339)
	}
	return scaledIn{fmt.Errorf("%s scaled StatefulSet %s in %s from %d to %d replicas%s, during this run", who, set.Name, cluster, most,
		set.Replicas, when)}
}

func (x *execution) ends(cluster, pool string) bool {
	return slices.ContainsFunc(x.plan.Steps, func(s planner.Step) bool {
		return s.Traits().Replicas == planner.Ends && slices.ContainsFunc(s.Payload.Targets, func(id regions.ReplicaID) bool {
			return id.Cluster == cluster && id.Pool == pool
		})
	})
}

func (x *execution) makes(cluster, pool string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.made[cluster+"/"+pool] = true
}

// lastLook checks, after the last step, that every replica runs the planned revision and image.
func (x *execution) lastLook(ctx context.Context) error {
	if slices.ContainsFunc(x.plan.Steps, func(s planner.Step) bool {
		return s.Payload.LoseDisk || s.Payload.Replaces || s.Traits().AsTheyWere
	}) {
		return nil // this run updates no replicas
	}
	clusters := x.clusters()
	look := stepBase{execution: x, step: planner.Step{ID: "last-look", Summary: "Verify the revision and image of every replica"}}
	err := look.waits().await(ctx, wait{
		clusters: clusters, deadline: x.timeout(),
		stillMissing: func(_ context.Context, v view) ([]string, error) {
			missing := v.silent(clusters)
			for _, state := range v.all() {
				for i := range state.StatefulSets {
					set := &state.StatefulSets[i]
					if planner.Released(state, *set) {
						continue // its controller rolls out changes by itself
					}
					if err := x.asPlanned(state.Cluster, set); err != nil {
						return nil, err
					}
					waits, err := x.unproved(state, *set)
					if err != nil {
						return nil, err
					}
					missing = append(missing, waits...)
				}
			}
			return missing, nil
		},
	})
	if err != nil {
		return stepError{look.step.Summary, err}
	}
	return nil
}

// unproved lists the replicas that do not run the newest template yet. It fails for a pod whose image was edited directly, because the
// controller never corrects that.
func (x *execution) unproved(state regions.ClusterState, set regions.StatefulSetState) ([]string, error) {
	if set.ObservedGeneration < set.Generation {
		return []string{fmt.Sprintf("the StatefulSet controller in %s to observe the latest generation of %s", state.Cluster,
			set.Name)}, nil
	}
	image := planner.DatabaseImage(planner.NewestTemplate(set), x.Topology, x.Profile)
	var missing []string
	for _, pod := range state.Pods {
		switch {
		case pod.ID.Pool != set.Name || pod.ID.Ordinal >= set.Replicas || pod.Terminating || x.plan.HoldsBack(pod.ID):
		case pod.Revision != set.UpdateRevision:
			missing = append(missing, fmt.Sprintf("pod %s to run revision %s instead of %s", pod.ID, set.UpdateRevision, pod.Revision))
		case planner.OtherVersion(pod.Image, image):
			return nil, otherImage{fmt.Errorf("pod %s runs image %s, but its StatefulSet specifies %s: the pod was modified directly",
				pod.ID, regions.InLine(pod.Image), regions.InLine(image))}
		}
	}
	return missing, nil
}
