package planner

import (
	"slices"

	"quorate.dev/quorate/regions"
)

// pool is one StatefulSet of a targetCluster.
type pool struct {
	site *site
	name string
	want int                       // replicas according to the topology
	live *regions.StatefulSetState // nil if it does not exist; with orphaned pods, the one that a run will create
	// created is how many replicas were ever created: the live spec.replicas, plus those whose PVCs remain after a manual scale-down or
	// deletion of the StatefulSet.
	created int
	// members is how many replicas the database expects: those that were created, even if the topology now has fewer. For an emptied
	// cluster it is the topology's count. With static membership it is at least the topology's count, because a replica that was never
	// created is a member too.
	members int
	// leftAlone is set if the partition is released and the plan does not change the pool.
	leftAlone bool
	// templateChanged is set if the apply changes the live pod template.
	templateChanged bool
	template        map[string]any // the desired template, as far as it is known
	// target is the revision that has the desired template. It is empty if the controller has yet to create it.
	target string
	moves
}

func newPool(pic *picture, s *site, size regions.PoolSize) *pool {
	p := &pool{site: s, name: size.Name, want: size.Replicas, live: FindSet(s.state, size.Name)}
	if p.live == nil {
		p.live = p.takenUp(pic)
	}
	if p.live == nil {
		p.live = p.asBefore(pic)
	}
	p.readTemplate(pic)
	p.created = max(p.replicas(), claimedReplicas(s.state, size.Name, pic.Topology.Pools(s.cluster)))
	p.members = max(p.created, s.state.Record.Returns(size))
	switch {
	case pic.Topology.RunsListMembers() && s.state.Members != nil:
		p.members = max(p.created, p.listed())
	case s.emptied:
		p.members = p.want
	case pic.Topology.RunsListMembers() && pic.initialised:
		p.members = max(p.members, p.listed())
	case pic.Topology.DeclaresMembers() && pic.initialised && !s.away():
		p.members = max(p.members, p.want)
	}
	p.leftAlone = p.leaveAlone()
	return p
}

// listed returns the pool's highest ordinal in the database's member list, plus one.
func (p *pool) listed() int {
	n := 0
	for _, id := range p.site.state.Listed() {
		if id.Pool == p.name {
			n = max(n, id.Ordinal+1)
		}
	}
	return n
}

// readTemplate compares the live template with the desired one.
func (p *pool) readTemplate(pic *picture) {
	if p.live == nil {
		return
	}
	p.target = p.live.UpdateRevision
	object := findSetObject(p.site.objects, p.name)
	if object == nil {
		return
	}
	if object.Live == nil {
		if FindSet(p.site.state, p.name) == nil { // it is recreated
			p.readTakenUp(pic, object)
		}
		return
	}
	live, after := podTemplate(comparableLive(*object)), podTemplate(object.After)
	p.template, p.templateChanged = after, after != nil && !equalValues(live, after)
	switch {
	case p.templateChanged:
		p.target = revisionOf(p.live.Revisions, after)
	case p.live.ObservedGeneration < p.live.Generation:
		// The status, including its update revision, is older than the spec.
		p.target = revisionOf(p.live.Revisions, podTemplate(object.Live))
	}
}

// claimedReplicas returns the pool's highest ordinal that has a PVC, plus one, regardless of the topology. It returns 0 if there is no
// PVC.
func claimedReplicas(state regions.ClusterState, pool string, sizes []regions.PoolSize) int {
	names := make([]string, len(sizes))
	for i, size := range sizes {
		names[i] = size.Name
	}
	n := 0
	for _, id := range regions.Claimed(state, names) {
		if id.Pool == pool {
			n = max(n, id.Ordinal+1)
		}
	}
	return n
}

// replicas returns the live spec.replicas, or 0 if there is no StatefulSet.
func (p *pool) replicas() int {
	if p.live == nil {
		return 0
	}
	return p.live.Replicas
}

func (p *pool) id(ordinal int) regions.ReplicaID {
	return regions.ReplicaID{Cluster: p.site.name, Pool: p.name, Ordinal: ordinal}
}

func (p *pool) pod(ordinal int) *regions.PodState { return FindPod(p.site.state, p.id(ordinal)) }

func (p *pool) serves(ordinal int) bool {
	pod := p.pod(ordinal)
	return pod != nil && pod.Up()
}

func (p *pool) firstReplicas(n int) []regions.ReplicaID {
	out := make([]regions.ReplicaID, n)
	for i := range out {
		out[i] = p.id(i)
	}
	return out
}

// outdated returns the ordinals that do not run the desired template, highest first, as in the controller's own updates. A missing or
// terminating pod counts too, unless it can only be recreated from the desired template: its template depends on the partition at that
// moment.
func (p *pool) outdated() []int {
	if p.live == nil || p.leftAlone {
		return nil
	}
	var out []int
	for ordinal := p.members - 1; ordinal >= 0; ordinal-- {
		revision := p.live.CurrentRevision
		if pod := p.pod(ordinal); pod != nil && !pod.Terminating {
			revision = pod.Revision
		}
		if p.target == "" || revision != p.target {
			out = append(out, ordinal)
		}
	}
	return out
}

// rollsByItself reports whether a healthy outdated replica is at or above the partition, so that its controller may restart it at any
// time, even while other replicas are down.
func (p *pool) rollsByItself() bool {
	return slices.ContainsFunc(p.outdated(), func(ordinal int) bool { return ordinal >= p.live.Partition && p.serves(ordinal) })
}

func (p *pool) released() bool { return p.live != nil && Released(p.site.state, *p.live) }

// leaveAlone reports whether the partition is released and the plan changes nothing in the pool. An update that was started outside
// quorate is left to the controller.
func (p *pool) leaveAlone() bool {
	s := p.site
	if !p.released() || p.want != p.members || p.replicas() != p.members {
		return false
	}
	object := findSetObject(s.objects, p.name)
	return object == nil || object.Rejected == "" && objectChange(s.name, *object) == nil
}

// deleted reports whether the inventory lists the StatefulSet, but neither it nor any of its PVCs exists. All StatefulSets are created
// before the first replica starts.
func (p *pool) deleted() bool {
	s := p.site
	return p.live == nil && p.created == 0 && p.want > 0 && slices.ContainsFunc(s.state.Record.Inventory, func(ref regions.ObjectRef) bool {
		return ref.Is("StatefulSet") && ref.Name == p.name
	})
}

// byHand reports whether another field manager set spec.replicas. A manager that sets a different value becomes the only owner, whereas a
// run that takes over the field shares it.
func (p *pool) byHand() bool {
	return p.live != nil && len(p.live.ReplicasManagers) > 0 && !slices.Contains(p.live.ReplicasManagers, RolloutManager)
}

func (p *pool) claimsFrom(first int) []string {
	s := p.site
	var out []string
	for ordinal := first; ordinal < p.members; ordinal++ {
		for _, c := range s.state.Claims {
			if regions.ClaimOf(s.state, c, p.id(ordinal)) {
				out = append(out, c.Name)
			}
		}
	}
	return out
}
