package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// mayBootstrap reports whether replicas with empty volumes may bootstrap the database: no database is known to exist, and every cluster
// with pods or PVCs has the bootstrap member list. A PVC without that list may hold a database whose state ConfigMaps are all lost.
func (ps *planState) mayBootstrap() bool {
	if !ps.Topology.HasDynamicMembership() || !ps.stage.IsNew() || ps.restoring {
		return false
	}
	return !slices.ContainsFunc(ps.clusters, func(s *targetCluster) bool {
		list := s.state.MemberList
		return !list.Bootstraps() && (s.hasPodsOrPVCs() || list != nil && !list.IsMissing())
	})
}

func (s *targetCluster) hasPodsOrPVCs() bool { return len(s.state.AllPods())+len(s.state.PVCs) > 0 }

// allInitialMembersStarted must be true before bootstrap is disabled, or an initial member could be locked out.
func (ps *planState) allInitialMembersStarted(list *regions.MemberList) bool {
	if members := ps.databaseMembers(); members != nil {
		return len(replicas.UnstartedVoters(members, ps.clusterStates)) == 0
	}
	return ps.stage.IsInstalled() &&
		!slices.ContainsFunc(list.BootstrapMembers(), func(id regions.ReplicaID) bool { return !ps.isReady(id) })
}

// databaseMembers returns the member list that the database reported, or nil if it is unknown.
func (ps *planState) databaseMembers() regions.DatabaseMembers {
	if len(ps.clusterStates) == 0 {
		return nil
	}
	return ps.clusterStates[0].Members
}

// ensureMemberListsFirst closes open member lists and writes missing ones before any other step. No pod starts without a list, and an open
// list lets a replica with an empty volume vote. A cluster without the namespace gets its list with its other objects.
func ensureMemberListsFirst(ps *planState, b *planBuilder) {
	if ps.mayBootstrap() {
		return
	}
	for _, s := range ps.clusters {
		if !s.state.NamespaceExists {
			continue
		}
		if step, due := memberListStep(ps, b, s); due {
			b.chainTail = append(b.chainTail, b.addStep(step))
		}
	}
	repairGeneratedSecret(ps, b)
	b.endChainAsBarrier()
}

// addMemberListStep writes the cluster's member list unless an earlier step does, and returns the dependency for the next step.
func addMemberListStep(ps *planState, b *planBuilder, s *targetCluster, before string) string {
	if step, due := memberListStep(ps, b, s); due {
		return b.addStep(step, before)
	}
	return before
}

// memberListStep returns the step that writes the member list that the cluster needs at the start of the run. It returns false if the
// list is up to date, or must stay open for initial members that have not started.
func memberListStep(ps *planState, b *planBuilder, s *targetCluster) (Step, bool) {
	list := s.state.MemberList
	if !ps.Topology.HasDynamicMembership() || s.isUnavailable() || b.memberListSteps[s] != "" ||
		s.beingRemoved && len(s.state.AllPods()) == 0 {
		return Step{}, false
	}
	step := disableBootstrapStep(s, "list")
	switch {
	case ps.mayBootstrap():
		step.Summary, step.Payload.Bootstraps = "Enable database bootstrap in "+s.name, true
		step.Why = "only until all initial members have started"
		return step, !list.Matches(kustomize.BootstrapMemberList(ps.Topology, ps.Profile))
	case ps.keepsBootstrapOpen && list.Bootstraps(): // the recovery closes it
		return step, false
	case ps.restoring && list.Bootstraps(): // no initial member is needed any more
	case list.Bootstraps() && !ps.allInitialMembersStarted(list), list.Matches(ps.Topology.ClosedMemberList()):
		return step, false
	case list.Bootstraps():
		step.Payload.Reported = true
	case !list.IsOpen():
		step.Summary, step.Why = "Write the member list in "+s.name+" with bootstrap disabled",
			"pods need this ConfigMap to start; with bootstrap disabled, a replica with an empty volume does not start"
	}
	b.memberListSteps[s] = step.ID
	return step, true
}

func disableBootstrapStep(s *targetCluster, name string) Step {
	return Step{
		ID: s.name + "/" + name, Kind: KindMemberList, Cluster: s.name, Region: s.region, Summary: "Disable database bootstrap in " +
			s.name,
		Why: "prevents a replica with an empty volume from bootstrapping a second database or joining this one",
	}
}

