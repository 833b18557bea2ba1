package simulator

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// injectFailure must be called with the mutex held.
func (f *Simulator) injectFailure(l Failure) {
	f.setFailureActive(l, true)
	for _, id := range l.Replicas {
		c := f.clusters[id.Cluster]
		if p := c.pods[id.Pod()]; l.Part == DomainReplica && p != nil {
			p.terminatePod(p, "hand")
		}
		if l.Part != DomainReplica {
			c.failNode(id)
		}
	}
}

func (f *Simulator) revertFailure(l Failure) {
	f.setFailureActive(l, false)
	for _, id := range l.Replicas {
		f.clusters[id.Cluster].recoverNode(id)
	}
}

// setFailureActive records the start or end of a failure, and makes its clusters unreachable or reachable again.
func (f *Simulator) setFailureActive(l Failure, lost bool) {
	f.logf("%s lost: %t", l, lost)
	f.lastExternalChange = f.now()
	for _, name := range l.Clusters {
		f.setUnreachable(name, lost)
	}
}

func (f *Simulator) setUnreachable(name string, unreachable bool) {
	f.logf("%s silent: %t", name, unreachable)
	f.lastExternalChange = f.now()
	f.clusters[name].apiUnreachable = unreachable
	f.clusters[name].recordChange()
}

// failNode takes a replica's node down. The pod is not replaced, and the kubelet's actions are deferred until the node recovers.
func (c *fakeCluster) failNode(id regions.ReplicaID) {
	if c.lostNodes == nil {
		c.lostNodes = map[regions.ReplicaID][]func(){}
	}
	c.lostNodes[id] = []func(){}
	if p := c.pods[id.Pod()]; p != nil {
		p.ready, p.unreadySince = false, c.sim.now()
		c.sim.databaseOf(id).onReplicaDown(id)
	}
	c.recordChange()
}

func (c *fakeCluster) recoverNode(id regions.ReplicaID) {
	waiting := c.lostNodes[id]
	delete(c.lostNodes, id)
	for _, do := range waiting {
		c.runAfter(c.sim.randomDelay(c.sim.opts.startTime), do)
	}
	if p := c.pods[id.Pod()]; p != nil && p.phase == "Running" && !p.terminating {
		p.scheduleReadinessProbe()
	}
	c.recordChange()
}

// runOnNodeAfter runs a kubelet action after a delay, or once the node has recovered.
func (p *fakePod) runOnNodeAfter(d time.Duration, do func()) {
	p.runAfter(d, func() {
		if waiting, lost := p.lostNodes[p.id]; lost {
			p.lostNodes[p.id] = append(waiting, do)
			return
		}
		do()
	})
}

func (p *fakePod) isOnLostNode() bool { return p.sim.isNodeLost(p.id) }

func (f *Simulator) isNodeLost(id regions.ReplicaID) bool {
	_, lost := f.clusters[id.Cluster].lostNodes[id]
	return lost
}

func (f *Simulator) isAnyNodeLost() bool {
	return slices.ContainsFunc(f.clusterNames(), func(name string) bool { return len(f.clusters[name].lostNodes) > 0 })
}
