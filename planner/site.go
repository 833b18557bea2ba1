package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// site is one cluster of the topology, together with what was seen of it.
type site struct {
	name    string
	region  string
	cluster regions.Cluster
	desired []map[string]any
	state   regions.ClusterState
	objects []regions.ObjectState
	pools   []*pool
	// answer is everything that was seen of it, or why nothing was.
	answer Observation
	// absent says why the plan leaves the cluster alone; empty: it does not. If it is set, state and objects are empty.
	absent Absence
	// emptied: the cluster had replicas before and has nothing now.
	emptied bool
	// leaves: the topology's file no longer has the cluster, so that all its replicas leave.
	leaves bool
	// keepsVolumes: a rollback leaves volume templates as they are, although it goes back to a topology with others.
	keepsVolumes bool
	// destroyed: the plan takes the deployment out of all clusters.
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

// unlisted reports whether the database is known to have no member in the cluster: a run that was adding it died early.
func (s *site) unlisted(pic *picture) bool {
	return pic.Topology.RunsListMembers() && s.state.Members != nil && len(s.state.Listed()) == 0
}

// away reports whether the plan leaves the cluster alone and counts its replicas as down.
func (s *site) away() bool { return s.absent != "" }

// wanted returns the replicas that the topology asks for in the cluster.
func (s *site) wanted() []regions.ReplicaID {
	var out []regions.ReplicaID
	for _, p := range s.pools {
		out = append(out, p.firstReplicas(p.want)...)
	}
	return out
}

// started reports whether any replica of the site was ever created.
func (s *site) started() bool {
	return slices.ContainsFunc(s.pools, func(p *pool) bool { return p.created > 0 })
}

func (s *site) hasNodeIn(zone string) bool {
	return slices.ContainsFunc(s.state.Nodes, func(n regions.NodeState) bool { return n.Zone == zone && n.TakesPods() })
}

// desiredRefs returns the references of the site's desired objects, sorted.
func (s *site) desiredRefs() []regions.ObjectRef {
	var out []regions.ObjectRef
	for _, o := range s.desired {
		out = append(out, RefOf(o))
	}
	slices.SortFunc(out, regions.ObjectRef.Compare)
	return out
}

// dropped returns the recorded objects that the overlay no longer has.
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

// desiredSet returns the overlay's StatefulSet of that name, or nil if it has none.
func (s *site) desiredSet(name string) map[string]any {
	for _, object := range s.desired {
		if ref := RefOf(object); ref.Is("StatefulSet") && ref.Name == name {
			return object
		}
	}
	return nil
}