// disableBootstrap closes the bootstrap member list in every cluster that still has it, once all initial members have started.
func disableBootstrap(ps *planState, b *planBuilder) {
	before, closed := b.chainDependencies(), []string{}
	for _, s := range ps.clusters {
		if s.isUnavailable() || b.memberListSteps[s] != "" || !ps.mayBootstrap() && !s.state.MemberList.Bootstraps() {
			continue
		}
		step := disableBootstrapStep(s, "close")
		step.Payload.Reported = true
		b.memberListSteps[s] = step.ID
		closed = append(closed, b.addStep(step, before...))
	}
	if len(closed) > 0 {
		b.chainTail = closed
	}
}

// refuseChangedInitialMembers refuses a different bootstrap member list once a replica has started with the current one, because that would
// create two databases.
func refuseChangedInitialMembers(ps *planState, b *planBuilder) {
	if !ps.Topology.HasDynamicMembership() || !ps.stage.IsNew() || !slices.ContainsFunc(ps.clusters,
		(*targetCluster).hasPodsOrPVCs) {
		return
	}
	if !ps.mayBootstrap() {
		b.addNote("no new database is bootstrapped, because the existing volumes may already contain one. The replicas start from those " +
			"volumes. If you know that the volumes are empty, run `quorate destroy --delete-data " + b.plan.Deployment + "` and install " +
			"again")
		return
	}
	wanted := slices.SortedFunc(slices.Values(ps.desiredReplicas()), regions.ReplicaID.Compare)
	for _, s := range ps.clusters {
		if initial := s.state.MemberList.BootstrapMembers(); len(initial) > 0 && !slices.Equal(initial, wanted) {
			b.addRefusal(Refusal{
				Code: codeMembersChanged, Cluster: s.name,
				Message: fmt.Sprintf("%s: bootstrap has already started with members %s, but the topology lists different replicas",
					s.name, joinIDs(initial)),
				Hint: "restore the previous clusters and replica counts in the topology and finish the installation. Change clusters or " +
					"replica counts only after that",
			})
			return
		}
	}
}

// dynamicMembershipSetting is the topology line that allows members to be added and removed.
const dynamicMembershipSetting = "`membership: " + regions.MembershipDynamic + "`"

func (p *pool) usesMemberListConfigMap(deployment string) bool {
	sts := FindStatefulSet(p.cluster.state, p.name)
	return sts != nil && strings.Contains(fmt.Sprint(NewestTemplate(*sts)), regions.MemberListName(deployment))
}

// noteStaticMembership warns if the plan reverts to static membership.
func noteStaticMembership(ps *planState, b *planBuilder) {
	usesList := func(p *pool) bool { return p.usesMemberListConfigMap(b.plan.Deployment) }
	if ps.Topology.HasStaticMembership() && slices.ContainsFunc(ps.allPools(), usesList) {
		b.addNote("this plan switches the database from " + dynamicMembershipSetting + " back to a static member list. With a static " +
			"list, replicas with empty volumes could bootstrap a second database. To keep dynamic membership, set " +
			dynamicMembershipSetting + " under spec and run `quorate apply`")
	}
}

// StartsWithStaticMembers reports whether the replica's next pod would have a static member list in its arguments, and ignore the member
// list ConfigMap.
func StartsWithStaticMembers(profile profiles.Profile, state regions.ClusterState, id regions.ReplicaID) bool {
	sts := FindStatefulSet(state, id.Pool)
	if sts == nil {
		return false
	}
	name := nextPodRevision(*sts, id)
	return slices.ContainsFunc(sts.Revisions, func(r regions.Revision) bool {
		if profile.Members.StartupState {
			return r.Name == name && !strings.Contains(fmt.Sprint(r.Template), "key:"+regions.MemberJoinerKey)
		}
		_, listed := profile.Members.InitialMembers(r.Template)
		return r.Name == name && listed
	})
}

func nextPodRevision(sts regions.StatefulSetState, id regions.ReplicaID) string {
	if id.Ordinal < sts.Partition || id.Ordinal >= sts.Replicas {
		return sts.CurrentRevision
	}
	return sts.UpdateRevision
}
