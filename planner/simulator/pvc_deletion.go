package simulator

import (
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// terminatingPVC is a PVC that was deleted while its pod runs. It is removed once the pod has terminated.
type terminatingPVC struct {
	since time.Time
	byRun bool
}

func (c *fakeCluster) deletePVCManually(id regions.ReplicaID, reclaim string) {
	name := c.dataPVCName(id)
	if c.pvcs[name] == nil {
		return
	}
	c.sim.logf("%s: claim deleted by hand (%s)", id, reclaim)
	c.terminatingPVCs[name], c.pvcs[name].volume.reclaimPolicy = terminatingPVC{since: c.sim.now()}, reclaim
	c.finishPVCDeletion(id)
	c.recordChange()
}

// finishPVCDeletion removes terminating PVCs that no pod uses. A pod that is unschedulable because of its volume does not count as a
// user, and gets a new PVC (kubernetes, pvcprotection; createMissingPersistentVolumeClaims).
func (c *fakeCluster) finishPVCDeletion(id regions.ReplicaID) {
	p := c.pods[id.Pod()]
	if len(c.terminatingPVCs) == 0 || p != nil && (p.node != noNode || !p.isVolumeUnavailable()) {
		return
	}
	deleted := false
	for _, pvc := range c.replicaPVCs(id) {
		if _, terminating := c.terminatingPVCs[pvc.volume.claimName]; terminating {
			c.removePVC(pvc.volume.claimName)
			deleted = true
		}
	}
	if !deleted {
		return
	}
	c.sim.logf("%s: its claim is gone", id)
	if m := c.sim.database.replicaStatuses[id]; m != nil {
		m.dataLost = true
	}
	if p != nil {
		c.runAfter(c.sim.randomDelay(c.sim.opts.controllerLag), func() {
			if !p.terminating && p.node == noNode && p.id.Ordinal < p.observedSpec.replicas {
				c.ensurePVCs(id)
				p.assignNode()
			}
		})
	}
}

func (c *fakeCluster) pvcStates() []regions.PVCState {
	out := slices.Grow([]regions.PVCState(nil), len(c.pvcs))
	for _, name := range slices.Sorted(maps.Keys(c.pvcs)) {
		pvc, pv := c.pvcs[name], c.pvcs[name].volume
		state := regions.PVCState{
			Name: name, UID: pvc.uid, Phase: "Bound", Volume: pv.name, NodeGone: pv.lostNode,
			OnlyNode: pv.onlyNode, Movable: pv.onlyNode+pv.lostNode == "",
			Size: pvc.size, Capacity: pvc.capacity, Class: pvc.class, Resize: pvc.resize, Created: pvc.created,
		}
		if pv.isMobilityUnknown {
			state.OnlyNode, state.Movable = "", false
		}
		if pvc.pending {
			state.Phase = "Pending"
		}
		if pv.deleted {
			state.Phase = "Lost"
		}
		if _, found := c.terminatingPVCs[name]; found {
			state.Terminating, state.Reclaim = true, pv.reclaimPolicy
		}
		out = append(out, state)
	}
	return out
}

// checkVolumeLossApproved checks that a run discards a replica's volume only if the user named that replica, and only while all other
// replicas have their data.
func (i *invariantChecker) checkVolumeLossApproved(p *fakePod) {
	pvc, terminating := p.terminatingPVCs[p.dataPVCName(p.id)]
	if !terminating || pvc.byRun || pvc.since.After(p.lastWritten.Add(-2*time.Second)) {
		return
	}
	if !p.discardApproved {
		i.reportViolation("%s was taken down, and its volume was deleted with the pod", p.id)
	}
	for id, m := range i.sim.database.replicaStatuses {
		if m.dataLost && id != p.id {
			i.reportViolation("%s lost its volume before the data of %s was fully re-replicated", p.id, id)
		}
	}
}

// stepDiscardsVolume reports whether the current step in a cluster deletes a pod because the user asked to discard or replace its volume.
func (r *simulatedRun) stepDiscardsVolume(cluster string) bool {
	intent, _ := r.lastIntent(cluster)
	step := r.steps[intent.Step]
	return step.ChangesReplicas() && (step.Payload.DiscardVolume || step.Payload.Replaces)
}

// terminateNamespace simulates a manual deletion of the deployment's namespace, which finishes once its pods have terminated.
func (c *fakeCluster) terminateNamespace() {
	c.sim.logf("%s: namespace deleted by hand", c.name)
	c.namespaceTerminating = true
	for _, p := range c.sortedPods() {
		c.deletePVCManually(p.id, reclaimPolicyDelete)
		p.terminatePod(p, "hand")
	}
	for _, s := range c.sortedStatefulSets() {
		s.spec.replicas, s.observedSpec.replicas = 0, 0 // stop the controller from creating pods
		delete(c.statefulSets, s.setName)
	}
	c.finishNamespaceDeletion()
}

func (c *fakeCluster) finishNamespaceDeletion() {
	if !c.namespaceTerminating || len(c.pods) > 0 {
		return
	}
	c.sim.logf("%s: namespace is gone", c.name)
	c.namespaceTerminating, c.namespaceExists = false, false
	clear(c.statefulSets)
	c.removeAllPVCs()
	c.removeAllLoadBalancers()
	clear(c.objects)
	c.stateConfigMap, c.lease, c.term, c.certificates = regions.StateConfigMap{}, fakeLease{}, regions.Term{}, nil
	c.memberList = regions.MemberList{}
	c.sim.lockChanges++
	c.recordChange()
}
