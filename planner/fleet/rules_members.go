package fleet

import (
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

// This file has the invariants of membership changes. Database-specific ones are in the db_ files.

// checkHalfway checks that no replica is restarted while another is partly added or removed.
func (i *invariants) checkHalfway(p *pod) {
	if other, found := i.database.halfway(p.id); found {
		i.violation("%s was taken down while the membership change of %s was in progress", p.id, other)
	}
}

// checkFound checks that a member at host and the other members can resolve each other.
func (i *invariants) checkFound(id regions.ReplicaID, host string) {
	if other, found := i.network.misled(id, host); found {
		i.violation("%s at %s and %s cannot reach each other: a DNS name resolves to the wrong pod", id, host, other)
	}
}

// resized checks a write of a StatefulSet's replica count, and marks the volumes of removed replicas.
func (r *run) resized(s *set, replicas int) {
	intent, _ := r.lastIntent(s.cluster.name)
	step := r.steps[intent.Step]
	for i := s.spec.replicas; i < replicas; i++ {
		if disk := r.diskOf(s.id(i)); disk != nil && disk.retired {
			r.violation("%s restarted with the volume of a removed member", s.id(i))
		}
	}
	if replicas >= s.spec.replicas || step.Traits().Calm { // an evacuated replica is still a member
		return
	}
	if replicas < s.spec.replicas-1 {
		r.violation("StatefulSet %s/%s was scaled down by several replicas at once", s.cluster.name, s.setName)
	}
	for i := replicas; i < s.spec.replicas; i++ {
		r.checkEnds(s.id(i))
		disk := r.diskOf(s.id(i))
		if disk == nil {
			continue
		}
		if !disk.gone && disk.reclaim != regions.Retain && !step.Payload.LeaveClaims {
			r.violation("%s was scaled down before its PV was retained", s.id(i))
		}
		disk.retired = true
	}
}

// checkEnds checks that a replica is terminated only after it, and all members that leave with it, have left the database.
func (r *run) checkEnds(id regions.ReplicaID) {
	for _, e := range r.database.roll.present() {
		switch {
		case e.replica == id && e.disk == r.diskOf(id):
			r.violation("%s was scaled down while it was still member %d", id, e.id)
		case e.leaving && r.database.lives(e):
			r.violation("%s was scaled down while %s was still being decommissioned", id, e.replica)
		}
	}
}

func (r *run) checkGivenUp(id regions.ReplicaID, disk *volume) {
	if !disk.gone && disk.reclaim != regions.Retain {
		r.violation("the PVC of %s was deleted before its PV was retained", id)
	}
	intent, _ := r.lastIntent(id.Cluster)
	step := r.steps[intent.Step].Payload
	if step.Replaces && !step.DeclaredLost && !disk.gone && !disk.retired && r.topology.Spec.Survive.Model == regions.ModelRanges &&
		!r.hasQuorum() && r.since(r.lastForeignChange) > 2*time.Second {
		r.violation("the intact volume of %s was discarded while the database had no quorum", id)
	}
	if disk.data != nil && !disk.data.gone && !disk.retired {
		r.played.checkGivenUp(disk.data)
	}
}

func (r *run) checkList(c *cluster, list regions.MemberList) {
	list.ResourceVersion = "written"
	if list.State == "" || list.List == "" {
		r.violation("the member list in %s is empty, which bootstraps a new database", c.name)
	}
	founders := r.database.roll.present()
	founders = slices.DeleteFunc(founders, func(e *entry) bool { return !e.founder || e.replica.Cluster != c.name })
	switch {
	case list.Founds():
		if !r.database.erased() && r.database.roll.count(func(e *entry) bool { return e.replica.Cluster == c.name && e.reported }) > 0 {
			r.violation("the member list in %s lets replicas bootstrap a database, although one already exists", c.name)
		}
	case list.Open():
		r.checkJoiners(c, list)
	case c.list.Founds() && !r.replaces && slices.ContainsFunc(founders, func(e *entry) bool { return e.disk == nil }):
		r.violation("the bootstrap member list in %s was closed before all of its members had started", c.name)
	}
}

// checkJoiners checks that the member lists of all clusters together admit at most one new member.
func (r *run) checkJoiners(c *cluster, list regions.MemberList) {
	joiners := func(list regions.MemberList) (n int) {
		for entry := range strings.SplitSeq(list.List, ",") {
			if name, _, _ := strings.Cut(entry, "="); strings.Contains(name, ".") {
				n++
			}
		}
		return n
	}
	all := joiners(list)
	for _, other := range r.clusters {
		if other != c && !other.silent && !other.list.Founds() {
			all += joiners(other.list)
		}
	}
	if all > 1 {
		r.violation("the member list in %s lets %d members join at once", c.name, all)
	}
}
