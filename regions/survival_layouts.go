package regions

import (
	"cmp"
	"maps"
	"slices"
)

// IsSurvivalConditional reports whether the topology has a quorum model, but its profile cannot verify that the replicas form one database.
func (t *Topology) IsSurvivalConditional() bool {
	return t.Spec.Survive.Model != ModelNone && !t.ProfileFacts().VerifiesMembership()
}

// DeclaredLayout returns the layout that the topology declares, with each voting replica on its own node in its declared availability
// zone. LiveLayout returns the observed one.
func DeclaredLayout(t *Topology) Layout {
	l := t.emptyLayout()
	for _, r := range t.VotingReplicas() {
		l.Members = append(l.Members, t.declaredMember(r))
	}
	return l
}

func (t *Topology) emptyLayout() Layout {
	s := t.Spec.Survive
	return Layout{
		Model: s.Model, Voters: s.Voters, SystemVoters: t.ProfileFacts().SystemVoters(), Goal: s.Failure,
		Unverified: t.IsSurvivalConditional(),
	}
}

func (t *Topology) declaredMember(r Replica) Member {
	return Member{ID: r.ID, Region: r.Region, Zone: t.zoneVisibleToDatabase(r.Zone)}
}

// zoneVisibleToDatabase returns "" if the database places its own voters but does not know its replicas' availability zones.
func (t *Topology) zoneVisibleToDatabase(zone string) string {
	if t.Spec.Locality.Zone == LocalityNoZone && t.Spec.Survive.Model == ModelRanges {
		return ""
	}
	return zone
}

// LiveLayout returns the observed layout. The members of an observed cluster are the replicas that were created, declared or not: the
// StatefulSets' ordinals, every pod, and every replica with a PVC. A replica that was never created is not a member yet, so a scale-up
// costs no quorum margin; one that has disappeared still is. An unobserved or emptied cluster counts as declared. With
// HasStaticMembership, every declared replica is a member.
//
// A scheduled member has its observed node and availability zone, which is unknown if there is no label. Any other member has its own
// node, in its declared zone or the one where it will probably be scheduled.
//
// The replicas of non-voting pools are not members.
func LiveLayout(t *Topology, states []ClusterState) Layout {
	return t.withoutNonVoters(layoutOfAllReplicas(t, states))
}

// layoutOfAllReplicas is LiveLayout with the replicas of non-voting pools.
func layoutOfAllReplicas(t *Topology, states []ClusterState) Layout {
	l, pools := t.emptyLayout(), t.PoolNames()
	seen := map[string]ClusterState{}
	for _, s := range states {
		seen[s.Cluster] = s
	}
	for _, region := range t.Spec.Regions {
		for _, c := range region.Clusters {
			var members []Replica
			if state, ok := seen[c.Name]; ok && !(state.IsEmpty() && IsClusterEmptied(t, c.Name, states)) {
				members = t.observedMembersIn(region.Name, c, state, pools)
			} else {
				members = append(t.declaredReplicasIn(region.Name, c), remainingVoters(region.Name, c, states)...)
			}
			l.Members = append(l.Members, t.locateMembers(members, seen[c.Name])...)
			delete(seen, c.Name)
		}
	}
	l.Members = append(l.Members, t.undeclaredClusterMembers(states, seen, pools)...)
	return l
}

// undeclaredClusterMembers returns the members in clusters that are no longer in the topology. They vote until they are removed.
func (t *Topology) undeclaredClusterMembers(states []ClusterState, remaining map[string]ClusterState, pools []string) []Member {
	var out []Member
	for _, s := range states {
		if _, ok := remaining[s.Cluster]; !ok {
			continue
		}
		out = append(out, t.locateMembers(t.createdReplicas(s.Region, Cluster{Name: s.Cluster}, s, pools), s)...)
	}
	slices.SortFunc(out, func(a, b Member) int { return a.ID.Compare(b.ID) })
	return out
}

func (t *Topology) observedMembersIn(region string, c Cluster, state ClusterState, pools []string) []Replica {
	members := t.createdReplicas(region, c, state, pools)
	if !t.HasStaticMembership() {
		return members
	}
	for _, r := range t.declaredReplicasIn(region, c) {
		if !slices.ContainsFunc(members, func(m Replica) bool { return m.ID == r.ID }) {
			members = append(members, r)
		}
	}
	slices.SortFunc(members, func(a, b Replica) int { return a.ID.Compare(b.ID) })
	return members
}

