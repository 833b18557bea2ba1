package simulator

import (
	"context"
	"fmt"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// volumeAttacherPort gives volumes their replicas' PVC names with the same sequence of writes as on a real cluster.
type volumeAttacherPort struct{ *simulatedRun }

// volumeWrite is the next write that an operation on a volume needs. It is zero once the operation is complete.
type volumeWrite struct {
	op    string
	apply func()
}

// sendVolumeWrites sends the writes that next derives from the live state, until it returns none or an error.
func (r *simulatedRun) sendVolumeWrites(ctx context.Context, c *fakeCluster, next func() (volumeWrite, error)) error {
	for {
		_, err := r.Observe(ctx, c.name)
		var planned volumeWrite
		if err == nil {
			r.sim.readLocked(func() { planned, err = next() })
		}
		if err != nil || planned.apply == nil {
			return err
		}
		err = r.sendRestoreWrite(ctx, c, planned.op, func() error {
			if now, _ := next(); now.op != planned.op {
				return fmt.Errorf("%w: the volume has changed", rollout.ErrConflict)
			}
			planned.apply()
			c.recordChange()
			return nil
		})
		if err != nil {
			return err
		}
	}
}

func (p volumeAttacherPort) Attach(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	c := p.sim.clusters[cluster]
	return p.sendVolumeWrites(ctx, c, func() (volumeWrite, error) {
		v, pvc := c.pvs[disk.Volume], c.pvcs[disk.PVC]
		_, terminating := c.terminatingPVCs[disk.PVC]
		if err := checkAttachable(c, disk); err != nil {
			return volumeWrite{}, err
		}
		switch {
		case pvc != nil && !terminating && !pvc.pending:
			return finishAttachment(v), nil
		case !v.attaching:
			return volumeWrite{"mark-attaching", func() { markAttaching(c, v, disk) }}, nil
		case pvc != nil:
			return volumeWrite{}, fmt.Errorf("%w: PVC %s is terminating or not bound yet", rollout.ErrConflict, disk.PVC)
		}
		return p.moveToReplicaPVC(c, v, disk)
	})
}

func checkAttachable(c *fakeCluster, disk regions.RetainedVolumeRef) error {
	v, pvc := c.pvs[disk.Volume], c.pvcs[disk.PVC]
	_, terminating := c.terminatingPVCs[disk.PVC]
	switch {
	case c.pvAccessDenied:
		return errPVAccessDenied(disk.Volume)
	case v == nil:
		return fmt.Errorf("cannot bind PVC %s, because PV %s does not exist", disk.PVC, disk.Volume)
	case pvc != nil && pvc.volume == v:
		return nil
	case pvc != nil && !terminating:
		return fmt.Errorf("cannot bind PVC %s to PV %s, because a PVC with that name exists for another PV", disk.PVC, v.name)
	case v.retention.PVC != disk.PVC && (holderOf(c, v) == nil || holderOf(c, v).staged.PVC != disk.PVC):
		return fmt.Errorf("PV %s was neither staged nor retained for PVC %s", v.name, disk.PVC)
	}
	return nil
}

// holderOf returns the retained or staging PVC that a PV is bound to, or nil.
func holderOf(c *fakeCluster, v *fakePV) *fakePVC {
	if holder := c.retainedPVCs[v.claimName]; holder != nil && holder.volume == v {
		return holder
	}
	return nil
}

func markAttaching(c *fakeCluster, v *fakePV, disk regions.RetainedVolumeRef) {
	if v.originalPolicy == "" {
		v.originalPolicy, v.retention = v.reclaimPolicy, disk
		if holder := holderOf(c, v); holder != nil {
			v.retention.UID, v.retention.Staged = holder.staged.UID, true
		}
	}
	v.reclaimPolicy, v.attaching = regions.ReclaimRetain, true
}

func finishAttachment(v *fakePV) volumeWrite {
	switch {
	case v.originalPolicy == "":
		return volumeWrite{}
	case v.reclaimPolicy != v.originalPolicy:
		return volumeWrite{"restore", func() { v.reclaimPolicy = v.originalPolicy }}
	}
	return volumeWrite{"unannotate", func() { v.originalPolicy, v.retention, v.attaching = "", regions.RetainedVolumeRef{}, false }}
}

func (p volumeAttacherPort) moveToReplicaPVC(c *fakeCluster, v *fakePV, disk regions.RetainedVolumeRef) (volumeWrite, error) {
	switch holder, name := holderOf(c, v), v.claimName; {
	case holder != nil && holder.terminating:
		return volumeWrite{}, fmt.Errorf("%w: PVC %s is still terminating", rollout.ErrConflict, name)
	case holder != nil:
		return volumeWrite{"delete-holder", func() {
			holder.terminating = true
			c.runAfter(c.sim.randomDelay(c.sim.opts.controllerLag), func() { finishHolderDeletion(c, name) })
		}}, nil
	case name != disk.PVC || v.claimUID != "":
		return volumeWrite{"reserve-name", func() {
			v.claimName, v.claimUID = disk.PVC, ""
			p.checkNoOtherSideNamed(v)
		}}, nil
	}
	return volumeWrite{"create-pvc", func() {
		p.sim.logf("  [%s] gives %s the PVC of %s", p.id, v.name, disk.Replica)
		pvc := bindReservedVolume(c, v, disk.Replica)
		pvc.pending, v.claimUID = true, ""
		c.runAfter(c.sim.randomDelay(c.sim.opts.controllerLag), func() {
			pvc.pending, v.claimUID = false, pvc.uid
			c.recordChange()
		})
	}}, nil
}

// bindReservedVolume creates the replica's PVC that a PV is reserved for.
func bindReservedVolume(c *fakeCluster, v *fakePV, id regions.ReplicaID) *fakePVC {
	class := c.volumeClaimTemplates(id.Pool)[0].Class
	pvc := &fakePVC{uid: c.newUID(), created: c.sim.now(), volume: v, replica: id, size: v.size, capacity: v.size, class: class}
	c.pvcs[v.claimName], v.claimUID, v.replicaRemoved = pvc, pvc.uid, false
	selectCurrentDatabase(c.sim)
	if status := c.sim.database.replicaStatuses[id]; status != nil {
		status.dataLost = false
	}
	return pvc
}

// reservedVolume returns the PV that a new PVC with this name would bind to, or nil.
func reservedVolume(c *fakeCluster, claim string) *fakePV {
	for _, v := range c.pvs {
		if v.claimName == claim && v.claimUID == "" {
			return v
		}
	}
	return nil
}

// finishHolderDeletion removes a terminating retained or staging PVC, unless a helper pod mounts it.
func finishHolderDeletion(c *fakeCluster, name string) {
	for staging, pod := range c.workspaces {
		if staging == name || pod.Source == name {
			return
		}
	}
	if holder := c.retainedPVCs[name]; holder != nil && holder.terminating {
		c.removePVC(name)
		c.recordChange()
	}
}

// nextRetentionWrite is BindRetainedPVC during a recovery, which also reverts an interrupted attachment.
func nextRetentionWrite(c *fakeCluster, disk regions.RetainedVolumeRef) (volumeWrite, error) {
	v, pvc := c.pvs[disk.Volume], c.pvcs[disk.PVC]
	switch {
	case pvc != nil && pvc.uid == disk.UID:
		return volumeWrite{}, fmt.Errorf("%w: PVC %s has not been deleted yet", rollout.ErrConflict, disk.PVC)
	case v == nil || v.retention.PVC != disk.PVC || !v.attaching && v.retention.UID != disk.UID || pvc != nil && pvc.volume == v:
		return volumeWrite{}, nil
	}
	return returnToHolder(c, v)
}

func returnToHolder(c *fakeCluster, v *fakePV) (volumeWrite, error) {
	switch holder, name := holderOf(c, v), v.retention.RetainedPVCName(); {
	case holder != nil && holder.terminating:
		return volumeWrite{}, fmt.Errorf("%w: PVC %s is still terminating", rollout.ErrConflict, name)
	case holder != nil && v.attaching:
		return volumeWrite{"unmark-attaching", func() { v.attaching = false }}, nil
	case holder != nil:
		return volumeWrite{}, nil
	case v.claimName != name || v.attaching:
		return volumeWrite{"point-volume", func() { v.claimName, v.claimUID, v.attaching = name, "", false }}, nil
	default:
		return volumeWrite{"keep", func() {
			v.claimUID = c.newUID()
			c.retainedPVCs[name] = &fakePVC{uid: v.claimUID, volume: v, size: v.size}
		}}, nil
	}
}

// recoveryRetainerPort retains volumes during a recovery. The references that it gets may be stale, because each attachment creates a
// new PVC. It ignores them as a real cluster does, whereas volumeRetainerPort reports them as violations.
type recoveryRetainerPort struct{ *simulatedRun }

func (p recoveryRetainerPort) Retain(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	c := p.sim.clusters[cluster]
	return p.sendVolumeWrites(ctx, c, func() (volumeWrite, error) {
		v := c.pvs[disk.Volume]
		switch {
		case c.pvAccessDenied:
			return volumeWrite{}, errPVAccessDenied(disk.Volume)
		case v == nil || v.claimName != disk.PVC || v.claimUID != disk.UID || v.isRetainedFor(disk):
			return volumeWrite{}, nil
		}
		return volumeWrite{"retain", func() {
			if !v.attaching && v.retention.UID != disk.UID {
				v.originalPolicy = v.reclaimPolicy
			}
			v.retention, v.reclaimPolicy, v.attaching = disk, regions.ReclaimRetain, false
		}}, nil
	})
}

func (v *fakePV) isRetainedFor(disk regions.RetainedVolumeRef) bool {
	return v.retention.UID == disk.UID && v.reclaimPolicy == regions.ReclaimRetain
}

func (p recoveryRetainerPort) DeletePVC(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	c := p.sim.clusters[cluster]
	return p.sendVolumeWrites(ctx, c, func() (volumeWrite, error) {
		pvc := c.pvcs[disk.PVC]
		switch _, terminating := c.terminatingPVCs[disk.PVC]; {
		case pvc == nil || pvc.uid != disk.UID || terminating:
			return volumeWrite{}, nil
		case pvc.pending || pvc.volume.name != disk.Volume || !pvc.volume.deleted && !pvc.volume.isRetainedFor(disk):
			return volumeWrite{}, fmt.Errorf("%w: the PV of PVC %s is not bound or not retained", rollout.ErrConflict, disk.PVC)
		}
		return volumeWrite{"give-up", func() {
			p.sim.logf("  [%s] deletes the claim of %s", p.id, disk.Replica)
			pvc.volume.replicaRemoved, pvc.volume.size = true, pvc.capacity
			c.terminatingPVCs[disk.PVC] = terminatingPVC{since: p.sim.now(), byRun: true}
			c.runAfter(c.sim.randomDelay(c.sim.opts.controllerLag), func() {
				c.finishPVCDeletion(disk.Replica)
				selectCurrentDatabase(c.sim)
				c.recordChange()
			})
		}}, nil
	})
}

func (p recoveryRetainerPort) BindRetainedPVC(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	c := p.sim.clusters[cluster]
	return p.sendVolumeWrites(ctx, c, func() (volumeWrite, error) { return nextRetentionWrite(c, disk) })
}
