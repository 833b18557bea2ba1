package fleet

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// admits simulates the start of a member (server/etcdserver/bootstrap.go). A member with data ignores the member list, but its container
// still needs the ConfigMap.
func (d *etcd) admits(p *pod) (waiting string) {
	list, fixed := p.list, !strings.Contains(fmt.Sprint(p.templateNamed(p.revision)), regions.MemberListName(d.topology.Metadata.Name))
	if fixed {
		list = d.fixedList(p)
	}
	urls := map[string]string{}
	for entry := range strings.SplitSeq(list.List, ",") {
		name, url, _ := strings.Cut(entry, "=")
		urls[name] = url
	}
	switch {
	case list.Missing():
		return configError
	case d.saysTwice(p):
		return crashLoop
	case p.disk.data != nil:
		return d.generic.admits(p)
	case urls[regions.MemberName(p.id)] != peerURL(d.peerScheme(p.id), d.network.hostOf(p.id)):
		return crashLoop // "couldn't find local name in the initial cluster configuration"
	case list.Founds():
		return d.founds(p, list.Founders())
	}
	return d.joins(p, slices.Sorted(maps.Values(urls)))
}

// fixedList returns the member list in the arguments of a statically configured cluster.
func (d *etcd) fixedList(p *pod) regions.MemberList {
	var entries []string
	for _, r := range d.topology.Replicas() {
		entries = append(entries, regions.MemberName(r.ID)+"="+peerURL(d.peerScheme(p.id), d.network.hostOf(r.ID)))
	}
	list := regions.FoundingList(entries)
	list.ResourceVersion = "fixed"
	return list
}

// founds starts an empty volume with initial-cluster-state=new. The member ID derives from the peer URL, and is rejected only if a
// reachable member knows that it has started before (isMemberBootstrapped).
func (d *etcd) founds(p *pod, founders []regions.ReplicaID) (waiting string) {
	if !d.initialised && !slices.Equal(founders, d.founders) || d.erased() {
		d.found(founders, d.peerScheme(p.id))
	}
	own := d.roll.numbered(founderID(p.id))
	same := own != nil && slices.Equal(founders, d.founders)
	switch {
	case own != nil && own.gone && d.answered():
		return crashLoop // "the member has been permanently removed from the cluster"
	case same && !own.gone && !own.reported:
		own.take(p.disk)
		return ""
	case same && d.answered():
		return crashLoop // "member has already been bootstrapped"
	case same && !own.gone:
		d.violation("%s votes under its previous member ID with an empty volume", p.id)
	}
	d.estrange(p, founders)
	return ""
}

// estrange starts a member with its own Raft history. A majority of such members forms a second database.
func (d *etcd) estrange(p *pod, founders []regions.ReplicaID) {
	(&entry{id: founderID(p.id), replica: p.id, stranger: true}).take(p.disk)
	strangers := slices.DeleteFunc(slices.Clone(founders), func(id regions.ReplicaID) bool {
		disk := d.diskOf(id)
		return disk == nil || disk.data == nil || !disk.data.stranger
	})
	if len(strangers) > len(founders)/2 {
		d.violation("%v bootstrapped a second database", strangers)
	}
}

// found resets the membership. Volumes that started with an earlier member list belong to a database that never served.
func (d *etcd) found(founders []regions.ReplicaID, scheme string) {
	for _, e := range d.roll {
		e.stranger = true
	}
	d.roll, d.founders, d.destroyed, d.sought = nil, founders, false, map[regions.ReplicaID]string{}
	for _, id := range founders {
		d.roll = append(d.roll, &entry{
			id: founderID(id), replica: id, founder: true, host: d.network.hostOf(id), name: regions.MemberName(id),
		})
		d.sought[id] = scheme
	}
}

func (d *etcd) answered() bool { return len(d.reached()) > 0 }

// joins starts an empty volume with initial-cluster-state=existing. The list must have the peer URLs of all members. The volume takes the
// identity of the member with its URL, even if that member has started before (ValidateClusterAndAssignIDs).
func (d *etcd) joins(p *pod, urls []string) (waiting string) {
	var known []string
	for _, e := range d.roll.present() {
		known = append(known, peerURL(d.sought[e.replica], e.host))
	}
	slices.Sort(known)
	own := d.roll.of(p.id)
	switch {
	case !d.answered() || !slices.Equal(urls, known) || own == nil:
		return crashLoop
	case own.reported && own.learner:
		return crashLoop // "tocommit is out of range": the leader remembers the learner's progress
	case own.reported:
		d.violation("%s votes under its previous member ID with an empty volume", p.id)
	}
	own.take(p.disk)
	return ""
}

// begins lets a learner follow the leader. A learner is not ready until it is promoted (/readyz, non_learner).
func (d *etcd) begins(p *pod) (ready bool) {
	own := p.disk.data
	d.publish(p)
	switch {
	case own.stranger, own.gone:
		return false
	case own.votes() && len(d.corrupt) > 0:
		d.joined(p.id) // it votes, but fails /readyz until the alarm is disarmed
	case own.votes():
		return true
	case d.leader == (regions.ReplicaID{}):
		p.becomeReady()
	case !own.reported:
		d.logf("%s follows as a learner", p.id)
		own.reported, own.inSync = true, d.now().Add(d.some(d.opts.rebuild))
	}
	return false
}

// report marks the live members as started, which requires a quorum.
func (d *etcd) report() {
	if !d.majority() {
		return
	}
	for _, e := range d.roll {
		e.reported = e.reported || d.lives(e)
	}
}
