package simulator

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// fakeProvisioner is the part of a cluster that provisions and reclaims volumes.
type fakeProvisioner struct{ *fakeCluster }

type fakePVC struct {
	uid     string
	created time.Time
	volume  *fakePV
	replica regions.ReplicaID
	// size is the storage request, and capacity the size of the file system. Both are empty if the StatefulSet has no
	// volumeClaimTemplates.
	size, capacity, class string
	resize                regions.Resize
	// staged is the annotation of a staging PVC. pending is set until a PVC that a run created is bound.
	staged         regions.RetainedVolumeRef
	pending        bool
	terminating    bool // only for a retained or staging PVC
	resizeRequests int
}

// fakePV is a PersistentVolume and the data on it.
type fakePV struct {
	name          string
	reclaimPolicy string
	// claimName and claimUID are the claimRef. The UID is empty until a PVC with that name binds.
	claimName, claimUID string
	size                string                    // the capacity when it was retained
	originalPolicy      string                    // the reclaim policy before a run retained it
	retention           regions.RetainedVolumeRef // the annotation written by that run
	deleted             bool                      // a PVC that still refers to it is Lost
	lostNode            string                    // the deleted node that it has affinity to
	onlyNode            string                    // the existing node that it has affinity to
	isMobilityUnknown   bool                      // its spec does not show which nodes can attach it
	damaged             bool                      // the database cannot start on it
	full                bool                      // the database cannot start on it until it is expanded
	namespaceDeleted    bool                      // the state ConfigMap was deleted with the namespace
	stoppedForRemoval   bool                      // a run has stopped its replica, in order to remove the member
	replicaRemoved      bool                      // a run has removed or replaced its replica
	member              *databaseMember           // the member whose data it holds; nil if it is empty

	attaching    bool      // the annotation's flag while a run gives it its replica's PVC name
	database     *fakeEtcd // the etcd cluster that its data belongs to; nil if it is empty, or for other databases
	data         keyspace
	restoredFrom *keyspace // the snapshot, if its data directory was restored
	copied       *volumeCopy

	copyOf   string    // the ID of the database that a read replica has copied onto it
	copiedAt time.Time // when that copy is complete
}

// reclaimPolicyDelete is the policy of the simulated StorageClass.
const reclaimPolicyDelete = "Delete"

func (v *fakePV) isIntact() bool { return v != nil && !v.deleted && v.lostNode == "" && !v.damaged }

func (c fakeProvisioner) newUID() string {
	c.pvcsCreated++
	return fmt.Sprintf("%s-%08x", c.uid, c.pvcsCreated)
}

// volumeClaimTemplates returns a pool's templates, or a default one if it has none. The first is for the database's data.
func (c fakeProvisioner) volumeClaimTemplates(pool string) []regions.VolumeTemplate {
	if found := c.pvcTemplates[pool]; len(found) > 0 {
		return found
	}
	return []regions.VolumeTemplate{{Name: "data"}}
}

func (c fakeProvisioner) dataPVCName(id regions.ReplicaID) string {
	return c.volumeClaimTemplates(id.Pool)[0].Name + "-" + id.Pod()
}

func (c fakeProvisioner) replicaPVCs(id regions.ReplicaID) []*fakePVC {
	var out []*fakePVC
	for _, t := range c.volumeClaimTemplates(id.Pool) {
		if found := c.pvcs[t.Name+"-"+id.Pod()]; found != nil {
			out = append(out, found)
		}
	}
	return out
}

// ensurePVCs creates a replica's missing PVCs with empty volumes, and returns its data PVC.
func (c fakeProvisioner) ensurePVCs(id regions.ReplicaID) *fakePVC {
	for _, t := range c.volumeClaimTemplates(id.Pool) {
		if name := t.Name + "-" + id.Pod(); c.pvcs[name] == nil {
			if v := reservedVolume(c.fakeCluster, name); v != nil {
				bindReservedVolume(c.fakeCluster, v, id)
				continue
			}
			uid := c.newUID()
			v := &fakePV{name: "volume-" + uid, reclaimPolicy: reclaimPolicyDelete, claimName: name, claimUID: uid}
			c.pvs[v.name] = v
			c.pvcs[name] = &fakePVC{uid: uid, created: c.sim.now(), volume: v, replica: id, size: t.Size, capacity: t.Size, class: t.Class}
		}
	}
	return c.pvcs[c.dataPVCName(id)]
}

// dataVolumeOf returns the PV that a pod of the replica would start with, or nil if it would get a new one.
func (f memberOperations) dataVolumeOf(id regions.ReplicaID) *fakePV {
	c := f.sim.clusters[id.Cluster]
	if found := c.pvcs[c.dataPVCName(id)]; found != nil {
		return found.volume
	}
	return nil
}

// reclaimPV deletes the PV of a deleted PVC, unless its reclaim policy is Retain.
func (c fakeProvisioner) reclaimPV(deleted *fakePVC) {
	if deleted != nil && deleted.volume.reclaimPolicy != regions.ReclaimRetain {
		if c.sim.recovery.protectsVolumes && !deleted.volume.deleted {
			c.sim.reportViolation("PV %s in %s was deleted during a restore or recovery", deleted.volume.name, c.name)
		}
		deleted.volume.deleted = true
		delete(c.pvs, deleted.volume.name)
	}
}

// removePVC removes a PVC immediately, retained or not.
func (c fakeProvisioner) removePVC(name string) {
	c.reclaimPV(c.pvcs[name])
	c.reclaimPV(c.retainedPVCs[name])
	delete(c.pvcs, name)
	delete(c.retainedPVCs, name)
	delete(c.terminatingPVCs, name)
}

// removeAllPVCs simulates the deletion of the namespace.
func (c fakeProvisioner) removeAllPVCs() {
	for _, name := range slices.Concat(slices.Collect(maps.Keys(c.pvcs)), slices.Collect(maps.Keys(c.retainedPVCs))) {
		c.removePVC(name)
	}
	for _, v := range c.pvs {
		v.namespaceDeleted = true
	}
}

func (c fakeProvisioner) retainedPVCStates() []regions.RetainedVolume {
	var out []regions.RetainedVolume
	for _, name := range slices.Sorted(maps.Keys(c.retainedPVCs)) {
		pvc := c.retainedPVCs[name]
		annotation := cmp.Or(pvc.staged, pvc.volume.retention)
		out = append(out, regions.RetainedVolume{
			PVC: name, UID: pvc.uid, Replica: annotation.Replica, Since: annotation.Since, Terminating: pvc.terminating,
			Size: cmp.Or(pvc.volume.size, c.sim.topology.Spec.Storage.Size), Volume: pvc.volume.name, Reclaim: pvc.volume.originalPolicy,
		})
		if pvc.pending {
			out[len(out)-1].Volume = "" // it is provisioned once its helper pod is scheduled
		}
	}
	return out
}

// isVolumeUnavailable reports whether no node can mount the pod's PVC.
func (p *fakePod) isVolumeUnavailable() bool {
	disk := p.sim.dataVolumeOf(p.id)
	return disk != nil && (disk.deleted || disk.lostNode != "")
}
