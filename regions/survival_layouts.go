package regions

import (
	"cmp"
	"maps"
	"slices"
)

// DeclaredLayout returns the layout as the topology declares it: each replica is on a node of its own, in its declared zone.
// LiveLayout returns the real one.
func DeclaredLayout(t *Topology) Layout {
	l := t.emptyLayout()
	for _, r := range t.Replicas() {
		l.Members = append(l.Members, t.declaredMember(r))
	}
	return l
}

func (t *Topology) emptyLayout() Layout {
	s := t.Spec.Survive
	return Layout{Model: s.Model, Voters: s.Voters, Promise: s.Failure}
}

func (t *Topology) declaredMember(r Replica) Member {
	return Member{ID: r.ID, Region: r.Region, Zone: t.visibleZone(r.Zone)}
}

// visibleZone hides zones from a database that places its voters by rules but does not know the zones of its nodes.
func (t *Topology) visibleZone(zone string) string {
	if t.Spec.Locality.Zone == zoneNone && t.Spec.Survive.Model == ModelRanges {
		return ""
	}
	return zone
}

// LiveLayout returns the layout as it was observed. The members of a cluster that was seen are the replicas that were created:
// the StatefulSets' ordinals below spec.replicas, every pod, and every replica that has a volume claim, declared or not. A
// replica that is declared but was never created is not a member yet, so that growing costs no slack. One that is gone is still
// a member. A cluster without a state counts as declared, and so does one that was emptied. In a static cluster
// (DeclaresMembers) every declared replica is a member, created or not.
//
// A member whose pod is on a node has that node and the zone that was observed there; the zone is unknown if no label names it.
// Every other member has a node of its own. Its zone is the declared one, or else the one where it will probably come back.
func LiveLayout(t *Topology, states []ClusterState) Layout {
	l, pools := t.emptyLayout(), t.PoolNames()
	seen := map[string]ClusterState{}
	for _, s := range states {
		seen[s.Cluster] = s
	}
	for _, region := range t.Spec.Regions {
		for _, c := range region.Clusters {
			var members []Replica
			if state, ok := seen[c.Name]; ok && !(state.Empty() && Emptied(t, c.Name, states)) {
				members = t.membersIn(region.Name, c, state, pools)
			} else {
				members = append(t.replicasOf(region.Name, c), lingering(region.Name, c, states)...)
			}
			l.Members = append(l.Members, t.locateMembers(members, seen[c.Name])...)
			delete(seen, c.Name)
		}
	}
	l.Members = append(l.Members, t.undeclaredClusterMembers(states, seen, pools)...)
	return l
}

// undeclaredClusterMembers returns the members in clusters that are no longer in the topology. They vote until they are removed.
func (t *Topology) undeclaredClusterMembers(states []ClusterState, left map[string]ClusterState, pools []string) []Member {
	var out []Member
	for _, s := range states {
		if _, ok := left[s.Cluster]; !ok {
			continue
		}
		out = append(out, t.locateMembers(t.created(s.Region, Cluster{Name: s.Cluster}, s, pools), s)...)
	}
	slices.SortFunc(out, func(a, b Member) int { return a.ID.Compare(b.ID) })
	return out
}

// membersIn returns the members of a cluster that was seen.
func (t *Topology) membersIn(region string, c Cluster, state ClusterState, pools []string) []Replica {
	members := t.created(region, c, state, pools)
	if !t.DeclaresMembers() {
		return members
	}
	for _, r := range t.replicasOf(region, c) {
		if !slices.ContainsFunc(members, func(m Replica) bool { return m.ID == r.ID }) {
			members = append(members, r)
		}
	}
	slices.SortFunc(members, func(a, b Replica) int { return a.ID.Compare(b.ID) })
	return members
}

// created returns the replicas of a cluster that exist or have existed, by pool and ordinal. Volume claims count for the given
// pools, and for those that the cluster was seen to have.
func (t *Topology) created(region string, c Cluster, state ClusterState, pools []string) []Replica {
	ids := map[ReplicaID]bool{}
	for _, set := range state.StatefulSets {
		for ordinal := range set.Replicas {
			ids[ReplicaID{Cluster: c.Name, Pool: set.Name, Ordinal: ordinal}] = true
		}
	}
	for _, pod := range state.Pods {
		ids[pod.ID] = true
	}
	for _, id := range slices.Concat(Claimed(state, pools), state.Listed()) {
		ids[id] = true
	}
	for _, pool := range t.Pools(c) {
		for ordinal := range state.Record.Returns(pool) {
			ids[ReplicaID{Cluster: c.Name, Pool: pool.Name, Ordinal: ordinal}] = true
		}
	}
	var out []Replica
	for id := range ids {
		out = append(out, Replica{ID: id, Region: region, Zone: t.zoneOf(c, id)})
	}
	slices.SortFunc(out, func(a, b Replica) int { return a.ID.Compare(b.ID) })
	return out
}

// locateMembers assigns nodes and availability zones to one cluster's members. An unscheduled member is expected in the zone with the
// fewest members, because the scheduler spreads pods. An unknown zone would make the whole region count as one zone during a pod restart.
func (t *Topology) locateMembers(replicas []Replica, state ClusterState) []Member {
	taken := map[string]int{}
	for _, n := range state.Nodes {
		if zone := t.visibleZone(n.Zone); zone != "" && n.TakesPods() {
			taken[zone] = 0
		}
	}
	out := make([]Member, len(replicas))
	for i, r := range replicas {
		out[i] = t.locateMember(r, state)
	}
	if c, _ := t.ClusterByName(state.Cluster); !t.SetPerZone() {
		giveWay(out, slices.DeleteFunc(slices.Clone(c.Zones), func(zone string) bool {
			_, hasNode := taken[zone]
			return !hasNode && len(state.Nodes) > 0
		}))
	}
	for _, m := range out {
		taken[m.Zone]++
	}
	delete(taken, "")
	zones := slices.Sorted(maps.Keys(taken))
	for i := range out {
		if m := &out[i]; m.Node == "" && m.Zone == "" && len(zones) > 0 {
			m.Zone = slices.MinFunc(zones, func(a, b string) int { return cmp.Compare(taken[a], taken[b]) })
			taken[m.Zone]++
		}
	}
	return out
}

// giveWay moves each member without a node from the zone in which it is declared to one of these that has fewer members, if any has.
// Schedulers spread pods over the zones, but not in the order of their ordinals.
func giveWay(members []Member, zones []string) {
	taken := map[string]int{}
	for _, m := range members {
		taken[m.Zone]++
	}
	for i := range members {
		m := &members[i]
		if m.Node != "" || m.Zone == "" || len(zones) == 0 {
			continue
		}
		least := slices.MinFunc(zones, func(a, b string) int { return cmp.Compare(taken[a], taken[b]) })
		if taken[least] < taken[m.Zone]-1 {
			taken[m.Zone]--
			taken[least]++
			m.Zone = least
		}
	}
}

func (t *Topology) locateMember(r Replica, state ClusterState) Member {
	m := t.declaredMember(r)
	if pod := FindPod(state, r.ID); pod != nil && pod.Node != "" {
		m.Node, m.Zone = pod.Node, t.visibleZone(cmp.Or(pod.Zone, zoneOfNode(state, pod.Node)))
	}
	return m
}

// FindPod returns the replica's pod; nil if there is none. It looks at the place of the ordinal first: there the pod is if the
// cluster has one pool and all its pods.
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

func zoneOfNode(state ClusterState, node string) string {
	for _, n := range state.Nodes {
		if n.Name == node {
			return n.Zone
		}
	}
	return ""
}
