package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// BuildReplaceAll builds the plan that replaces every replica whose volumes differ from the topology in size or StorageClass. It replaces
// one at a time, and waits for full replication after each. Progress is derived from the volumes, so the command can be re-run after a
// crash.
func BuildReplaceAll(in Input) *Plan {
	p := write(newPicture(in), []operation{listClusters, refuseWrongClusters, refuseDroppedClusters, replaceAll})
	p.Summary.Added = 0 // only an apply adds replicas
	return p
}

func replaceAll(pic *picture, d *draft) {
	if !mayReplace(pic, d, "") {
		return
	}
	due := pic.orderedReplacements()
	for _, refuse := range []func(*picture, *draft, []replacement){refuseFormerTemplates, refuseUnchecked, refuseEach, refuseNoNewDisks} {
		if refuse(pic, d, due); len(d.plan.Refusals) > 0 {
			return
		}
	}
	if len(due) == 0 {
		d.note("all volumes already have the size and StorageClass specified in the topology")
		return
	}
	listsFirst(pic, d)
	for i, r := range due {
		r.among, r.follows = true, i > 0
		r.plan(d)
		if i < len(due)-1 {
			soak(d, r.stepID("replaced"), pic.soakDuration(i))
		}
	}
}

// orderedReplacements returns an interrupted replacement first, then replicas that are down, then the others in update order. If only the
// final health check is left, it returns the replacement that awaits it.
func (pic *picture) orderedReplacements() []replacement {
	var begun, down, up, ended []replacement
	for _, s := range pic.sites {
		misfits := s.misfits()
		for _, id := range (Restart{}).In(pic.Topology, s.state) {
			r := replacementOf(pic, id)
			differs := slices.ContainsFunc(misfits, func(v regions.Volume) bool { return v.Replica == id })
			switch {
			case r.earlier != nil && !r.earlier.Ended:
				begun = append(begun, r)
			case differs && pic.serves(id):
				r.earlier = nil
				up = append(up, r)
			case differs:
				r.earlier = nil
				down = append(down, r)
			case r.earlier != nil:
				ended = []replacement{r}
			}
		}
	}
	if due := slices.Concat(begun, down, up); len(due) > 0 {
		return due
	}
	return ended
}

// countAlreadyReplaced counts the replicas that an interrupted run has replaced.
func (pic *picture) countAlreadyReplaced() int {
	return len(slices.DeleteFunc(pic.wanted(), func(id regions.ReplicaID) bool {
		earlier := replacementOf(pic, id).earlier
		return earlier == nil || !earlier.Ended
	}))
}

// refuseFormerTemplates refuses while a new PVC would be the same as the old one.
func refuseFormerTemplates(pic *picture, d *draft, _ []replacement) {
	for _, p := range pic.pools() {
		if p.want > 0 && (p.otherVolumes() || FindSet(p.site.state, p.name) == nil) {
			hint := "recreate the StatefulSet first: quorate apply"
			if p.otherVolumes() { // a missing StatefulSet gets the topology's volumes anyway
				hint += " --new-volumes-only"
			}
			d.refuse(Refusal{
				Code: "former-volumes", Cluster: p.site.name, Hint: hint,
				Message: fmt.Sprintf("%s: StatefulSet %s is missing, or its volumeClaimTemplates do not match the topology",
					p.site.name, p.name),
			})
		}
	}
}

// refuseUnchecked refuses several replacements without a health check: all data could be lost while every replica stays ready.
func refuseUnchecked(pic *picture, d *draft, due []replacement) {
	if len(due) > 1 && pic.Profile.Hooks.Gate == nil {
		d.refuse(Refusal{
			Code: "no-gate", Message: "cannot replace all replicas in one run: quorate has no replication check for this database",
			Hint: "replace the replicas one at a time, and verify replication after each: quorate replace " + due[0].id().String(),
		})
	}
}

// refuseEach runs the checks of every replacement up front. Only the first replica may be down.
func refuseEach(pic *picture, d *draft, due []replacement) {
	for i, r := range due {
		checks := []func(*draft){r.refuseStatic, r.refuseMissing, r.refuseDenied}
		if i == 0 {
			checks = r.checks()
		}
		if !passesAll(d, checks) {
			return
		}
	}
	if len(due) == 0 {
		return
	}
	// A replica that is down is replaced without a health check, although another replica may still be re-replicating.
	early := due[0].earlier == nil && pic.countAlreadyReplaced() > 0
	others := slices.DeleteFunc(pic.wanted(), func(id regions.ReplicaID) bool {
		return !d.members.Down[id] || !early && (len(due) < 2 || id == due[0].id())
	})
	if len(others) > 0 {
		d.refuse(Refusal{
			Code: "replicas-down", Cluster: others[0].Cluster, Hint: "recover these replicas first; see `quorate status`",
			Message: "replacing all volumes requires a fully healthy database, but these replicas are down: " + joinIDs(others),
		})
	}
}

// refuseNoNewDisks refuses if the StorageClass of the new volumes does not exist, or they are too small for a replica's data.
func refuseNoNewDisks(pic *picture, d *draft, due []replacement) {
	for _, s := range pic.sites {
		refuseUnknownClass(pic, d, s)
	}
	for _, r := range due {
		if used, size := r.used(), r.newSize(); size > 0 && used > size {
			d.refuse(Refusal{
				Code: "no-room", Cluster: r.id().Cluster, Hint: "set a larger volume size in the topology",
				Message: fmt.Sprintf("cannot replace %s: it has %s of data, but its new volume would hold only %s", r.id(),
					gigabytes(used), gigabytes(size)),
			})
			return
		}
	}
}

// used returns the replica's data size according to the database, or 0 if it was not queried.
func (r replacement) used() (bytes int64) {
	host := r.picture.currentHostname(r.id())
	for _, disk := range r.Room.Disks {
		if disk.Host == host {
			bytes += disk.Used
		}
	}
	return bytes
}

func (r replacement) newSize() (bytes int64) {
	for _, v := range r.pool.wantedVolumes() {
		bytes += regions.Bytes(v.Size)
	}
	return bytes
}
