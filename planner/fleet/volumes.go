package fleet

import (
	"context"
	"fmt"

	"quorate.dev/quorate/regions"
)

// volumesPort retains volumes with the same sequence of writes as on a real cluster.
type volumesPort struct{ *run }

// writeVolume changes the disk's PV, if it exists. The PV must still belong to the disk's PVC.
func (p volumesPort) writeVolume(ctx context.Context, cluster, op string, disk regions.GivenUp, change func(*volume) error) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, op, func() error {
		v := c.volumes[disk.Volume]
		switch {
		case c.volumesDenied:
			return errVolumesDenied(disk.Volume)
		case v == nil:
			return nil
		case v.claimUID != disk.UID && v.claimName != disk.KeptName():
			p.violation("%s of %s in %s, whose claimRef names %s and not %s", op, v.name, cluster, v.claimName, disk.Claim)
			return fmt.Errorf("PV %s is bound to PVC %s", v.name, v.claimName)
		}
		p.permitted(cluster, op+" "+v.name)
		before := *v
		if err := change(v); err != nil || op == "keep" || *v == before {
			return err
		}
		err := c.admit("patch", "persistentvolumes", v.name)
		if err != nil {
			*v, c.deniedRetention = before, true
		}
		return err
	})
}

func (p volumesPort) Retain(ctx context.Context, cluster string, disk regions.GivenUp) error {
	return p.writeVolume(ctx, cluster, "retain", disk, func(v *volume) error {
		if v.former == "" {
			v.former, v.givenUp = v.reclaim, disk
		}
		v.reclaim = regions.Retain
		return nil
	})
}

func (p volumesPort) GiveUp(ctx context.Context, cluster string, disk regions.GivenUp) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "give-up", func() error {
		found := c.claims[disk.Claim]
		if found == nil || found.uid != disk.UID {
			return nil
		}
		p.permitted(cluster, "delete claim "+disk.Claim)
		if _, terminating := c.going[disk.Claim]; !terminating {
			if err := c.admit("delete", "persistentvolumeclaims", disk.Claim); err != nil {
				return err
			}
		}
		p.checkGivenUp(disk.Replica, found.volume)
		p.logf("  [%s] deletes the claim of %s", p.id, disk.Replica)
		found.volume.retired, found.volume.size = true, found.capacity
		c.going[disk.Claim] = goingClaim{since: p.now(), byRun: true}
		c.endClaim(disk.Replica)
		c.touch()
		return nil
	})
}

func (p volumesPort) Keep(ctx context.Context, cluster string, disk regions.GivenUp) error {
	c, name := p.clusters[cluster], disk.KeptName()
	err := p.writeVolume(ctx, cluster, "point-volume", disk, func(v *volume) error {
		if former := c.claims[disk.Claim]; former != nil && former.uid == disk.UID {
			p.violation("the claimRef of PV %s was changed while PVC %s in %s still existed", v.name, disk.Claim, cluster)
			return fmt.Errorf("PVC %s still exists", disk.Claim)
		}
		if v.claimName != name {
			v.claimName, v.claimUID = name, ""
		}
		return nil
	})
	if err != nil {
		return err
	}
	return p.writeVolume(ctx, cluster, "keep", disk, func(v *volume) error {
		if c.keptClaims[name] == nil {
			if err := c.admit("create", "persistentvolumeclaims", name); err != nil {
				c.deniedRetention = true
				return err
			}
			v.claimUID = c.newUID()
			c.keptClaims[name] = &claim{uid: v.claimUID, volume: v, size: v.size}
			c.touch()
		}
		return nil
	})
}
