package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

// founds reports whether replicas with empty disks may found the database: nothing says that there is one, and wherever a replica
// has begun, it did so under the founding list. A disk without that list may hold a database of which all records are lost.
func (pic *picture) founds() bool {
	if !pic.Topology.RunsListMembers() || pic.initialised || pic.incomplete() {
		return false
	}
	return !slices.ContainsFunc(pic.sites, func(s *site) bool {
		list := s.state.MemberList
		return !list.Founds() && (s.begun() || list != nil && !list.Missing())
	})
}

// begun reports whether any replica of the site has a pod or a disk.
func (s *site) begun() bool { return len(s.state.Pods)+len(s.state.Claims) > 0 }

// allReported reports whether every founder is known to have started: only then can none be locked out.
func (pic *picture) allReported(list *regions.MemberList) bool {
	if members := pic.members(); members != nil {
		return len(members.Unstarted()) == 0
	}
	return pic.initialised && !slices.ContainsFunc(list.Founders(), func(id regions.ReplicaID) bool { return !pic.serves(id) })
}

// members returns the database's own list of its members; nil if it is not known.
func (pic *picture) members() regions.DatabaseMembers {
	if len(pic.answers) == 0 {
		return nil
	}
	return pic.answers[0].Members
}

// listsFirst closes lists that are open or missing before anything else: no pod starts without one, and an open one lets an empty
// disk vote. A cluster without the namespace gets its list with its objects.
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

// listWithObjects adds the step that writes the site's list unless an earlier one does, and returns what comes next has to wait for.
func listWithObjects(pic *picture, d *draft, s *site, before string) string {
	if step, due := listStep(pic, d, s); due {
		return d.add(step, before)
	}
	return before
}

// listStep returns the step that writes what the site's list has to say from the beginning of the run. It returns false if the list
// says so already, or has to stay open for founders that have not started.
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

// closeFounding closes the founding list in every cluster that still has it, once all founders have started.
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

// refuseOtherFounders refuses another founding list once a replica has begun with the present one: the two would be two databases.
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

// dynamicLine is what a topology needs for members to come and go.
const dynamicLine = "`membership: " + regions.MembershipDynamic + "`"

// readsList reports whether the newest template of the pool takes the members from the list that runs write.
func (p *pool) readsList(deployment string) bool {
	set := FindSet(p.site.state, p.name)
	return set != nil && strings.Contains(fmt.Sprint(NewestTemplate(*set)), regions.MemberListName(deployment))
}

// offerDynamic offers that line if the plan restarts every replica anyway, and warns if the deployment has had it.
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

// StartsStatic reports whether a new pod of the replica would have a fixed list of members in its arguments, and ignore the list that
// runs write.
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

// nextRevision returns the revision from which the replica's next pod is made.
func nextRevision(set regions.StatefulSetState, id regions.ReplicaID) string {
	if id.Ordinal < set.Partition || id.Ordinal >= set.Replicas {
		return set.CurrentRevision
	}
	return set.UpdateRevision
}
