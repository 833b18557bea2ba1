package fleet

import (
	"strconv"
	"time"

	"quorate.dev/quorate/regions"
)

// nowhere is the node of an unscheduled pod.
const nowhere = -1

func nodeName(c *cluster, i int) string { return c.name + "-node-" + strconv.Itoa(i) }

// zone assigns nodes round-robin to the topology's availability zones.
func (c *cluster) zone(i int) string {
	zones := c.declared().Zones
	if len(zones) == 0 {
		return c.region + "-a"
	}
	return zones[i%len(zones)]
}

// nodeCount is at least four, which leaves most clusters a spare node.
func (c *cluster) nodeCount() int {
	n := 4
	for _, p := range c.pods {
		n = max(n, p.seat()+1, p.node+1)
	}
	return n
}

func (c *cluster) nodes() []regions.NodeState {
	lost := map[int]bool{}
	for _, p := range c.pods {
		lost[p.node] = lost[p.node] || p.away()
	}
	var out []regions.NodeState
	for i := range c.nodeCount() {
		_, cordoned := c.cordoned[i]
		out = append(out, regions.NodeState{Name: nodeName(c, i), Zone: c.zone(i), Region: c.region, Ready: !lost[i], Cordoned: cordoned})
	}
	return out
}

func (c *cluster) cordon(node int, on bool) {
	c.logf("%s cordoned: %t", nodeName(c, node), on)
	if c.cordoned == nil {
		c.cordoned = map[int]time.Time{}
	}
	delete(c.cordoned, node)
	if on {
		c.cordoned[node] = c.now()
	}
	c.touch()
	c.schedule()
}

func (c *cluster) schedule() {
	for _, p := range c.sortedPods() {
		if p.node == nowhere && !p.terminating && c.diskOf(p.id) != nil {
			p.settle()
		}
	}
}

// settle schedules a new pod, preferring its original node.
func (p *pod) settle() {
	p.node = nowhere
	switch {
	case p.lacksDisk():
	case p.away() || p.bar(p.seat()) == "":
		p.node = p.seat()
	default:
		for i := range p.nodeCount() {
			if p.bar(i) == "" {
				p.node = i
				break
			}
		}
	}
	p.waiting = ""
	if p.node == nowhere {
		p.waiting = "Unschedulable"
		p.touch()
		return
	}
	p.touch()
	p.later(p.some(p.opts.startTime), p.start)
}

// bar returns why a node cannot take the pod, or "". The pod's volume is in the zone of its original node, and no two replicas share a
// node.
func (p *pod) bar(node int) string {
	if p.zone(node) != p.zone(p.seat()) {
		return "where its volume cannot be mounted"
	}
	for _, other := range p.pods {
		switch {
		case other.node != node:
		case other.id != p.id:
			return "with a pod that its anti-affinity excludes"
		case other.away():
			return regions.BarNotReady
		}
	}
	if _, cordoned := p.cordoned[node]; cordoned {
		return regions.BarCordoned
	}
	return ""
}

// place returns where the pod could run if it were recreated.
func (p *pod) place() *regions.Place {
	if p.bar(p.node) == "" {
		return &regions.Place{Node: nodeName(p.cluster, p.node)}
	}
	bars := map[string]string{}
	for i := range p.nodeCount() {
		bars[nodeName(p.cluster, i)] = p.bar(i)
	}
	return regions.NewPlace(nodeName(p.cluster, p.node), bars)
}

// checkNode checks that no run takes down a replica that cannot be rescheduled, unless the user said to expect new nodes. A node that was
// cordoned after the decision is not a violation.
func (i *invariants) checkNode(p *pod) {
	place := p.place()
	if place.Node != "" || i.expecting[p.lastWriter] {
		return
	}
	for _, since := range p.cordoned {
		if since.After(p.lastWritten.Add(-2 * time.Second)) {
			return
		}
	}
	i.violation("%s was taken down, but could not be rescheduled on any node: %s", p.id, place)
}
