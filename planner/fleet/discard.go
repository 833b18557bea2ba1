package fleet

import (
	"context"
	"time"

	"quorate.dev/quorate/regions"
)

// reclaimTime is how long the provisioner takes to delete a PV whose PVC is gone.
const reclaimTime = 5 * time.Second

// disposalPort deletes retained volumes with the same sequence of writes as on a real cluster.
type disposalPort struct{ *run }

func (p disposalPort) Discard(ctx context.Context, cluster string, disk regions.GivenUp) (remains regions.Remains, err error) {
	c := p.clusters[cluster]
	var retained, claimed bool
	p.do(func() {
		v := volumeOf(c, disk)
		retained, claimed = v != nil && v.former != "" && (v.reclaim != v.former || v.claimUID != disk.UID), claimOf(c, disk) != nil
		retained = retained && (!c.volumesDenied || !disk.OfItsReplica(p.topology.PoolNames()))
	})
	if retained {
		if err := p.write(ctx, c, "reclaim", func() error { return p.reclaim(c, disk) }); err != nil {
			return remains, err
		}
	}
	if claimed {
		if err := p.write(ctx, c, "discard", func() error { return p.deleteClaim(c, disk) }); err != nil {
			return remains, err
		}
	}
	p.do(func() {
		switch v := volumeOf(c, disk); {
		case claimOf(c, disk) != nil:
			remains.Awaited = "PVC " + disk.Claim + " to be deleted"
		case v != nil && v.reclaim == regions.Retain:
			remains.Stays, remains.Retained = "PV "+v.name+" is retained", true
		case c.volumesDenied:
			remains.Stays = "there is no permission to read its PV"
		case v != nil:
			remains.Awaited = "PV " + v.name + " to be deleted"
		}
	})
	return remains, nil
}

// claimOf returns the PVC with the disk's name and UID, retained or not, or nil.
func claimOf(c *cluster, disk regions.GivenUp) *claim {
	for _, found := range []*claim{c.claims[disk.Claim], c.keptClaims[disk.Claim]} {
		if found != nil && found.uid == disk.UID {
			return found
		}
	}
	return nil
}

// volumeOf returns the disk's PV if it is bound to the disk's PVC, or was retained for it and has no PVC.
func volumeOf(c *cluster, disk regions.GivenUp) *volume {
	v := c.volumes[disk.Volume]
	if v == nil || v.claimUID == disk.UID {
		return v
	}
	if v.givenUp.UID == disk.UID && claimOf(c, regions.GivenUp{Claim: v.claimName, UID: v.claimUID}) == nil {
		return v
	}
	return nil
}

func (p disposalPort) reclaim(c *cluster, disk regions.GivenUp) error {
	if c.volumesDenied {
		return errVolumesDenied(disk.Volume)
	}
	if v := volumeOf(c, disk); v != nil {
		p.permitted(c.name, "reclaim "+v.name)
		if err := c.admit("patch", "persistentvolumes", v.name); err != nil {
			return err
		}
		v.reclaim, v.claimName, v.claimUID = v.former, disk.Claim, disk.UID
		if claimOf(c, disk) == nil {
			provisionerDeletes(c, v)
		}
	}
	return nil
}

func (p disposalPort) deleteClaim(c *cluster, disk regions.GivenUp) error {
	found := claimOf(c, disk)
	if found == nil {
		return nil
	}
	if err := c.admit("delete", "persistentvolumeclaims", disk.Claim); err != nil {
		return err
	}
	p.permitted(c.name, "discard "+disk.Claim)
	for _, q := range c.pods {
		if c.claimName(q.id) == disk.Claim {
			p.violation("the volume that %s uses was deleted as if it were a retained volume", q.id)
		}
	}
	c.finalizers.deleteObject("PersistentVolumeClaim", disk.Claim, func() {
		delete(c.claims, disk.Claim)
		delete(c.keptClaims, disk.Claim)
		delete(c.going, disk.Claim)
		provisionerDeletes(c, found.volume)
	})
	c.touch()
	return nil
}

// provisionerDeletes deletes a released PV after a delay, unless its reclaim policy is Retain.
func provisionerDeletes(c *cluster, v *volume) {
	c.after(reclaimTime, func() { c.unbind(&claim{volume: v}) })
}
