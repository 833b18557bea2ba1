package survival

import "slices"

// DisruptionBudget allows at most Allowed of its replicas to be evicted at the same time.
type DisruptionBudget struct {
	Replicas []ReplicaID
	Allowed  int
}

// EvictionsLosingQuorum returns a smallest set of replicas that the budgets allow to be evicted at the same time, and without which the
// layout has no quorum. It returns nil if there is none, or if the layout has no quorum model or no quorum to lose. No replica may be in
// several budgets, and a replica in none is never evicted.
//
// The budgets form a partition matroid and the placement rules a laminar one (see Layout), so the most voters that evictions can take from
// one group is a maximum flow: source → budget → zone → region → sink.
func (l Layout) EvictionsLosingQuorum(budgets []DisruptionBudget) []ReplicaID {
	if l.Model != ModelRanges && l.Model != ModelQuorumGroup || !l.FaultTolerance(nil).HasQuorum() {
		return nil
	}
	var smallest []ReplicaID
	for _, group := range append(l.baselineGroups(), l.withEachRule(l.limitingRules())...) {
		if evicted := group.groupEvictionsLosingQuorum(budgets); evicted != nil && (smallest == nil || len(evicted) < len(smallest)) {
			smallest = evicted
		}
	}
	return smallest
}

func (l Layout) groupEvictionsLosingQuorum(budgets []DisruptionBudget) []ReplicaID {
	margin := l.groupFaultTolerance(nil, 0).QuorumMargin
	p := newVoterPlacement(l)
	const source, sink, firstRegion = 0, 1, 2
	firstZone := firstRegion + len(p.zones)
	firstBudget := firstZone + len(p.regionOf)
	network := flowNetwork{edgesFrom: make([][]int, firstBudget+len(budgets))}
	for r, zones := range p.zones {
		network.addEdge(firstRegion+r, sink, p.regionCap[r])
		for _, z := range zones {
			network.addEdge(firstZone+z, firstRegion+r, p.zoneCap[z])
		}
	}
	budgetOf := map[ReplicaID]int{}
	for i, budget := range budgets {
		network.addEdge(source, firstBudget+i, budget.Allowed)
		for _, id := range budget.Replicas {
			budgetOf[id] = firstBudget + i
		}
	}
	edgeOf := map[ReplicaID]int{}
	for i, m := range p.members {
		if node, evictable := budgetOf[m.ID]; evictable {
			edgeOf[m.ID] = network.addEdge(node, firstZone+p.zone[i], 1)
		}
	}
	for range margin + 1 {
		if !network.augment(source, sink, make([]bool, len(network.edgesFrom))) {
			return nil
		}
	}
	return network.saturatedReplicas(edgeOf)
}

// flowNetwork is a residual graph. Edge e and its reverse e^1 are stored next to each other.
type flowNetwork struct {
	edgesFrom    [][]int // node → edges
	to, capacity []int   // by edge
}

func (n *flowNetwork) addEdge(from, to, capacity int) int {
	edge := len(n.to)
	n.to, n.capacity = append(n.to, to, from), append(n.capacity, capacity, 0)
	n.edgesFrom[from], n.edgesFrom[to] = append(n.edgesFrom[from], edge), append(n.edgesFrom[to], edge+1)
	return edge
}

// augment sends one more unit from a node to the sink, and reports whether there was a path (Ford and Fulkerson, 1956).
func (n *flowNetwork) augment(from, sink int, visited []bool) bool {
	if from == sink {
		return true
	}
	visited[from] = true
	for _, edge := range n.edgesFrom[from] {
		if n.capacity[edge] > 0 && !visited[n.to[edge]] && n.augment(n.to[edge], sink, visited) {
			n.capacity[edge]--
			n.capacity[edge^1]++
			return true
		}
	}
	return false
}

func (n *flowNetwork) saturatedReplicas(edgeOf map[ReplicaID]int) []ReplicaID {
	var out []ReplicaID
	for id, edge := range edgeOf {
		if n.capacity[edge] == 0 {
			out = append(out, id)
		}
	}
	slices.SortFunc(out, ReplicaID.Compare)
	return out
}
