package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// founds reports whether replicas with empty volumes may bootstrap the database: no database is known to exist, and every cluster with
// pods or PVCs has the bootstrap member list. A PVC without that list may hold a database whose state ConfigMaps are all lost.
func (pic *picture) founds() bool {
	if !pic.Topology.RunsListMembers() || pic.initialised || pic.incomplete() {
		return false
	}
	return !slices.ContainsFunc(pic.sites, func(s *site) bool {
		list := s.state.MemberList
		return !list.Founds() && (s.begun() || list != nil && !list.Missing())
	})
}

func (s *site) begun() bool { return len(s.state.Pods)+len(s.state.Claims) > 0 }

// allReported must be true before bootstrap is disabled, or an initial member could be locked out.
func (pic *picture) allReported(list *regions.MemberList) bool {
	if members := pic.members(); members != nil {
		return len(members.Unstarted()) == 0
	}
	return pic.initialised && !slices.ContainsFunc(list.Founders(), func(id regions.ReplicaID) bool { return !pic.serves(id) })
}

// members returns the member list that the database reported, or nil if it is unknown.
func (pic *picture) members() regions.DatabaseMembers {
	if len(pic.answers) == 0 {
		return nil
	}
	return pic.answers[0].Members
}

// listsFirst closes open member lists and writes missing ones before any other step. No pod starts without a list, and an open list lets
// a replica with an empty volume vote. A cluster without the namespace gets its list with its other objects.
func listsFirst(pic *picture, d *draft) {
	if pic.founds() {
		return
	}
	for _, s := range pic.sites {
		if !s.state.NamespaceExists {
			continue
		}
		if step, due := listStep(pic, d, s); due {
			d.last = append(d.last, d.add(step))
		}
	}
	d.beforeAll()
}

// listWithObjects writes the cluster's member list unless an earlier step does, and returns the dependency for the next step.
func listWithObjects(pic *picture, d *draft, s *site, before string) string {
	if step, due := listStep(pic, d, s); due {
		return d.add(step, before)
	}
	return before
}

// listStep returns the step that writes the member list that the cluster needs at the start of the run. It returns false if the list is
// up to date, or must stay open for initial members that have not started.
func listStep(pic *picture, d *draft, s *site) (Step, bool) {
	list := s.state.MemberList
	if !pic.Topology.RunsListMembers() || s.away() || d.listed[s] != "" || s.leaves && len(s.state.Pods) == 0 {
		return Step{}, false
	}
	step := closeStep(s, "list")
	switch {
	case pic.founds():
		step.Summary, step.Payload.Founds = "Enable database bootstrap in "+s.name, true
		step.Why = "only until all initial members have started"
		return step, !list.Says(kustomize.FoundingList(pic.Topology, pic.Profile))
	case list.Founds() && !pic.allReported(list), list.Says(regions.ClosedList()):
		return step, false
	case list.Founds():
		step.Payload.Reported = true
	case !list.Open():
		step.Summary, step.Why = "Write the member list in "+s.name+" with bootstrap disabled",
			"pods need this ConfigMap to start; with bootstrap disabled, a replica with an empty volume does not start"
	}
	d.listed[s] = step.ID
	return step, true
}

func closeStep(s *site, name string) Step {
	return Step{
		ID: s.name + "/" + name, Kind: KindList, Cluster: s.name, Region: s.region, Summary: "Disable database bootstrap in " + s.name,
		Why: "prevents a replica with an empty volume from bootstrapping a second database or joining this one",
	}
}

// closeFounding closes the bootstrap member list in every cluster that still has it, once all initial members have started.
func closeFounding(pic *picture, d *draft) {
	before, closed := d.before(), []string{}
	for _, s := range pic.sites {
		if s.away() || d.listed[s] != "" || !pic.founds() && !s.state.MemberList.Founds() {
			continue
		}
		step := closeStep(s, "close")
		step.Payload.Reported = true
		d.listed[s] = step.ID
		closed = append(closed, d.add(step, before...))
	}
	if len(closed) > 0 {
		d.last = closed
	}
}

// refuseOtherFounders refuses a different bootstrap member list once a replica has started with the current one, because that would
// create two databases.
func refuseOtherFounders(pic *picture, d *draft) {
	if !pic.Topology.RunsListMembers() || pic.initialised || pic.incomplete() || !slices.ContainsFunc(pic.sites, (*site).begun) {
		return
	}
	if !pic.founds() {
		d.note("no new database is bootstrapped, because the existing volumes may already contain one. The replicas start from those " +
			"volumes. If you know that the volumes are empty, run `quorate destroy --delete-data " + d.plan.Deployment + "` and install " +
			"again")
		return
	}
	wanted := slices.SortedFunc(slices.Values(pic.wanted()), regions.ReplicaID.Compare)
	for _, s := range pic.sites {
		if founders := s.state.MemberList.Founders(); len(founders) > 0 && !slices.Equal(founders, wanted) {
			d.refuse(Refusal{
				Code: codeMembersChanged, Cluster: s.name,
				Message: fmt.Sprintf("%s: bootstrap has already started with members %s, but the topology lists different replicas",
					s.name, joinIDs(founders)),
				Hint: "restore the previous clusters and replica counts in the topology and finish the installation. Change clusters or " +
					"replica counts only after that",
			})
			return
		}
	}
}

// dynamicLine is the topology line that allows members to be added and removed.
const dynamicLine = "`membership: " + regions.MembershipDynamic + "`"

func (p *pool) readsList(deployment string) bool {
	set := FindSet(p.site.state, p.name)
	return set != nil && strings.Contains(fmt.Sprint(NewestTemplate(*set)), regions.MemberListName(deployment))
}

// offerDynamic adds a note if the plan restarts every replica anyway, and warns if the plan reverts to static membership.
func offerDynamic(pic *picture, d *draft) {
	if pic.Topology.DeclaresMembers() && slices.ContainsFunc(pic.pools(), func(p *pool) bool { return p.readsList(d.plan.Deployment) }) {
		d.note("this plan switches the database from " + dynamicLine + " back to a static member list. With a static list, replicas " +
			"with empty volumes could bootstrap a second database. To keep dynamic membership, add " + dynamicLine + " under spec and " +
			"run `quorate apply`")
		return
	}
	if pic.Topology.DeclaresMembers() && pic.Topology.Spec.Base == "" && !pic.GoesBack && len(d.plan.Refusals) == 0 &&
		len(pic.outdatedReplicas().update) == len(pic.wanted()) {
		d.note("this plan restarts every replica anyway, so consider adding " + dynamicLine + " under spec. This setting lets you add, " +
			"remove and replace members, and prevents replicas with empty volumes from bootstrapping a second database")
	}
}

// StartsStatic reports whether the replica's next pod would have a static member list in its arguments, and ignore the member list
// ConfigMap.
func StartsStatic(profile kustomize.Profile, state regions.ClusterState, id regions.ReplicaID) bool {
	set := FindSet(state, id.Pool)
	if set == nil {
		return false
	}
	name := nextRevision(*set, id)
	return slices.ContainsFunc(set.Revisions, func(r regions.Revision) bool {
		_, listed := profile.Members.Listed(r.Template)
		return r.Name == name && listed
	})
}

func nextRevision(set regions.StatefulSetState, id regions.ReplicaID) string {
	if id.Ordinal < set.Partition || id.Ordinal >= set.Replicas {
		return set.CurrentRevision
	}
	return set.UpdateRevision
}
