package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// site is one cluster of the topology, with its observed state.
type site struct {
	name    string
	region  string
	cluster regions.Cluster
	desired []map[string]any
	state   regions.ClusterState
	objects []regions.ObjectState
	pools   []*pool
	// answer is the raw observation, even if the cluster is unavailable.
	answer Observation
	// absent is the reason why the plan skips the cluster, if any. If it is set, state and objects are empty.
	absent Absence
	// emptied is set if the cluster once had replicas and now has no objects.
	emptied bool
	// leaves is set if the topology file no longer lists the cluster.
	leaves bool
	// keepsVolumes is set if a rollback keeps volumeClaimTemplates that differ from the restored topology.
	keepsVolumes bool
	// destroyed is set if the plan destroys the deployment.
	destroyed bool
}

func newSite(pic *picture, c regions.Cluster) *site {
	seen := pic.seen(c.Name)
	s := &site{
		name: c.Name, region: pic.Topology.RegionOf(c.Name), cluster: c, desired: pic.Desired[c.Name],
		state: seen.State, objects: seen.Objects, answer: seen, absent: pic.absence(seen), leaves: c.Leaves,
	}
	if s.away() {
		s.state, s.objects = regions.ClusterState{Cluster: c.Name}, nil
	}
	if pic.GoesBack {
		s.keepVolumes()
	}
	s.emptied = regions.Emptied(pic.Topology, c.Name, pic.answers) && !s.unlisted(pic)
	for _, size := range pic.Topology.Pools(c) {
		s.pools = append(s.pools, newPool(pic, s, size))
	}
	return s
}

// unlisted reports whether the database is known to have no member in the cluster, as after a run that crashed early while adding it.
func (s *site) unlisted(pic *picture) bool {
	return pic.Topology.RunsListMembers() && s.state.Members != nil && len(s.state.Listed()) == 0
}

// away reports whether the plan skips the cluster and counts its replicas as down.
func (s *site) away() bool { return s.absent != "" }

func (s *site) wanted() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, p := range s.pools {
		out = append(out, p.firstReplicas(p.want)...)
	}
	return out
}

func (s *site) started() bool {
	return slices.ContainsFunc(s.pools, func(p *pool) bool { return p.created > 0 })
}

func (s *site) hasNodeIn(zone string) bool {
	return slices.ContainsFunc(s.state.Nodes, func(n regions.NodeState) bool { return n.Zone == zone && n.TakesPods() })
}

// desiredRefs returns the references of the desired objects, sorted.
func (s *site) desiredRefs() []regions.ObjectRef {
	var out []regions.ObjectRef
	for _, o := range s.desired {
		out = append(out, RefOf(o))
	}
	slices.SortFunc(out, regions.ObjectRef.Compare)
	return out
}

func (s *site) dropped() []regions.ObjectRef {
	desired := s.desiredRefs()
	var out []regions.ObjectRef
	for _, ref := range s.state.Record.Inventory {
		if !slices.ContainsFunc(desired, func(d regions.ObjectRef) bool { return sameObject(d, ref) }) {
			out = append(out, ref)
		}
	}
	return out
}

func (s *site) desiredSet(name string) map[string]any {
	for _, object := range s.desired {
		if ref := RefOf(object); ref.Is("StatefulSet") && ref.Name == name {
			return object
		}
	}
	return nil
}
