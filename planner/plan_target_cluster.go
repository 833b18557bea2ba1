package planner

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// targetCluster is one cluster of the topology, with its observed state.
type targetCluster struct {
	name    string
	region  string
	spec    regions.Cluster
	desired []map[string]any
	state   regions.ClusterState
	objects []regions.ObjectState
	pools   []*pool
	// observation is the raw observation, even if the cluster is unavailable.
	observation Observation
	// unavailable is the reason why the plan skips the cluster, if any. If it is set, state and objects are empty.
	unavailable UnavailableReason
	// emptied is set if the cluster once had replicas and now has no objects.
	emptied bool
	// beingRemoved is set if the topology file no longer lists the cluster.
	beingRemoved bool
	// keepsVolumes is set if a rollback keeps volumeClaimTemplates that differ from the restored topology.
	keepsVolumes bool
	// destroyed is set if the plan destroys the deployment.
	destroyed bool
}

func newTargetCluster(ps *planState, c regions.Cluster) *targetCluster {
	observed := ps.observationOf(c.Name)
	s := &targetCluster{
		name: c.Name, region: ps.Topology.RegionOf(c.Name), spec: c, desired: ps.Desired[c.Name],
		state: observed.State, objects: observed.Objects, observation: observed, unavailable: ps.unavailableReason(observed),
		beingRemoved: c.IsBeingRemoved,
	}
	if s.isUnavailable() {
		s.state, s.objects = regions.ClusterState{Cluster: c.Name}, nil
	}
	if ps.IsRollback {
		s.keepLivePVCTemplates()
	}
	s.emptied = regions.IsClusterEmptied(ps.Topology, c.Name, ps.clusterStates) && !s.hasNoListedMembers(ps)
	for _, size := range ps.Topology.Pools(c) {
		s.pools = append(s.pools, newPool(ps, s, size))
	}
	return s
}

// hasNoListedMembers reports whether the database is known to have no member in the cluster, as after a run that crashed early while
// adding it.
func (s *targetCluster) hasNoListedMembers(ps *planState) bool {
	return ps.Topology.HasDynamicMembership() && s.state.Members != nil && len(s.state.ListedVoters()) == 0
}

// isUnavailable reports whether the plan skips the cluster and counts its replicas as down.
func (s *targetCluster) isUnavailable() bool { return s.unavailable != "" }

func (s *targetCluster) desiredReplicas() []regions.ReplicaID {
	return lists.FlatMap(s.pools, func(p *pool) []regions.ReplicaID { return p.firstReplicas(p.want) })
}

func (s *targetCluster) hasCreatedReplicas() bool {
	return slices.ContainsFunc(s.pools, func(p *pool) bool { return p.created > 0 })
}

func (s *targetCluster) hasNodeInZone(zone string) bool {
	return slices.ContainsFunc(s.state.Nodes, func(n regions.NodeState) bool { return n.Zone == zone && n.IsSchedulable() })
}

// desiredRefs returns the references of the desired objects, sorted.
func (s *targetCluster) desiredRefs() []regions.ObjectRef {
	out := lists.Map(s.desired, RefOf)
	slices.SortFunc(out, regions.ObjectRef.Compare)
	return out
}

func (s *targetCluster) objectsDroppedFromOverlay() []regions.ObjectRef {
	desired := s.desiredRefs()
	var out []regions.ObjectRef
	for _, ref := range s.state.Stored.Inventory {
		if !slices.ContainsFunc(desired, func(other regions.ObjectRef) bool { return sameObject(other, ref) }) {
			out = append(out, ref)
		}
	}
	return out
}

func (s *targetCluster) desiredStatefulSet(name string) map[string]any {
	for _, object := range s.desired {
		if ref := RefOf(object); ref.IsBuiltinKind("StatefulSet") && ref.Name == name {
			return object
		}
	}
	return nil
}
