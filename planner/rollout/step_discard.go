package rollout

import (
	"context"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Disposal deletes retained volumes.
type Disposal interface {
	// Discard restores the PV's original reclaim policy, deletes the PVC with a UID precondition, and reports what remains. The engine
	// repeats it until no deletion is pending.
	Discard(ctx context.Context, cluster string, disk regions.GivenUp) (regions.Remains, error)
}

// volumeRecheck is needed because PVs are not watched.
const volumeRecheck = time.Second

// discardStep deletes retained volumes. They stay in the state ConfigMap until the last is gone: nothing else would show the next run a
// PV whose PVC was deleted, or that this same command deleted it.
type discardStep struct{ stepBase }

func (s discardStep) perform(ctx context.Context) error {
	if err := s.intend(s.step.Summary, view{}); err != nil {
		return err
	}
	if err := s.onRecord(ctx, (*regions.Record).Discard); err != nil {
		return err
	}
	return s.finish(ctx)
}

const (
	nextIfDeleteDenied = "change the RBAC rules or the admission policy to allow the denied request, then re-run the command"
	nextForStuckVolume = "check the finalizers and events of the PVC or PV (kubectl describe). Fix the controller that blocks the " +
		"deletion, or delete the object manually. Then re-run the command"
)

// finish deletes the volumes, waits until their PVCs and PVs are gone, and removes them from the state ConfigMap.
func (s discardStep) finish(ctx context.Context) error {
	going, retained := slices.Clone(s.step.Payload.Discards), map[regions.GivenUp]bool{}
	err := s.waits().poll(ctx, wait{
		clusters: s.places(), deadline: s.timeout(), recheck: volumeRecheck,
		stillMissing: func(ctx context.Context, _ view) (missing []string, err error) {
			seen := s.observeAll(ctx, s.places())
			if missing = seen.silent(s.places()); len(missing) > 0 {
				return missing, nil
			}
			var still []planner.Discard
			for _, disk := range going {
				awaited, err := s.discard(ctx, seen, disk.GivenUp, retained)
				if err != nil {
					return nil, err
				}
				if len(awaited) > 0 {
					missing, still = append(missing, awaited...), append(still, disk)
				}
			}
			going = still
			return missing, nil
		},
	})
	if err != nil {
		return ifOverdue(ifDenied(err, nextIfDeleteDenied), nextForStuckVolume)
	}
	return s.onRecord(ctx, func(r *regions.Record, disk regions.GivenUp) {
		if r.ForgetDisk(disk); !retained[disk] {
			r.ForgetVolume(disk.Volume)
		}
	})
}

// discard deletes one volume, and returns the objects whose deletion is pending. It records in retained whether the PV remains.
func (s discardStep) discard(ctx context.Context, seen view, disk regions.GivenUp, retained map[regions.GivenUp]bool) ([]string, error) {
	cluster, claim := disk.Replica.Cluster, regions.InLine(disk.Claim)
	if id, mounted := regions.Mounts(seen.states[cluster], disk.Claim); mounted {
		return nil, fmt.Errorf("not deleting PVC %s in %s: replica %s started using it after the plan was created", claim, cluster, id)
	}
	remains, err := s.Disposal.Discard(ctx, cluster, disk)
	retained[disk] = remains.Retained
	switch {
	case err != nil:
		return retryChanged(fmt.Errorf("cannot delete retained PVC %s in %s: %w", claim, cluster, err), cluster)
	case remains.Awaited != "":
		return []string{remains.Awaited + " in " + cluster}, nil
	case remains.Stays != "":
		text := fmt.Sprintf("PVC %s in %s was deleted, but %s", claim, cluster, remains.Stays)
		s.emit(Event{Type: EventNote, Cluster: cluster, Message: text})
	}
	return nil, s.wrote("PersistentVolumeClaim/"+claim, "")
}

func (s discardStep) places() []string {
	var ids []regions.ReplicaID
	for _, disk := range s.step.Payload.Discards {
		ids = append(ids, disk.Replica)
	}
	return planner.ClustersWith(ids)
}

// onRecord applies change to each volume's entry in its cluster's state ConfigMap.
func (s discardStep) onRecord(ctx context.Context, change func(*regions.Record, regions.GivenUp)) error {
	for _, cluster := range s.places() {
		err := s.Records.Update(ctx, cluster, func(r *regions.Record) error {
			for _, disk := range s.step.Payload.Discards {
				if disk.Replica.Cluster == cluster {
					change(r, disk.GivenUp)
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
