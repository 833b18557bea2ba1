package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// deleteStatefulSetsStep deletes StatefulSets, and waits until they and their replicas are gone.
type deleteStatefulSetsStep struct{ stepBase }

func (s deleteStatefulSetsStep) performStep(ctx context.Context) error {
	for _, ref := range s.step.Payload.Objects {
		err := s.waiter().pollUntil(ctx, waitSpec{
			clusters: []string{s.step.Cluster}, timeout: s.waitTimeout(), pollInterval: guardPollInterval,
			pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
				seen, err := s.run.observeAll(ctx, []string{s.step.Cluster})
				if err != nil {
					return nil, err
				}
				sts := planner.FindStatefulSet(seen.states[s.step.Cluster], ref.Name)
				if sts == nil {
					return nil, nil // an earlier run deleted it
				}
				return pendingIfRetryable(s.deleteStatefulSet(ctx, seen, *sts), s.step.Cluster)
			},
		})
		if err != nil {
			return withHintIfDenied(err, hintIfDestroyDenied)
		}
	}
	return withHintIfDenied(s.statefulSetClient().pollStepCluster(ctx, guardPollInterval, s.deleteOrphanedPods), hintIfDestroyDenied)
}

// Redeploying is possible because data is deleted only after every cluster's StatefulSets and other objects.
const hintIfDestroyDenied = hintIfDeleteDenied + ". To redeploy the database instead, run `quorate apply`"

// deleteOrphanedPods deletes the target pods that have no owner, which nothing else would terminate.
func (s deleteStatefulSetsStep) deleteOrphanedPods(ctx context.Context, seen clusterSnapshot) error {
	for _, pod := range seen.states[s.step.Cluster].AllPods() {
		if pod.Orphaned == nil || pod.Orphaned.Owner != "" || !seen.replica(pod.ID).IsLive() ||
			!slices.Contains(s.step.Payload.Targets, pod.ID) {
			continue
		}
		if err := s.journalIntent(ctx, "delete Pod/"+pod.ID.Pod(), seen); err != nil {
			return err
		}
		if err := s.statefulSetClient().deletePod(ctx, pod); err != nil {
			return err
		}
	}
	return nil
}

func (s deleteStatefulSetsStep) deleteStatefulSet(ctx context.Context, seen clusterSnapshot, sts regions.StatefulSetState) error {
	if !s.run.plan.HasStep(func(t planner.Traits) bool { return t.Erases }) {
		targets := slices.DeleteFunc(slices.Clone(s.step.Payload.Targets), func(id regions.ReplicaID) bool {
			return planner.IsRetainedByMembershipChange(seen.states[id.Cluster], id)
		})
		if err := s.refuseVolumeLoss(seen, targets); err != nil {
			return err
		}
	}
	if err := s.journalIntent(ctx, "delete StatefulSet/"+sts.Name, seen); err != nil {
		return err
	}
	if err := s.run.Destroyer.DeleteStatefulSet(ctx, s.step.Cluster, sts); err != nil {
		return fmt.Errorf("cannot delete StatefulSet %s in %s: %w", sts.Name, s.step.Cluster, err)
	}
	return s.journalWrite("StatefulSet/"+sts.Name, "")
}

func (s deleteStatefulSetsStep) verifyStep(ctx context.Context) error {
	return s.waiter().waitWithFreshRead(ctx, waitSpec{
		clusters: []string{s.step.Cluster}, timeout: s.waitTimeout(),
		pending: func(ctx context.Context, v clusterSnapshot) ([]string, error) {
			if s.checkNotRecreated(v) != nil { // the cache may still have the deleted StatefulSet
				var err error
				if v, err = s.run.observeAll(ctx, []string{s.step.Cluster}); err != nil {
					return nil, err
				}
			}
			missing := v.describeUnreachable([]string{s.step.Cluster})
			for _, pod := range v.states[s.step.Cluster].AllPods() {
				if slices.Contains(s.step.Payload.Targets, pod.ID) {
					missing = append(missing, "pod "+pod.ID.String()+" to terminate")
				}
			}
			for _, name := range v.states[s.step.Cluster].Terminating {
				missing = append(missing, fmt.Sprintf("StatefulSet %s/%s to be deleted (blocked by a finalizer)", s.step.Cluster, name))
			}
			return missing, s.checkNotRecreated(v)
		},
	})
}

