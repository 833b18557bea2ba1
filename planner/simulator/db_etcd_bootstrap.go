package simulator

import (
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// startProcess simulates the start of a member (server/etcdserver/bootstrap.go). A member with data ignores the member list, but its
// container still needs the ConfigMap.
func (d *fakeEtcd) startProcess(p *fakePod) (waiting string) {
	list, static := p.memberList, !strings.Contains(p.printedTemplate(),
		regions.MemberListName(d.sim.topology.Metadata.Name))
	if static {
		list = d.staticMemberList(p)
	}
	urls := map[string]string{}
	for entry := range strings.SplitSeq(list.List, ",") {
		name, url, _ := strings.Cut(entry, "=")
		urls[name] = url
	}
	switch {
	case list.IsMissing():
		return reasonConfigError
	case d.hasFlagEnvConflict(p):
		return reasonCrashLoop
	case p.dataVolume.member != nil:
		return d.genericDatabase.startProcess(p)
	case urls[regions.MemberName(p.id)] != peerURL(d.listenPeerScheme(p.id), d.sim.network.advertisedHost(p.id)):
		return reasonCrashLoop // "couldn't find local name in the initial cluster configuration"
	case list.Bootstraps():
		return d.startAsNewCluster(p, list.BootstrapMembers())
	}
	return d.joinExistingCluster(p, slices.Sorted(maps.Values(urls)))
}

// staticMemberList returns the member list in the arguments of a statically configured cluster.
func (d *fakeEtcd) staticMemberList(p *fakePod) regions.MemberList {
	var entries []string
	for _, r := range d.sim.topology.Replicas() {
		entries = append(entries, regions.MemberName(r.ID)+"="+peerURL(d.listenPeerScheme(p.id), d.sim.network.advertisedHost(r.ID)))
	}
	list := regions.BootstrapMemberList(entries)
	list.ResourceVersion = "fixed"
	return list
}

// startAsNewCluster starts an empty volume with initial-cluster-state=new. The member ID derives from the peer URL, and is rejected only
// if a reachable member knows that it has started before (isMemberBootstrapped).
func (d *fakeEtcd) startAsNewCluster(p *fakePod, initialMembers []regions.ReplicaID) (waiting string) {
	if !d.initialised && !slices.Equal(initialMembers, d.initialMembers) || d.isDestroyed() {
		d.bootstrapMembers(initialMembers, d.listenPeerScheme(p.id))
	}
	member := d.members.byID(initialMemberID(p.id))
	same := member != nil && slices.Equal(initialMembers, d.initialMembers)
	switch {
	case member != nil && member.removed && d.isAnyMemberReachable():
		return reasonCrashLoop // "the member has been permanently removed from the cluster"
	case same && !member.removed && !member.started:
		member.bindToVolume(p.dataVolume)
		return ""
	case same && d.isAnyMemberReachable():
		return reasonCrashLoop // "member has already been bootstrapped"
	case same && !member.removed:
		d.sim.reportViolation("%s votes under its previous member ID with an empty volume", p.id)
	}
	d.startSplitBrainMember(p, initialMembers)
	return ""
}

// startSplitBrainMember starts a member with its own Raft history. A majority of such members forms a second database.
func (d *fakeEtcd) startSplitBrainMember(p *fakePod, initialMembers []regions.ReplicaID) {
	(&databaseMember{id: initialMemberID(p.id), replica: p.id, foreign: true}).bindToVolume(p.dataVolume)
	foreign := slices.DeleteFunc(slices.Clone(initialMembers), func(id regions.ReplicaID) bool {
		disk := d.sim.dataVolumeOf(id)
		return disk == nil || disk.member == nil || !disk.member.foreign
	})
	if len(foreign) > len(initialMembers)/2 {
		d.sim.reportViolation("%v bootstrapped a second database", foreign)
	}
}

// bootstrapMembers resets the membership. Volumes that started with an earlier member list belong to a database that never served.
func (d *fakeEtcd) bootstrapMembers(initialMembers []regions.ReplicaID, scheme string) {
	for _, e := range d.members {
		e.foreign = true
	}
	d.members, d.initialMembers, d.destroyed, d.peerSchemes = nil, initialMembers, false, map[regions.ReplicaID]string{}
	for _, id := range initialMembers {
		d.members = append(d.members, &databaseMember{
			id: initialMemberID(id), replica: id, initial: true, peerHost: d.sim.network.advertisedHost(id), name: regions.MemberName(id),
		})
		d.peerSchemes[id] = scheme
	}
}

func (d *fakeEtcd) isAnyMemberReachable() bool { return len(d.reachableReplicas()) > 0 }

// joinExistingCluster starts an empty volume with initial-cluster-state=existing. The list must have the peer URLs of all members. The
// volume takes the identity of the member with its URL, even if that member has started before (ValidateClusterAndAssignIDs).
func (d *fakeEtcd) joinExistingCluster(p *fakePod, urls []string) (waiting string) {
	known := lists.Map(d.members.currentMembers(), func(e *databaseMember) string { return peerURL(d.peerSchemes[e.replica], e.peerHost) })
	slices.Sort(known)
	member := d.members.byReplica(p.id)
	switch {
	case !d.isAnyMemberReachable() || !slices.Equal(urls, known) || member == nil:
		return reasonCrashLoop
	case member.started && member.learner:
		return reasonCrashLoop // "tocommit is out of range": the leader remembers the learner's progress
	case member.started:
		d.sim.reportViolation("%s votes under its previous member ID with an empty volume", p.id)
	}
	member.bindToVolume(p.dataVolume)
	return ""
}

// finishStartup lets a learner follow the leader. A learner is not ready until it is promoted (/readyz, non_learner).
func (d *fakeEtcd) finishStartup(p *fakePod) (ready bool) {
	member := p.dataVolume.member
	p.dataVolume.database = d
	d.publishAttributes(p)
	switch {
	case member.foreign, member.removed:
		return false
	case member.isVoter() && len(d.corrupt) > 0:
		d.onReplicaUp(p.id) // it votes, but fails /readyz until the alarm is disarmed
	case member.isVoter():
		return true
	case d.leader == (regions.ReplicaID{}):
		p.scheduleReadinessProbe()
	case !member.started:
		d.sim.logf("%s follows as a learner", p.id)
		member.started, member.inSyncAt = true, d.sim.now().Add(d.sim.randomDelay(d.sim.opts.catchUpTime))
	}
	return false
}

// publishClientURLs marks the live members as started, which requires a quorum.
func (d *fakeEtcd) publishClientURLs() {
	if !d.isMajorityUp() {
		return
	}
	for _, e := range d.members {
		e.started = e.started || d.isMemberLive(e)
	}
}
