package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

const codeMembersChanged = "members-changed"

// refuseChangedMembers refuses another list of members if the replicas are started with a fixed list and any of them has
// started. Applying a new list would change every pod's template, restart every replica and add none.
func refuseChangedMembers(pic *picture, d *draft) {
	if !pic.Topology.DeclaresMembers() {
		return
	}
	refuseMoving(pic, d)
	if predatesSpread(pic, d) {
		return // its list is not the one that they run with
	}
	if !pic.initialised && !pic.incomplete() && !slices.ContainsFunc(pic.sites, (*site).started) {
		return // no replica has read the list yet
	}
	for _, s := range pic.sites {
		for _, p := range s.pools {
			added, removed := changedMembers(pic, p)
			if len(added)+len(removed) == 0 {
				continue
			}
			d.refuse(Refusal{
				Code: codeMembersChanged, Cluster: s.name,
				Message: fmt.Sprintf("%s: the replicas of %s were started with a fixed list of members (%s), but the topology changes "+
					"this list (%s)",
					s.name, p.name, strings.TrimSuffix(pic.Profile.Members.ListedIn, "="), changedList(added, removed)),
				Hint: "to add or remove members, " + howToDynamic(pic.Topology) + ", which restarts every replica once; until then, " +
					"change the clusters, their replicas and the zone back to what they were",
			})
			return // the list is the same in every cluster
		}
	}
}

// howToDynamic says how members get to come and go.
func howToDynamic(t *regions.Topology) string {
	if t.Spec.Base != "" {
		return "apply the topology that `quorate adopt --into` writes"
	}
	return "write " + dynamicLine + " under spec and apply that first"
}

// refuseEmptiedMembers refuses to start members of a static cluster without their data. Such a member takes up its old identity
// again, together with votes that it has already cast (Raft, Ongaro and Ousterhout 2014, §5.2: a vote is kept on stable
// storage). It has to be removed and added again under a new identity.
func refuseEmptiedMembers(pic *picture, d *draft, s *site) {
	if !pic.Topology.DeclaresMembers() {
		return
	}
	what, hint := "", ""
	if s.emptied {
		what = fmt.Sprintf("%s had members of %s before and is empty now", s.name, d.plan.Deployment)
	}
	for _, p := range s.pools {
		if pic.initialised && p.deleted() {
			what = fmt.Sprintf("%s: StatefulSet %s was made before and is gone, and so are its volumes", s.name, p.name)
			hint = fmt.Sprintf("; only if none of its replicas ever started, remove it from inventory.json of ConfigMap %s",
				regions.RecordName(d.plan.Deployment))
		}
	}
	if what == "" {
		return
	}
	d.refuse(Refusal{
		Code: "member-lost-its-data", Cluster: s.name,
		Message: fmt.Sprintf("%s: if its members started without their data, they would vote again under their old identity", what),
		Hint:    "bring the volumes back; or write " + dynamicLine + " under spec and apply, then `quorate replace` each" + hint,
	})
}

// changedMembers compares the list of members in a pool's live template with the desired one.
func changedMembers(pic *picture, p *pool) (added, removed []string) {
	s := p.site
	if pic.Topology.Spec.Base != "" && pic.initialised && !s.away() { // their list does not follow the topology
		return changedNumber(p)
	}
	live := findSetObject(s.objects, p.name)
	if live == nil || live.Live == nil {
		return nil, nil
	}
	before := listedMembers(pic, live.Live)
	var after []string
	for _, object := range s.desired {
		if ref := RefOf(object); ref.Is("StatefulSet") && ref.Name == p.name {
			after = listedMembers(pic, object)
		}
	}
	if len(before) == 0 && len(after) > 0 { // runs have written the list so far
		return changedNumber(p)
	}
	return without(after, before), without(before, after)
}

// changedNumber compares the replicas that the pool has had with those of the topology.
func changedNumber(p *pool) (added, removed []string) {
	had, wanted := idTexts(p.firstReplicas(p.created)), idTexts(p.firstReplicas(p.want))
	return without(wanted, had), without(had, wanted)
}

func idTexts(ids []regions.ReplicaID) []string {
	var out []string
	for _, id := range ids {
		out = append(out, id.String())
	}
	return out
}

// listedMembers returns the members that a StatefulSet lists, without the schemes of their URLs, since these may change while
// all replicas run.
func listedMembers(pic *picture, set map[string]any) []string {
	members, _ := pic.Profile.Members.Listed(podTemplate(set))
	for i, m := range members {
		members[i] = strings.NewReplacer("https://", "", "http://", "").Replace(m)
	}
	slices.Sort(members)
	return members
}

// addsMembers reports whether the topology lists members that the pool's replicas do not know yet.
func addsMembers(pic *picture, p *pool) bool {
	added, _ := changedMembers(pic, p)
	return len(added) > 0
}

func without(list, others []string) []string {
	return slices.DeleteFunc(slices.Clone(list), func(s string) bool { return slices.Contains(others, s) })
}

func changedList(added, removed []string) string {
	var parts []string
	if len(added) > 0 {
		parts = append(parts, "added: "+strings.Join(added, ", "))
	}
	if len(removed) > 0 {
		parts = append(parts, "removed: "+strings.Join(removed, ", "))
	}
	return strings.Join(parts, "; ")
}
