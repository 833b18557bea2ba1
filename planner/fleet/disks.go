package fleet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"quorate.dev/quorate/regions"
)

// storage is the part of a cluster that provisions and reclaims volumes.
type storage struct{ *cluster }

type claim struct {
	uid     string
	volume  *volume
	replica regions.ReplicaID
	// size is the storage request, and capacity the size of the file system. Both are empty if the StatefulSet has no
	// volumeClaimTemplates.
	size, capacity, class string
	resize                regions.Resize
	requests              int
}

// volume is a PersistentVolume and the data on it.
type volume struct {
	name    string
	reclaim string
	// claimName and claimUID are the claimRef. The UID is empty until a PVC with that name binds.
	claimName, claimUID string
	size                string          // the capacity when it was retained
	former              string          // the reclaim policy before a run retained it
	givenUp             regions.GivenUp // the annotation written by that run
	gone                bool            // a PVC that still refers to it is Lost
	nodeGone            string          // the deleted node that it has affinity to
	damaged             bool            // the database cannot start on it
	full                bool            // the database cannot start on it until it is expanded
	abandoned           bool            // the state ConfigMap was deleted with the namespace
	retired             bool            // a run has removed or replaced its replica
	data                *entry          // the member whose data it holds; nil if it is empty
}

// reclaimDelete is the policy of the simulated StorageClass.
const reclaimDelete = "Delete"

func (v *volume) whole() bool { return v != nil && !v.gone && v.nodeGone == "" && !v.damaged }

func (c storage) newUID() string {
	c.claimed++
	return fmt.Sprintf("%s-%08x", c.uid, c.claimed)
}

// templatesOf returns a pool's templates, or a default one if it has none. The first is for the database's data.
func (c storage) templatesOf(pool string) []regions.VolumeTemplate {
	if found := c.templates[pool]; len(found) > 0 {
		return found
	}
	return []regions.VolumeTemplate{{Name: "data"}}
}

func (c storage) claimName(id regions.ReplicaID) string {
	return c.templatesOf(id.Pool)[0].Name + "-" + id.Pod()
}

func (c storage) claimsOf(id regions.ReplicaID) []*claim {
	var out []*claim
	for _, t := range c.templatesOf(id.Pool) {
		if found := c.claims[t.Name+"-"+id.Pod()]; found != nil {
			out = append(out, found)
		}
	}
	return out
}

// provide creates a replica's missing PVCs with empty volumes, and returns its data PVC.
func (c storage) provide(id regions.ReplicaID) *claim {
	for _, t := range c.templatesOf(id.Pool) {
		if name := t.Name + "-" + id.Pod(); c.claims[name] == nil {
			uid := c.newUID()
			v := &volume{name: "volume-" + uid, reclaim: reclaimDelete, claimName: name, claimUID: uid}
			c.claims[name], c.volumes[v.name] = &claim{uid: uid, volume: v, replica: id, size: t.Size, capacity: t.Size, class: t.Class}, v
		}
	}
	return c.claims[c.claimName(id)]
}

// diskOf returns the PV that a pod of the replica would start with, or nil if it would get a new one.
func (f crew) diskOf(id regions.ReplicaID) *volume {
	c := f.clusters[id.Cluster]
	if found := c.claims[c.claimName(id)]; found != nil {
		return found.volume
	}
	return nil
}

// unbind deletes the PV of a deleted PVC, unless its reclaim policy is Retain.
func (c storage) unbind(ended *claim) {
	if ended != nil && ended.volume.reclaim != regions.Retain {
		ended.volume.gone = true
		delete(c.volumes, ended.volume.name)
	}
}

// eraseClaim removes a PVC immediately, retained or not.
func (c storage) eraseClaim(name string) {
	c.unbind(c.claims[name])
	c.unbind(c.keptClaims[name])
	delete(c.claims, name)
	delete(c.keptClaims, name)
	delete(c.going, name)
}

// eraseClaims simulates the deletion of the namespace.
func (c storage) eraseClaims() {
	for _, name := range slices.Concat(slices.Collect(maps.Keys(c.claims)), slices.Collect(maps.Keys(c.keptClaims))) {
		c.eraseClaim(name)
	}
	for _, v := range c.volumes {
		v.abandoned = true
	}
}

func (c storage) keptDisks() []regions.KeptDisk {
	var out []regions.KeptDisk
	for _, name := range slices.Sorted(maps.Keys(c.keptClaims)) {
		kept := c.keptClaims[name]
		out = append(out, regions.KeptDisk{
			Claim: name, UID: kept.uid, Replica: kept.volume.givenUp.Replica, Since: kept.volume.givenUp.Since,
			Size: cmp.Or(kept.volume.size, c.topology.Spec.Storage.Size), Volume: kept.volume.name, Reclaim: kept.volume.former,
		})
	}
	return out
}

// lacksDisk reports whether no node can mount the pod's PVC.
func (p *pod) lacksDisk() bool {
	disk := p.diskOf(p.id)
	return disk != nil && (disk.gone || disk.nodeGone != "")
}