// createdReplicas returns the replicas of a cluster that exist or have existed, sorted. It considers the PVCs of the given and the observed
// pools.
func (t *Topology) createdReplicas(region string, c Cluster, state ClusterState, pools []string) []Replica {
	ids := map[ReplicaID]bool{}
	for _, set := range state.StatefulSets {
		for ordinal := range set.Replicas {
			ids[ReplicaID{Cluster: c.Name, Pool: set.Name, Ordinal: ordinal}] = true
		}
	}
	for _, pod := range state.Pods {
		ids[pod.ID] = true
	}
	for _, id := range slices.Concat(ReplicasWithPVCs(state, pools), state.ListedVoters()) {
		ids[id] = true
	}
	for _, pool := range t.Pools(c) {
		for ordinal := range state.Stored.ReplicasBeingRestored(pool) {
			ids[ReplicaID{Cluster: c.Name, Pool: pool.Name, Ordinal: ordinal}] = true
		}
	}
	var out []Replica
	for id := range ids {
		out = append(out, Replica{ID: id, Region: region, Zone: t.declaredZoneOf(c, id)})
	}
	slices.SortFunc(out, func(a, b Replica) int { return a.ID.Compare(b.ID) })
	return out
}

// locateMembers assigns nodes and availability zones to one cluster's members. An unscheduled member is expected in the zone with the
// fewest members, because the scheduler spreads pods. An unknown zone would make the whole region count as one zone during a pod restart.
func (t *Topology) locateMembers(replicas []Replica, state ClusterState) []Member {
	perZone := map[string]int{}
	for _, n := range state.Nodes {
		if zone := t.zoneVisibleToDatabase(n.Zone); zone != "" && n.IsSchedulable() {
			perZone[zone] = 0
		}
	}
	out := make([]Member, len(replicas))
	for i, r := range replicas {
		out[i] = t.locateMember(r, state)
	}
	if c, _ := t.ClusterByName(state.Cluster); !t.HasStatefulSetPerZone() {
		balanceUnscheduledMembers(out, slices.DeleteFunc(slices.Clone(c.Zones), func(zone string) bool {
			_, hasNode := perZone[zone]
			return !hasNode && len(state.Nodes) > 0
		}))
	}
	for _, m := range out {
		perZone[m.Zone]++
	}
	delete(perZone, "")
	zones := slices.Sorted(maps.Keys(perZone))
	for i := range out {
		if m := &out[i]; m.Node == "" && m.Zone == "" && len(zones) > 0 {
			m.Zone = slices.MinFunc(zones, func(a, b string) int { return cmp.Compare(perZone[a], perZone[b]) })
			perZone[m.Zone]++
		}
	}
	return out
}

// balanceUnscheduledMembers moves each unscheduled member from its declared zone to a less populated one, if any. The scheduler spreads
// pods across zones, but not in ordinal order.
func balanceUnscheduledMembers(members []Member, zones []string) {
	perZone := map[string]int{}
	for _, m := range members {
		perZone[m.Zone]++
	}
	for i := range members {
		m := &members[i]
		if m.Node != "" || m.Zone == "" || len(zones) == 0 {
			continue
		}
		least := slices.MinFunc(zones, func(a, b string) int { return cmp.Compare(perZone[a], perZone[b]) })
		if perZone[least] < perZone[m.Zone]-1 {
			perZone[m.Zone]--
			perZone[least]++
			m.Zone = least
		}
	}
}

func (t *Topology) locateMember(r Replica, state ClusterState) Member {
	m := t.declaredMember(r)
	if pod := FindPod(state, r.ID); pod != nil && pod.Node != "" {
		m.Node, m.Zone = pod.Node, t.zoneVisibleToDatabase(ZoneOfPod(state, *pod))
	}
	return m
}

// FindPod returns the replica's pod, or nil. It tries the ordinal as an index first, which is right for a single, complete pool.
func FindPod(state ClusterState, id ReplicaID) *PodState {
	if at := id.Ordinal; at >= 0 && at < len(state.Pods) && state.Pods[at].ID == id {
		return &state.Pods[at]
	}
	for i := range state.Pods {
		if state.Pods[i].ID == id {
			return &state.Pods[i]
		}
	}
	return nil
}

// ZoneOfPod returns the availability zone of a scheduled pod, or "" if it is unknown.
func ZoneOfPod(state ClusterState, pod PodState) string {
	if pod.Zone != "" {
		return pod.Zone
	}
	for _, n := range state.Nodes {
		if n.Name == pod.Node {
			return n.Zone
		}
	}
	return ""
}

// LayoutUnderDefaultGoal returns the layout of these members with the goal and the voters that they get if survive.failure is omitted.
func (t *Topology) LayoutUnderDefaultGoal(members []Member) Layout {
	l := t.emptyLayout()
	l.Members = members
	for _, l.Goal = range []Failure{FailureRegion, FailureZone, FailureNode, FailureNone} {
		if t.Omitted.Voters {
			l.Voters = t.DefaultVoterCount(l.Goal, len(members))
		}
		if len(members) >= l.Voters && l.Baseline().FaultTolerance(nil).Survives[l.Goal] {
			break
		}
	}
	return l
}
