package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// recallStep cancels a removal or a replacement that an earlier run started.
type recallStep struct{ stepBase }

func (r recallStep) perform(ctx context.Context) error {
	if err := r.intend(r.step.Summary, view{}); err != nil {
		return err
	}
	if r.Profile.Members.List != nil {
		if err := r.roster().until(ctx, r.timeout(), r.takeBack); err != nil {
			return err
		}
	}
	return r.untilFresh(ctx, r.timeout(), func(ctx context.Context, seen view) error {
		for _, id := range r.step.Payload.Targets {
			if err := r.settle(ctx, seen.states[id.Cluster], id); err != nil {
				return err
			}
		}
		return nil
	})
}

// settle clears the membership change of a replica that stays, and restores the reclaim policy of its PVs.
func (r recallStep) settle(ctx context.Context, state regions.ClusterState, id regions.ReplicaID) error {
	move := state.Record.MoveOf(id)
	if move == nil {
		return r.endMove(ctx, id, nothingElse)
	}
	var restored []string
	var unbound []regions.GivenUp
	for _, disk := range ofReplica(state, id, move.Disks) {
		claim := disk.In(state)
		bound := claim != nil && !claim.Terminating
		if bound && disk.Volume != "" && r.Retention != nil {
			switch done, err := r.Retention.Restore(ctx, id.Cluster, disk); {
			case errors.Is(err, ErrDenied):
				r.emit(r.stepEvent(EventNote, r.step, fmt.Sprintf("cannot restore the original reclaim policy of PV %s (replica %s): "+
					"%s. The policy may still be Retain. Check the PV with `quorate volumes`", regions.InLine(disk.Volume), id,
					regions.OneLine(err.Error()))))
			case err != nil:
				return fmt.Errorf("cannot restore the reclaim policy of PV %s in %s: %w", regions.InLine(disk.Volume), id.Cluster, err)
			case done:
				restored = append(restored, disk.Volume)
			default:
				bound = false
			}
		}
		if !bound {
			unbound = append(unbound, disk)
		}
	}
	if err := r.finishRetaining(ctx, state, *move, unbound); err != nil {
		return err
	}
	return r.endMove(ctx, id, func(record *regions.Record) {
		for _, volume := range restored {
			record.ForgetVolume(volume)
		}
	})
}

// finishRetaining retains the PVs whose original PVCs are terminating or gone. If the replica's member still depends on one of them, the
// replacement can no longer be cancelled: it stays recorded, and the error says how to finish it.
func (r recallStep) finishRetaining(ctx context.Context, state regions.ClusterState, move regions.Move, disks []regions.GivenUp) error {
	if len(disks) == 0 {
		return nil
	}
	id, aside := move.Replica, keeping{stepBase: r.stepBase, disks: disks}
	aside.step.Cluster = id.Cluster
	if err := aside.retain(ctx); err != nil {
		return err
	}
	aside.disks = slices.DeleteFunc(slices.Clone(disks), func(disk regions.GivenUp) bool { return disk.In(state) != nil })
	if err := aside.keep(ctx); err != nil {
		return err
	}
	if move.Kind == regions.MoveLeaves && len(aside.disks) == len(disks) { // they are from a replacement that preceded the scale-down
		return nil
	}
	if err := r.noteMove(ctx, id, regions.MoveReplaced, func(*regions.Move) {}); err != nil {
		return err
	}
	return needsReplace{fmt.Errorf("cannot cancel the replacement of %s, because PVC %s is already deleted. The PV is retained", id,
		regions.InLine(disks[0].Claim)), id}
}