// checkNotRecreated fails if a GitOps controller has recreated a deleted StatefulSet, whose pods would never terminate.
func (s deleteStatefulSetsStep) checkNotRecreated(seen clusterSnapshot) error {
	for _, ref := range s.step.Payload.Objects {
		if sts := planner.FindStatefulSet(seen.states[s.step.Cluster], ref.Name); sts != nil && sts.AppliedBy != "" {
			return hintedError{
				fmt.Errorf("%s has recreated StatefulSet %s/%s", sts.AppliedBy, s.step.Cluster, sts.Name),
				"stop its reconciliation (see `quorate explain guides/gitops#detach-the-controller`), then re-run with --gitops-suspended",
			}
		}
	}
	return nil
}

// deleteDataStep deletes the PVCs, then the other objects, and last the state ConfigMap, which shows that there is data.
type deleteDataStep struct{ stepBase }

func (e deleteDataStep) performStep(ctx context.Context) error {
	if err := e.journalIntent(ctx, e.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	var pvcs, others, stateConfigMaps []regions.ObjectRef
	for _, ref := range e.step.Payload.Objects {
		switch {
		case ref.IsBuiltinKind("PersistentVolumeClaim"):
			pvcs = append(pvcs, ref)
		case ref.IsBuiltinKind("ConfigMap") && ref.Name == regions.StateConfigMapName(e.run.plan.Deployment):
			stateConfigMaps = append(stateConfigMaps, ref)
		default:
			others = append(others, ref)
		}
	}
	err := e.deleteVolumes(ctx, pvcs)
	if err == nil {
		err = e.deleteObjectsAndWait(ctx, others)
	}
	if err == nil {
		err = e.deleteObjectsAndWait(ctx, stateConfigMaps)
	}
	return withHintIfDenied(err, hintIfDeleteDenied)
}

// deleteVolumes deletes the replicas' PVCs, and waits until they and their PVs are gone. It restores the reclaim policy of a PV that an
// earlier run left retained, and reports any PV that remains.
func (e deleteDataStep) deleteVolumes(ctx context.Context, pvcs []regions.ObjectRef) error {
	volumes := deleteRetainedVolumesStep(e)
	if err := volumes.updateVolumeRecords(ctx, (*regions.StateConfigMap).RecordVolumeDeletion); err != nil {
		return err
	}
	for _, ref := range pvcs {
		if err := e.run.Destroyer.DeleteDataPVC(ctx, e.step.Cluster, ref.Name); err != nil {
			return fmt.Errorf("cannot delete %s in %s: %w", ref, e.step.Cluster, err)
		}
		if err := e.journalWrite(ref.String(), ""); err != nil {
			return err
		}
	}
	if err := e.waitForDeletion(ctx, pvcs...); err != nil || len(e.step.Payload.Discards) == 0 {
		return err
	}
	return volumes.deleteRecordedVolumes(ctx)
}

// deleteObjectsAndWait deletes objects other than StatefulSets and PVCs, and then waits until all are gone: one's finalizer may wait for
// another.
func (e deleteDataStep) deleteObjectsAndWait(ctx context.Context, refs []regions.ObjectRef) error {
	for _, ref := range refs {
		if err := e.deleteObject(ctx, ref); err != nil {
			return err
		}
	}
	return e.waitForDeletion(ctx, refs...)
}

func (e deleteDataStep) deleteObject(ctx context.Context, ref regions.ObjectRef) error {
	if ref.IsBuiltinKind("Secret") && slices.Contains(certificates.CertManagerSecretNames(e.run.Topology), ref.Name) {
		return e.deleteIssuedSecret(ctx, ref)
	}
	return e.deleteManagedObject(ctx, ref)
}

// deleteIssuedSecret deletes a Secret that cert-manager populated, or reports why it remains.
func (e deleteDataStep) deleteIssuedSecret(ctx context.Context, ref regions.ObjectRef) error {
	why, err := e.run.Distributor.EraseIssued(ctx, e.step.Cluster, ref.Name)
	if err != nil {
		return fmt.Errorf("cannot delete %s in %s: %w", ref, e.step.Cluster, err)
	}
	if why != "" {
		e.run.emitEvent(Event{
			Type: EventNote, Cluster: e.step.Cluster, Message: fmt.Sprintf("%s was not deleted and still contains a private key of the "+
				"replicas: %s", ref, why),
		})
		return nil
	}
	return e.journalWrite(ref.String(), "")
}
