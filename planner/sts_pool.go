package planner

import (
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// pool is one StatefulSet of a targetCluster.
type pool struct {
	cluster *targetCluster
	name    string
	want    int                       // replicas according to the topology
	live    *regions.StatefulSetState // nil if it does not exist; with orphaned pods, the one that a run will create
	// created is how many replicas were ever created: the live spec.replicas, plus those whose PVCs remain after a manual scale-down or
	// deletion of the StatefulSet.
	created int
	// members is how many replicas the database expects: those that were created, even if the topology now has fewer. For an emptied
	// cluster it is the topology's count. With static membership it is at least the topology's count, because a replica that was never
	// created is a member too.
	members int
	// isRead is set for the read replicas' pool, in which created and members count the live replicas that stay.
	isRead bool
	// staysReleased is set if the partition is released and the plan does not change the pool.
	staysReleased bool
	// templateChanged is set if the apply changes the live pod template.
	templateChanged bool
	template        map[string]any // the desired template, as far as it is known
	// targetRevision is the revision that has the desired template. It is empty if the controller has yet to create it.
	targetRevision string
	membershipChanges
}

func newPool(ps *planState, s *targetCluster, size regions.PoolSize) *pool {
	p := &pool{cluster: s, name: size.Name, want: size.Replicas, live: FindStatefulSet(s.state, size.Name)}
	p.isRead = ps.Topology.IsReadPool(p.name)
	if p.live == nil {
		p.live = p.adoptingStatefulSet(ps)
	}
	if p.live == nil && !p.isRead {
		p.live = p.statefulSetWithPreviousTemplate(ps)
	}
	if p.compareTemplates(ps); p.isRead {
		p.countReadReplicas()
		return p
	}
	p.created = max(p.liveReplicas(), countReplicasWithPVCs(s.state, size.Name, ps.Topology.Pools(s.spec)))
	p.members = max(p.created, s.state.Stored.ReplicasBeingRestored(size))
	switch {
	case ps.Topology.HasDynamicMembership() && s.state.Members != nil:
		p.members = max(p.created, p.countListedMembers())
	case s.emptied:
		p.members = p.want
	case ps.Topology.HasDynamicMembership() && ps.stage.IsInstalled():
		p.members = max(p.members, p.countListedMembers())
	case ps.Topology.HasStaticMembership() && ps.stage.IsInstalled() && !s.isUnavailable():
		p.members = max(p.members, p.want)
	}
	p.staysReleased = p.canStayReleased()
	return p
}

// countListedMembers returns the pool's highest ordinal in the database's member list, plus one.
func (p *pool) countListedMembers() int {
	n := 0
	for _, id := range p.cluster.state.ListedVoters() {
		if id.Pool == p.name {
			n = max(n, id.Ordinal+1)
		}
	}
	return n
}

// compareTemplates compares the live template with the desired one.
func (p *pool) compareTemplates(ps *planState) {
	if p.live == nil {
		return
	}
	p.targetRevision = p.live.UpdateRevision
	object := findStatefulSetObject(p.cluster.objects, p.name)
	if object == nil {
		return
	}
	if object.Live == nil {
		if FindStatefulSet(p.cluster.state, p.name) == nil { // it is recreated
			p.compareOrphanTemplates(ps, object)
		}
		return
	}
	live, after := podTemplate(comparableLiveObject(*object)), podTemplate(object.After)
	p.template, p.templateChanged = after, after != nil && !equalValues(live, after)
	switch {
	case p.templateChanged:
		p.targetRevision = findMatchingRevision(p.live.Revisions, after)
	case p.live.ObservedGeneration < p.live.Generation:
		// The status, including its update revision, is older than the spec.
		p.targetRevision = findMatchingRevision(p.live.Revisions, podTemplate(object.Live))
	}
}

// countReplicasWithPVCs returns the pool's highest ordinal that has a PVC, plus one, regardless of the topology. It returns 0 if there is
// no PVC.
func countReplicasWithPVCs(state regions.ClusterState, pool string, sizes []regions.PoolSize) int {
	names := lists.Map(sizes, func(size regions.PoolSize) string { return size.Name })
	n := 0
	for _, id := range regions.ReplicasWithPVCs(state, names) {
		if id.Pool == pool {
			n = max(n, id.Ordinal+1)
		}
	}
	return n
}

// liveReplicas returns the live spec.replicas, or 0 if there is no StatefulSet.
func (p *pool) liveReplicas() int {
	if p.live == nil {
		return 0
	}
	return p.live.Replicas
}

func (p *pool) replicaID(ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: p.cluster.name, Pool: p.name, Ordinal: ordinal}
}

