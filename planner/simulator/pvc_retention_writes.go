package simulator

import (
	"context"
	"fmt"

	"quorate.dev/quorate/regions"
)

// volumeRetainerPort retains volumes with the same sequence of writes as on a real cluster.
type volumeRetainerPort struct{ *simulatedRun }

// updatePV changes the disk's PV, if it exists. The PV must still belong to the disk's PVC.
func (p volumeRetainerPort) updatePV(ctx context.Context, cluster, op string, disk regions.RetainedVolumeRef,
	change func(*fakePV) error,
) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, op, func() error {
		v := c.pvs[disk.Volume]
		switch {
		case c.pvAccessDenied:
			return errPVAccessDenied(disk.Volume)
		case v == nil:
			return nil
		case v.claimUID != disk.UID && v.claimName != disk.RetainedPVCName():
			p.sim.reportViolation("%s of %s in %s, whose claimRef names %s and not %s", op, v.name, cluster, v.claimName, disk.PVC)
			return fmt.Errorf("PV %s is bound to PVC %s", v.name, v.claimName)
		}
		p.checkLockAndIntent(cluster, op+" "+v.name)
		before := *v
		if err := change(v); err != nil || op == "keep" || *v == before {
			return err
		}
		err := c.admitRequest("patch", "persistentvolumes", v.name)
		if err != nil {
			*v, c.deniedRetention = before, true
		}
		return err
	})
}

func (p volumeRetainerPort) Retain(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	return p.updatePV(ctx, cluster, "retain", disk, func(v *fakePV) error {
		if v.originalPolicy == "" {
			v.originalPolicy, v.retention = v.reclaimPolicy, disk
		}
		v.reclaimPolicy = regions.ReclaimRetain
		return nil
	})
}

func (p volumeRetainerPort) DeletePVC(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "give-up", func() error {
		found := c.pvcs[disk.PVC]
		if found == nil || found.uid != disk.UID {
			return nil
		}
		p.checkLockAndIntent(cluster, "delete claim "+disk.PVC)
		if _, terminating := c.terminatingPVCs[disk.PVC]; !terminating {
			if err := c.admitRequest("delete", "persistentvolumeclaims", disk.PVC); err != nil {
				return err
			}
		}
		p.checkPVCDeletion(disk.Replica, found.volume)
		p.sim.logf("  [%s] deletes the claim of %s", p.id, disk.Replica)
		found.volume.replicaRemoved, found.volume.size = true, found.capacity
		c.terminatingPVCs[disk.PVC] = terminatingPVC{since: p.sim.now(), byRun: true}
		c.finishPVCDeletion(disk.Replica)
		c.recordChange()
		return nil
	})
}

func (p volumeRetainerPort) BindRetainedPVC(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) error {
	c, name := p.sim.clusters[cluster], disk.RetainedPVCName()
	err := p.updatePV(ctx, cluster, "point-volume", disk, func(v *fakePV) error {
		if previous := c.pvcs[disk.PVC]; previous != nil && previous.uid == disk.UID {
			p.sim.reportViolation("the claimRef of PV %s was changed while PVC %s in %s still existed", v.name, disk.PVC, cluster)
			return fmt.Errorf("PVC %s still exists", disk.PVC)
		}
		if v.claimName != name {
			v.claimName, v.claimUID = name, ""
		}
		return nil
	})
	if err != nil {
		return err
	}
	return p.updatePV(ctx, cluster, "keep", disk, func(v *fakePV) error {
		if c.retainedPVCs[name] == nil {
			if err := c.admitRequest("create", "persistentvolumeclaims", name); err != nil {
				c.deniedRetention = true
				return err
			}
			v.claimUID = c.newUID()
			c.retainedPVCs[name] = &fakePVC{uid: v.claimUID, volume: v, size: v.size}
			c.recordChange()
		}
		return nil
	})
}
