package simulator

import (
	"context"
	"time"

	"quorate.dev/quorate/regions"
)

// pvReclaimDelay is how long the provisioner takes to delete a PV whose PVC is gone.
const pvReclaimDelay = 5 * time.Second

// volumeDeletionPort deletes retained volumes with the same sequence of writes as on a real cluster.
type volumeDeletionPort struct{ *simulatedRun }

func (p volumeDeletionPort) Discard(ctx context.Context, cluster string, disk regions.RetainedVolumeRef) (left regions.DeletionRemnants,
	err error,
) {
	c := p.sim.clusters[cluster]
	var retained, hasPVC bool
	p.sim.mutateLocked(func() {
		v := findPV(c, disk)
		retained, hasPVC = v != nil && v.originalPolicy != "" && (v.reclaimPolicy != v.originalPolicy || v.claimUID != disk.UID),
			findPVC(c, disk) != nil
		retained = retained && (!c.pvAccessDenied || !disk.MatchesReplica(p.sim.topology.PoolNames()))
	})
	if retained {
		if err := p.sendWrite(ctx, c, "reclaim", func() error { return p.restoreReclaimPolicy(c, disk) }); err != nil {
			return left, err
		}
	}
	if hasPVC {
		if err := p.sendWrite(ctx, c, "discard", func() error { return p.deleteRetainedPVC(c, disk) }); err != nil {
			return left, err
		}
	}
	p.sim.mutateLocked(func() {
		switch v := findPV(c, disk); {
		case findPVC(c, disk) != nil:
			left.Awaited = "PVC " + disk.PVC + " to be deleted"
		case v != nil && v.reclaimPolicy == regions.ReclaimRetain:
			left.Stays, left.Retained = "PV "+v.name+" is retained", true
		case c.pvAccessDenied:
			left.Stays = "there is no permission to read its PV"
		case v != nil:
			left.Awaited = "PV " + v.name + " to be deleted"
		}
	})
	return left, nil
}

// findPVC returns the PVC with the disk's name and UID, retained or not, or nil.
func findPVC(c *fakeCluster, disk regions.RetainedVolumeRef) *fakePVC {
	for _, found := range []*fakePVC{c.pvcs[disk.PVC], c.retainedPVCs[disk.PVC]} {
		if found != nil && found.uid == disk.UID {
			return found
		}
	}
	return nil
}

// findPV returns the disk's PV if it is bound to the disk's PVC, or was retained for it and has no PVC.
func findPV(c *fakeCluster, disk regions.RetainedVolumeRef) *fakePV {
	v := c.pvs[disk.Volume]
	if v == nil || v.claimUID == disk.UID {
		return v
	}
	if v.retention.UID == disk.UID && findPVC(c, regions.RetainedVolumeRef{PVC: v.claimName, UID: v.claimUID}) == nil {
		return v
	}
	return nil
}

func (p volumeDeletionPort) restoreReclaimPolicy(c *fakeCluster, disk regions.RetainedVolumeRef) error {
	if c.pvAccessDenied {
		return errPVAccessDenied(disk.Volume)
	}
	if v := findPV(c, disk); v != nil {
		p.checkLockAndIntent(c.name, "reclaim "+v.name)
		if err := c.admitRequest("patch", "persistentvolumes", v.name); err != nil {
			return err
		}
		v.reclaimPolicy, v.claimName, v.claimUID = v.originalPolicy, disk.PVC, disk.UID
		if findPVC(c, disk) == nil {
			schedulePVDeletion(c, v)
		}
	}
	return nil
}

func (p volumeDeletionPort) deleteRetainedPVC(c *fakeCluster, disk regions.RetainedVolumeRef) error {
	found := findPVC(c, disk)
	if found == nil {
		return nil
	}
	if err := c.admitRequest("delete", "persistentvolumeclaims", disk.PVC); err != nil {
		return err
	}
	p.checkLockAndIntent(c.name, "discard "+disk.PVC)
	for _, q := range c.pods {
		if c.dataPVCName(q.id) == disk.PVC {
			p.sim.reportViolation("the volume that %s uses was deleted as if it were a retained volume", q.id)
		}
	}
	c.finalizers.deleteObject("PersistentVolumeClaim", disk.PVC, func() {
		delete(c.pvcs, disk.PVC)
		delete(c.retainedPVCs, disk.PVC)
		delete(c.terminatingPVCs, disk.PVC)
		schedulePVDeletion(c, found.volume)
	})
	c.recordChange()
	return nil
}

// schedulePVDeletion deletes a released PV after a delay, unless its reclaim policy is Retain.
func schedulePVDeletion(c *fakeCluster, v *fakePV) {
	c.runAfter(pvReclaimDelay, func() { c.reclaimPV(&fakePVC{volume: v}) })
}
