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

// asPlanned fails if somebody has changed a pool's pod template since the run was planned: the next pod to start would
// be made from it. Until the controller has seen the newest spec, this cannot be told.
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

// plannedTemplate is what a pool's pods are to be made from. If the plan could not know it, since the set did not exist
// yet or the API server allowed no dry run, it is the template that the controller saw first.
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

// dueSets lists the StatefulSets whose overlay is still to be applied, as cluster/name: until then they have their
// former template.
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

// applied notes that a StatefulSet's overlay has been applied.
func (x *execution) applied(cluster, pool string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	delete(x.due, cluster+"/"+pool)
}

// guardSets ends the run as soon as somebody changes a pod template, takes replicas away, or deletes a StatefulSet. A
// changed template would be rolled out to the replicas that were already updated, one after the other and without
// asking the database, so their partition is held first: that moves no pod.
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

// holdForeign holds a pool whose template somebody else has changed, and returns why the run must end. It looks again
// first, since a watch may be older than the run's own writes.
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
		return nil // even if the cluster cannot be asked: the steps say so
	}
	return errors.Join(foreign, err)
}

// scaledIn is the error of a StatefulSet from which somebody took replicas while a run lasted.
type scaledIn struct{ error }

// complete fails if somebody has taken replicas away from a set since the run began.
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

// ends tells whether the run itself ends the replicas of a set.
func (x *execution) ends(cluster, pool string) bool {
	return slices.ContainsFunc(x.plan.Steps, func(s planner.Step) bool {
		return s.Traits().Replicas == planner.Ends && slices.ContainsFunc(s.Payload.Targets, func(id regions.ReplicaID) bool {
			return id.Cluster == cluster && id.Pool == pool
		})
	})
}

// makes notes that this run makes a pool's StatefulSet.
func (x *execution) makes(cluster, pool string) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.made[cluster+"/"+pool] = true
}

// lastLook proves, once every step is done, that each replica runs what was planned.
func (x *execution) lastLook(ctx context.Context) error {
	if slices.ContainsFunc(x.plan.Steps, func(s planner.Step) bool {
		return s.Payload.LoseDisk || s.Payload.Replaces || s.Traits().AsTheyWere
	}) {
		return nil // this run was not to update any replica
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
						continue // its controller rolls out what others change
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

// unproved says which replicas of a set do not run its newest template yet. It fails for a pod that was given another
// image by hand: that one stays as it is, whatever its revision says.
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
