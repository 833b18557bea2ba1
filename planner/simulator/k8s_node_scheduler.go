package simulator

import (
	"strconv"
	"time"

	"quorate.dev/quorate/regions"
)

// noNode is the node of an unscheduled pod.
const noNode = -1

func nodeName(c *fakeCluster, i int) string { return c.name + "-node-" + strconv.Itoa(i) }

// nodeZone assigns nodes round-robin to the topology's availability zones.
func (c *fakeCluster) nodeZone(i int) string {
	zones := c.clusterSpec().Zones
	if len(zones) == 0 {
		return c.region + "-a"
	}
	return zones[i%len(zones)]
}

// nodeCount is at least four, which leaves most clusters a spare node.
func (c *fakeCluster) nodeCount() int {
	n := 4
	for _, p := range c.pods {
		n = max(n, p.originalNode()+1, p.node+1)
	}
	return n
}

func (c *fakeCluster) nodeStates() []regions.NodeState {
	lostSince := map[int]time.Time{}
	for _, p := range c.pods {
		if p.isOnLostNode() {
			lostSince[p.node] = p.unreadySince
		}
	}
	out := make([]regions.NodeState, c.nodeCount())
	for i := range out {
		_, cordoned := c.cordoned[i]
		since, isLost := lostSince[i]
		out[i] = regions.NodeState{
			Name: nodeName(c, i), Zone: c.nodeZone(i), Region: c.region, Ready: !isLost && !c.outOfService[i], Cordoned: cordoned,
			Unreachable: isLost || c.outOfService[i], OutOfService: c.outOfService[i], NotReadySince: since,
		}
	}
	return out
}

func (c *fakeCluster) setCordoned(node int, on bool) {
	c.sim.logf("%s cordoned: %t", nodeName(c, node), on)
	if c.cordoned == nil {
		c.cordoned = map[int]time.Time{}
	}
	delete(c.cordoned, node)
	if on {
		c.cordoned[node] = c.sim.now()
	}
	c.recordChange()
	c.schedulePendingPods()
}

func (c *fakeCluster) schedulePendingPods() {
	for _, p := range c.sortedPods() {
		if p.node == noNode && !p.terminating && c.sim.dataVolumeOf(p.id) != nil {
			p.assignNode()
		}
	}
}

// assignNode schedules a new pod, preferring its original node.
func (p *fakePod) assignNode() {
	p.node = noNode
	switch {
	case p.isVolumeUnavailable():
	case p.isOnLostNode() || p.nodeFilterReason(p.originalNode()) == "":
		p.node = p.originalNode()
	default:
		for i := range p.nodeCount() {
			if p.nodeFilterReason(i) == "" {
				p.node = i
				break
			}
		}
	}
	p.waiting = ""
	if p.node == noNode {
		p.waiting = "Unschedulable"
		p.recordChange()
		return
	}
	p.recordChange()
	p.runOnNodeAfter(p.sim.randomDelay(p.sim.opts.startTime), p.startContainer)
}

// nodeFilterReason returns why a node cannot take the pod, or "". The pod's volume is in the zone of its original node, and no two
// replicas share a node.
func (p *fakePod) nodeFilterReason(node int) string {
	if p.nodeZone(node) != p.nodeZone(p.originalNode()) {
		return "where its volume cannot be mounted"
	}
	if disk := p.sim.dataVolumeOf(p.id); disk != nil && disk.onlyNode != "" && disk.onlyNode != nodeName(p.fakeCluster, node) {
		return "where its volume cannot be mounted"
	}
	if p.outOfService[node] {
		return regions.FilterNotReady
	}
	for _, other := range p.pods {
		switch {
		case other.node != node:
		case other.id != p.id:
			return "with a pod that its anti-affinity excludes"
		case other.isOnLostNode():
			return regions.FilterNotReady
		}
	}
	if _, cordoned := p.cordoned[node]; cordoned {
		return regions.FilterCordoned
	}
	return ""
}

// schedulability returns where the pod could run if it were recreated.
func (p *fakePod) schedulability() *regions.Schedulability {
	if p.nodeFilterReason(p.node) == "" {
		return &regions.Schedulability{Node: nodeName(p.fakeCluster, p.node)}
	}
	reasons := map[string]string{}
	for i := range p.nodeCount() {
		reasons[nodeName(p.fakeCluster, i)] = p.nodeFilterReason(i)
	}
	return regions.NewSchedulability(nodeName(p.fakeCluster, p.node), reasons)
}

// checkReschedulable checks that no run takes down a replica that cannot be rescheduled, unless the user said to expect new nodes. A node
// that was cordoned after the decision is not a violation.
func (i *invariantChecker) checkReschedulable(p *fakePod) {
	place := p.schedulability()
	if place.Node != "" || i.sim.expectsNodes[p.lastWriter] {
		return
	}
	for _, since := range p.cordoned {
		if since.After(p.lastWritten.Add(-2 * time.Second)) {
			return
		}
	}
	i.reportViolation("%s was taken down, but could not be rescheduled on any node: %s", p.id, place)
}