func (p *pool) findPod(ordinal int) *regions.PodState {
	return FindPod(p.cluster.state, p.replicaID(ordinal))
}

// observe judges an orphaned pod by the StatefulSet that a run will create.
func (p *pool) observe(ordinal int) replicas.Replica {
	r := replicas.Of(p.cluster.state, p.replicaID(ordinal))
	r.Set = p.live
	return r
}

func (p *pool) isReady(ordinal int) bool { return p.observe(ordinal).IsUp() }

// revisionOf returns the revision that a replica runs, or would be recreated from.
func (p *pool) revisionOf(ordinal int) string {
	if r := p.observe(ordinal); r.IsLive() {
		return r.Pod.Revision
	}
	return p.live.CurrentRevision
}

func (p *pool) firstReplicas(n int) []regions.ReplicaID {
	out := make([]regions.ReplicaID, n)
	for i := range out {
		out[i] = p.replicaID(i)
	}
	return out
}

// outdatedOrdinals returns the ordinals that do not run the desired template, highest first, as in the controller's own updates. A
// missing or terminating pod counts too, unless it can only be recreated from the desired template: its template depends on the partition
// at that moment.
func (p *pool) outdatedOrdinals() []int {
	if p.live == nil || p.staysReleased {
		return nil
	}
	var out []int
	for ordinal := p.members - 1; ordinal >= 0; ordinal-- {
		if p.targetRevision == "" || p.revisionOf(ordinal) != p.targetRevision {
			out = append(out, ordinal)
		}
	}
	return out
}

// mayRestartAutomatically reports whether a healthy outdated replica is at or above the partition, so that its controller may restart it
// at any time, even while other replicas are down.
func (p *pool) mayRestartAutomatically() bool {
	return slices.ContainsFunc(p.outdatedOrdinals(), func(ordinal int) bool { return ordinal >= p.live.Partition && p.isReady(ordinal) })
}

func (p *pool) isPartitionReleased() bool {
	return p.live != nil && IsPartitionReleased(p.cluster.state, *p.live)
}

// canStayReleased reports whether the partition is released and the plan changes nothing in the pool. An update that was started outside
// quorate is left to the controller.
func (p *pool) canStayReleased() bool {
	s := p.cluster
	if !p.isPartitionReleased() || p.want != p.members || p.liveReplicas() != p.members {
		return false
	}
	object := findStatefulSetObject(s.objects, p.name)
	return object == nil || object.Rejected == "" && objectChange(s.name, *object) == nil
}

// wasDeletedWithPVCs reports whether the inventory lists the StatefulSet, but neither it nor any of its PVCs exists. All StatefulSets are
// created before the first replica starts.
func (p *pool) wasDeletedWithPVCs() bool {
	s := p.cluster
	return p.live == nil && p.created == 0 && p.want > 0 && slices.ContainsFunc(s.state.Stored.Inventory, func(ref regions.ObjectRef) bool {
		return ref.IsBuiltinKind("StatefulSet") && ref.Name == p.name
	})
}

// wasScaledManually reports whether another field manager set spec.replicas. A manager that sets a different value becomes the only
// owner, whereas a run that takes over the field shares it.
func (p *pool) wasScaledManually() bool {
	return p.live != nil && len(p.live.ReplicasManagers) > 0 && !slices.Contains(p.live.ReplicasManagers, RolloutManager)
}

func (p *pool) pvcNamesFromOrdinal(first int) []string {
	s := p.cluster
	var out []string
	for ordinal := first; ordinal < p.members; ordinal++ {
		for _, c := range s.state.PVCs {
			if regions.IsPVCOfReplica(s.state, c, p.replicaID(ordinal)) {
				out = append(out, c.Name)
			}
		}
	}
	return out
}
