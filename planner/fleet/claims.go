package fleet

import (
	"maps"
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// goingClaim is a PVC that was deleted while its pod runs. It is removed once the pod has terminated.
type goingClaim struct {
	since time.Time
	byRun bool
}

func (c *cluster) deleteClaim(id regions.ReplicaID, reclaim string) {
	name := c.claimName(id)
	if c.claims[name] == nil {
		return
	}
	c.logf("%s: claim deleted by hand (%s)", id, reclaim)
	c.going[name], c.claims[name].volume.reclaim = goingClaim{since: c.now()}, reclaim
	c.endClaim(id)
	c.touch()
}

// endClaim removes terminating PVCs that no pod uses. A pod that is unschedulable because of its volume does not count as a user, and
// gets a new PVC (kubernetes, pvcprotection; createMissingPersistentVolumeClaims).
func (c *cluster) endClaim(id regions.ReplicaID) {
	p := c.pods[id.Pod()]
	if len(c.going) == 0 || p != nil && (p.node != nowhere || !p.lacksDisk()) {
		return
	}
	ended := false
	for _, of := range c.claimsOf(id) {
		if _, going := c.going[of.volume.claimName]; going {
			c.eraseClaim(of.volume.claimName)
			ended = true
		}
	}
	if !ended {
		return
	}
	c.logf("%s: its claim is gone", id)
	if m := c.database.members[id]; m != nil {
		m.emptied = true
	}
	if p != nil {
		c.after(c.some(c.opts.controllerLag), func() {
			if !p.terminating && p.node == nowhere && p.id.Ordinal < p.seen.replicas {
				c.provide(id)
				p.settle()
			}
		})
	}
}

func (c *cluster) claimStates() []regions.ClaimState {
	var out []regions.ClaimState
	for _, name := range slices.Sorted(maps.Keys(c.claims)) {
		of, disk := c.claims[name], c.claims[name].volume
		state := regions.ClaimState{
			Name: name, UID: of.uid, Phase: "Bound", Volume: disk.name, NodeGone: disk.nodeGone,
			Size: of.size, Capacity: of.capacity, Class: of.class, Resize: of.resize,
		}
		if disk.gone {
			state.Phase = "Lost"
		}
		if _, found := c.going[name]; found {
			state.Terminating, state.Reclaim = true, disk.reclaim
		}
		out = append(out, state)
	}
	return out
}

// checkDisk checks that a run discards a replica's volume only if the user named that replica, and only while all other replicas have
// their data.
func (i *invariants) checkDisk(p *pod) {
	claim, going := p.going[p.claimName(p.id)]
	if !going || claim.byRun || claim.since.After(p.lastWritten.Add(-2*time.Second)) {
		return
	}
	if !p.given {
		i.violation("%s was taken down, and its volume was deleted with the pod", p.id)
	}
	for id, m := range i.database.members {
		if m.emptied && id != p.id {
			i.violation("%s lost its volume before the data of %s was fully re-replicated", p.id, id)
		}
	}
}

// gives reports whether the current step in a cluster deletes a pod because the user asked to discard or replace its volume.
func (r *run) gives(cluster string) bool {
	intent, _ := r.lastIntent(cluster)
	step := r.steps[intent.Step]
	return step.ChangesReplicas() && (step.Payload.LoseDisk || step.Payload.Replaces)
}

// terminateNamespace simulates a manual deletion of the deployment's namespace, which finishes once its pods have terminated.
func (c *cluster) terminateNamespace() {
	c.logf("%s: namespace deleted by hand", c.name)
	c.leaving = true
	for _, p := range c.sortedPods() {
		c.deleteClaim(p.id, reclaimDelete)
		p.remove(p, "hand")
	}
	for _, s := range c.sortedSets() {
		s.spec.replicas, s.seen.replicas = 0, 0 // stop the controller from creating pods
		delete(c.sets, s.setName)
	}
	c.endNamespace()
}

func (c *cluster) endNamespace() {
	if !c.leaving || len(c.pods) > 0 {
		return
	}
	c.logf("%s: namespace is gone", c.name)
	c.leaving, c.namespace = false, false
	clear(c.sets)
	c.eraseClaims()
	clear(c.objects)
	c.record, c.lease, c.term, c.certificates = regions.Record{}, lease{}, regions.Term{}, nil
	c.list = regions.MemberList{}
	c.ballots++
	c.touch()
}
