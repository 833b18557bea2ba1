package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// stopStep deletes StatefulSets, and waits until they and their replicas are gone.
type stopStep struct{ stepBase }

func (s stopStep) perform(ctx context.Context) error {
	for _, ref := range s.step.Payload.Objects {
		err := s.waits().poll(ctx, wait{
			clusters: []string{s.step.Cluster}, deadline: s.timeout(), recheck: guardRecheck,
			stillMissing: func(ctx context.Context, _ view) ([]string, error) {
				seen := s.observeAll(ctx, []string{s.step.Cluster})
				if missing := seen.silent([]string{s.step.Cluster}); len(missing) > 0 {
					return missing, nil
				}
				set := planner.FindSet(seen.states[s.step.Cluster], ref.Name)
				if set == nil {
					return nil, nil // an earlier run deleted it
				}
				return retryChanged(s.end(ctx, seen, *set), s.step.Cluster)
			},
		})
		if err != nil {
			return ifDenied(err, nextIfDestroyDenied)
		}
	}
	return ifDenied(s.pools().until(ctx, guardRecheck, s.endLoose), nextIfDestroyDenied)
}

// Redeploying is possible because data is deleted only after every cluster's StatefulSets and other objects.
const nextIfDestroyDenied = nextIfDeleteDenied + ". To redeploy the database instead, run `quorate apply`"

// endLoose deletes the target pods that have no owner, which nothing else would terminate.
func (s stopStep) endLoose(ctx context.Context, seen view) error {
	for _, pod := range seen.states[s.step.Cluster].Pods {
		if pod.Loose == nil || pod.Loose.Owner != "" || pod.Terminating || !slices.Contains(s.step.Payload.Targets, pod.ID) {
			continue
		}
		if err := s.intend("delete Pod/"+pod.ID.Pod(), seen); err != nil {
			return err
		}
		if err := s.pools().deletePod(ctx, pod); err != nil {
			return err
		}
	}
	return nil
}

func (s stopStep) end(ctx context.Context, seen view, set regions.StatefulSetState) error {
	if !s.plan.Has(func(t planner.Traits) bool { return t.Erases }) {
		targets := slices.DeleteFunc(slices.Clone(s.step.Payload.Targets), func(id regions.ReplicaID) bool {
			return planner.IsRetainedByMove(seen.states[id.Cluster], id)
		})
		if err := s.keepsDisks(seen, targets); err != nil {
			return err
		}
	}
	if err := s.intend("delete StatefulSet/"+set.Name, seen); err != nil {
		return err
	}
	if err := s.Removal.End(ctx, s.step.Cluster, set); err != nil {
		return fmt.Errorf("cannot delete StatefulSet %s in %s: %w", set.Name, s.step.Cluster, err)
	}
	return s.wrote("StatefulSet/"+set.Name, "")
}

func (s stopStep) verify(ctx context.Context) error {
	return s.waits().await(ctx, wait{
		clusters: []string{s.step.Cluster}, deadline: s.timeout(),
		stillMissing: func(_ context.Context, v view) ([]string, error) {
			missing := v.silent([]string{s.step.Cluster})
			for _, pod := range v.states[s.step.Cluster].Pods {
				if slices.Contains(s.step.Payload.Targets, pod.ID) {
					missing = append(missing, "pod "+pod.ID.String()+" to terminate")
				}
			}
			for _, name := range v.states[s.step.Cluster].Ending {
				missing = append(missing, fmt.Sprintf("StatefulSet %s/%s to be deleted (blocked by a finalizer)", s.step.Cluster, name))
			}
			return missing, nil
		},
	})
}

// eraseStep deletes the PVCs, then the other objects, and last the state ConfigMap, which shows that there is data.
type eraseStep struct{ stepBase }

func (e eraseStep) perform(ctx context.Context) error {
	if err := e.intend(e.step.Summary, view{}); err != nil {
		return err
	}
	var claims, others, record []regions.ObjectRef
	for _, ref := range e.step.Payload.Objects {
		switch {
		case ref.Is("PersistentVolumeClaim"):
			claims = append(claims, ref)
		case ref.Is("ConfigMap") && ref.Name == regions.RecordName(e.plan.Deployment):
			record = append(record, ref)
		default:
			others = append(others, ref)
		}
	}
	err := e.eraseVolumes(ctx, claims)
	if err == nil {
		err = e.deleteAll(ctx, others)
	}
	if err == nil {
		err = e.deleteAll(ctx, record)
	}
	return ifDenied(err, nextIfDeleteDenied)
}

// eraseVolumes deletes the replicas' PVCs, and waits until they and their PVs are gone. It restores the reclaim policy of a PV that an
// earlier run left retained, and reports any PV that remains.
func (e eraseStep) eraseVolumes(ctx context.Context, claims []regions.ObjectRef) error {
	volumes := discardStep(e)
	if err := volumes.onRecord(ctx, (*regions.Record).Discard); err != nil {
		return err
	}
	for _, ref := range claims {
		if err := e.Removal.EraseClaim(ctx, e.step.Cluster, ref.Name); err != nil {
			return fmt.Errorf("cannot delete %s in %s: %w", ref, e.step.Cluster, err)
		}
		if err := e.wrote(ref.String(), ""); err != nil {
			return err
		}
	}
	if err := e.awaitDeleted(ctx, claims...); err != nil || len(e.step.Payload.Discards) == 0 {
		return err
	}
	return volumes.finish(ctx)
}

// deleteAll deletes objects other than StatefulSets and PVCs, and then waits until all are gone: one's finalizer may wait for another.
func (e eraseStep) deleteAll(ctx context.Context, refs []regions.ObjectRef) error {
	for _, ref := range refs {
		if err := e.deleteObject(ctx, ref); err != nil {
			return err
		}
	}
	return e.awaitDeleted(ctx, refs...)
}

func (e eraseStep) deleteObject(ctx context.Context, ref regions.ObjectRef) error {
	if ref.Is("Secret") && slices.Contains(certificates.FilledByOthers(e.Topology), ref.Name) {
		return e.eraseIssued(ctx, ref)
	}
	return e.deleteOwned(ctx, ref)
}

// eraseIssued deletes a Secret that cert-manager populated, or reports why it remains.
func (e eraseStep) eraseIssued(ctx context.Context, ref regions.ObjectRef) error {
	why, err := e.HandingOn.EraseIssued(ctx, e.step.Cluster, ref.Name)
	if err != nil {
		return fmt.Errorf("cannot delete %s in %s: %w", ref, e.step.Cluster, err)
	}
	if why != "" {
		e.emit(Event{
			Type: EventNote, Cluster: e.step.Cluster, Message: fmt.Sprintf("%s was not deleted and still contains a private key of the "+
				"replicas: %s", ref, why),
		})
		return nil
	}
	return e.wrote(ref.String(), "")
}
