package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// remakeStep gives a StatefulSet the topology's volumeClaimTemplates.
type remakeStep struct{ stepBase }

func (r remakeStep) satisfied(ctx context.Context) (bool, string) {
	set := planner.FindSet(r.observeAll(ctx, []string{r.step.Cluster}).states[r.step.Cluster], r.step.Payload.Pool)
	return set != nil && !planner.OtherVolumes(*set, remaking(r).desired()), "the StatefulSet's volumeClaimTemplates are already up to date"
}

func (r remakeStep) perform(ctx context.Context) error {
	var gone *orphaned
	err := r.pools().onFresh(ctx, r.step.Payload.Pool, func(ctx context.Context, seen view, set *regions.StatefulSetState) (err error) {
		if err = r.mayGo(seen.states[r.step.Cluster], set); err == nil {
			gone, err = remaking(r).orphan(ctx, seen)
		}
		return err
	})
	if gone == nil {
		return err
	}
	return remaking(r).finish(ctx, *gone, regions.VolumesOf(remaking(r).desired()), err)
}

// mayGo returns nil once all pods run the planned template and no expansion is pending. The new StatefulSet would hide both.
func (r remakeStep) mayGo(state regions.ClusterState, set *regions.StatefulSetState) error {
	if err := r.asPlanned(state.Cluster, set); err != nil {
		return err
	}
	switch waits, err := r.unproved(state, *set); {
	case err != nil:
		return err
	case len(waits) > 0:
		return notYet(waitText(waits))
	}
	stay := min(set.Replicas, applyStep(r).wanted(set.Name))
	for _, v := range regions.VolumesIn(state, set.Name, stay, regions.VolumesOf(remaking(r).desired())) {
		switch {
		case r.step.Payload.NewDisks || v.Fit() != regions.TooSmall:
		case !v.Asked():
			return outdated(fmt.Sprintf("PVC %s appeared after the plan was created and has only %s", v, v.Claim.Capacity))
		case planner.Mounted(state, v.Replica):
			return notYet(fmt.Sprintf("the file system of PVC %s to be expanded", v))
		}
	}
	return nil
}

// remaking recreates the step's StatefulSet without deleting its pods (--cascade=orphan). After a crash in between, the next run adopts
// the orphaned pods.
type remaking struct{ stepBase }

// orphaned is a StatefulSet before its deletion, with the template that its pods run.
type orphaned struct {
	set      regions.StatefulSetState
	template map[string]any
}

func (r remaking) desired() map[string]any {
	objects := r.Desired[r.step.Cluster]
	at := slices.IndexFunc(objects, func(o map[string]any) bool {
		ref := planner.RefOf(o)
		return ref.Is("StatefulSet") && ref.Name == r.step.Payload.Pool
	})
	if at < 0 {
		return nil
	}
	return objects[at]
}

// orphan deletes the StatefulSet with preconditions. It returns nil if it was not deleted, and both a value and an error if the outcome
// is unknown.
func (r remaking) orphan(ctx context.Context, seen view) (*orphaned, error) {
	set, err := poolIn(seen, r.step.Cluster, r.step.Payload.Pool)
	if err != nil {
		return nil, err
	}
	if set.TakesClaims {
		return nil, fmt.Errorf("deleting StatefulSet %s/%s would also delete its PVCs. Set the StatefulSet's "+
			"persistentVolumeClaimRetentionPolicy.whenDeleted to \"Retain\"", r.step.Cluster, set.Name)
	}
	template, waitsFor := planner.RunningTemplate(seen.states[r.step.Cluster], *set)
	if waitsFor != "" {
		return nil, notYet(waitsFor)
	}
	detail := fmt.Sprintf("delete StatefulSet %s/%s to recreate it (its %d pods keep running)", r.step.Cluster, set.Name, set.Replicas)
	if err := r.intend(detail, seen); err != nil {
		return nil, err
	}
	r.mark(true)
	switch err := r.Resizing.Orphan(ctx, r.step.Cluster, *set); {
	case errors.Is(err, ErrChanged):
		again := r.observeAll(ctx, []string{r.step.Cluster})
		if silent := again.firstError(); silent != nil {
			return &orphaned{*set, template}, fmt.Errorf("%s: %w", detail, silent)
		}
		if stands(again.states[r.step.Cluster], *set) {
			r.mark(false)
			return nil, err
		}
		return &orphaned{*set, template}, nil // the request was retried after its response was lost
	case err != nil:
		return &orphaned{*set, template}, fmt.Errorf("%s: %w", detail, err)
	}
	return &orphaned{*set, template}, r.wrote("StatefulSet/"+set.Name, "")
}

