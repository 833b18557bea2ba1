package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// VolumeDiscarder deletes retained volumes.
type VolumeDiscarder interface {
	// Discard restores the PV's original reclaim policy, deletes the PVC with a UID precondition, and reports what remains. The engine
	// repeats it until no deletion is pending.
	Discard(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) (regions.DeletionRemnants, error)
}

// volumePollInterval is needed because PVs are not watched.
const volumePollInterval = time.Second

// deleteRetainedVolumesStep deletes retained volumes. They stay in the state ConfigMap until the last is gone: nothing else would show
// the next run a PV whose PVC was deleted, or that this same command deleted it.
type deleteRetainedVolumesStep struct{ stepBase }

func (s deleteRetainedVolumesStep) performStep(ctx context.Context) error {
	if err := s.journalIntent(ctx, s.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	if err := s.updateVolumeRecords(ctx, (*regions.StateConfigMap).RecordVolumeDeletion); err != nil {
		return err
	}
	return s.deleteRecordedVolumes(ctx)
}

const (
	hintIfDeleteDenied = "change the RBAC rules or the admission policy to allow the denied request, then re-run the command"
	hintForStuckVolume = "check the finalizers and events of the PVC or PV (kubectl describe). Fix the controller that blocks the " +
		"deletion, or delete the object manually. Then re-run the command"
)

// deleteRecordedVolumes deletes the volumes, waits until their PVCs and PVs are gone, and removes them from the state ConfigMap.
func (s deleteRetainedVolumesStep) deleteRecordedVolumes(ctx context.Context) error {
	pending, retained := slices.Clone(s.step.Payload.Discards), map[regions.RetainedVolumeRef]bool{}
	err := s.waiter().pollUntil(ctx, waitSpec{
		clusters: s.volumeClusters(), timeout: s.waitTimeout(), pollInterval: volumePollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) (missing []string, err error) {
			seen, err := s.run.observeAll(ctx, s.volumeClusters())
			if err != nil {
				return nil, err
			}
			var remaining []planner.VolumeToDelete
			for _, disk := range pending {
				awaited, err := s.discardVolume(ctx, seen, disk.RetainedVolumeRef, retained)
				if err != nil {
					return nil, err
				}
				if len(awaited) > 0 {
					missing, remaining = append(missing, awaited...), append(remaining, disk)
				}
			}
			pending = remaining
			return missing, nil
		},
	})
	if err != nil {
		return withHintIfTimedOut(withHintIfDenied(err, hintIfDeleteDenied), hintForStuckVolume)
	}
	return s.updateVolumeRecords(ctx, func(r *regions.StateConfigMap, disk regions.RetainedVolumeRef) {
		if r.ForgetDeletedVolume(disk); !retained[disk] {
			r.ForgetRetainedPV(disk.Volume)
		}
	})
}

// discardVolume deletes one volume, and returns the objects whose deletion is pending. It records in retained whether the PV remains.
func (s deleteRetainedVolumesStep) discardVolume(ctx context.Context, seen clusterSnapshot, disk regions.RetainedVolumeRef,
	retained map[regions.RetainedVolumeRef]bool,
) ([]string, error) {
	cluster, pvc := disk.Replica.Cluster, texts.SafeValue(disk.PVC)
	if id, mounted := regions.ReplicaUsingPVC(seen.states[cluster], disk.PVC); mounted {
		return nil, fmt.Errorf("not deleting PVC %s in %s: replica %s started using it after the plan was created", pvc, cluster, id)
	}
	remains, err := s.run.Discarder.Discard(ctx, cluster, disk)
	retained[disk] = remains.Retained
	switch {
	case err != nil:
		return pendingIfRetryable(fmt.Errorf("cannot delete retained PVC %s in %s: %w", pvc, cluster, err), cluster)
	case remains.Awaited != "":
		return []string{remains.Awaited + " in " + cluster}, nil
	case remains.Stays != "":
		text := fmt.Sprintf("PVC %s in %s was deleted, but %s", pvc, cluster, remains.Stays)
		s.run.emitEvent(Event{Type: EventNote, Cluster: cluster, Message: text})
	}
	return nil, s.journalWrite("PersistentVolumeClaim/"+pvc, "")
}

func (s deleteRetainedVolumesStep) volumeClusters() []string {
	var ids []regions.ReplicaID
	for _, disk := range s.step.Payload.Discards {
		ids = append(ids, disk.Replica)
	}
	return planner.ClustersOfReplicas(ids)
}

// updateVolumeRecords applies change to each volume's entry in its cluster's state ConfigMap.
func (s deleteRetainedVolumesStep) updateVolumeRecords(ctx context.Context, change func(*regions.StateConfigMap,
	regions.RetainedVolumeRef),
) error {
	for _, cluster := range s.volumeClusters() {
		err := s.run.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
			for _, disk := range s.step.Payload.Discards {
				if disk.Replica.Cluster == cluster {
					change(r, disk.RetainedVolumeRef)
				}
			}
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot record in %s which retained PVCs are being deleted: %w", cluster, err)
		}
	}
	return nil
}