// stands compares the UID as well as the name.
func stands(state regions.ClusterState, set regions.StatefulSetState) bool {
	now := planner.FindSet(state, set.Name)
	return now != nil && now.UID == set.UID
}

// mark suspends the drift checks while the StatefulSet may be missing, smaller or at an older template.
func (r remaking) mark(anew bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.anew[r.step.Cluster+"/"+r.step.Payload.Pool] = anew
}

// finish recreates the StatefulSet even after a failure or an abort, because lost pods are not replaced until then.
func (r remaking) finish(ctx context.Context, gone orphaned, volumes []regions.VolumeTemplate, failed error) error {
	ctx, cancel := r.Clock.WithTimeout(context.WithoutCancel(ctx), r.timeout())
	defer cancel()
	if err := r.create(ctx, gone, regions.WithVolumes(r.desired(), volumes), failed != nil); err != nil {
		return advised{
			errors.Join(failed, fmt.Errorf("cannot recreate StatefulSet %s/%s: %w", r.step.Cluster, gone.set.Name, err)),
			"fix the cause, then re-run the command as soon as possible to recreate the StatefulSet. Until then, deleted pods are not " +
				"replaced",
		}
	}
	r.mark(false)
	return failed
}

// create creates the StatefulSet with the running template and all its replicas, and then applies the desired object.
func (r remaking) create(ctx context.Context, gone orphaned, object map[string]any, failed bool) error {
	apply, was := applyStep(r), gone.set
	state, err := apply.settled(ctx, was.Name)
	switch {
	case err != nil:
		return err
	case stands(state, was) && failed:
		return nil
	case planner.FindSet(state, was.Name) != nil:
		return fmt.Errorf("quorate deleted the StatefulSet in order to recreate it, but %s recreated it first. This can terminate "+
			"replicas. Stop that client from reconciling the StatefulSet", cmp.Or(planner.FindSet(state, was.Name).AppliedBy,
			"another client"))
	}
	if err := r.install(ctx, planner.WithTemplate(object, gone.template), was.Replicas); err != nil {
		return err
	}
	if err := errors.Join(r.wrote("StatefulSet/"+was.Name, ""), apply.known(ctx, was.Name)); err != nil {
		return err
	}
	err = r.pools().onFresh(ctx, was.Name, func(ctx context.Context, seen view, set *regions.StatefulSetState) error {
		if set.Replicas >= was.Replicas {
			return nil
		}
		return r.pools().setRollout(ctx, seen, set, was.Replicas, was.Replicas) // the highest pods were missing
	})
	if err == nil {
		err = apply.apply(ctx, object)
	}
	if err != nil {
		return err
	}
	return r.pools().onFresh(ctx, was.Name, func(_ context.Context, seen view, set *regions.StatefulSetState) error {
		if set.ObservedGeneration < set.Generation || len(seen.states[r.step.Cluster].Adrift(set.Name)) > 0 {
			return notYet(fmt.Sprintf("the StatefulSet controller in %s to adopt the pods of %s", r.step.Cluster, set.Name))
		}
		return nil
	})
}

// install creates the StatefulSet. A ResourceQuota on count/statefulsets.apps still counts the deleted one until the quota controller has
// recalculated its usage, so that error is retried for a minute.
func (r remaking) install(ctx context.Context, object map[string]any, replicas int) error {
	for giveUp := r.Now().Add(time.Minute); ; {
		err := r.StatefulSets.Install(ctx, r.step.Cluster, object, replicas)
		if err == nil || !strings.Contains(err.Error(), "exceeded quota") || r.Now().After(giveUp) || !r.Clock.Wait(ctx, nil, time.Second) {
			return err
		}
	}
}
