package fleet

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// lose must be called with the mutex held.
func (f *Fleet) lose(l Loss) {
	f.disturb(l, true)
	for _, id := range l.Replicas {
		c := f.clusters[id.Cluster]
		if p := c.pods[id.Pod()]; l.Part == PartReplica && p != nil {
			p.remove(p, "hand")
		}
		if l.Part != PartReplica {
			c.strand(id)
		}
	}
}

func (f *Fleet) giveBack(l Loss) {
	f.disturb(l, false)
	for _, id := range l.Replicas {
		f.clusters[id.Cluster].land(id)
	}
}

// disturb records the start or end of a failure, and makes its clusters unreachable or reachable again.
func (f *Fleet) disturb(l Loss, lost bool) {
	f.logf("%s lost: %t", l, lost)
	f.lastForeignChange = f.now()
	for _, name := range l.Clusters {
		f.silence(name, lost)
	}
}

func (f *Fleet) silence(name string, silent bool) {
	f.logf("%s silent: %t", name, silent)
	f.lastForeignChange = f.now()
	f.clusters[name].silent = silent
	f.clusters[name].touch()
}

// strand takes a replica's node down. The pod is not replaced, and the kubelet's actions are deferred until the node recovers.
func (c *cluster) strand(id regions.ReplicaID) {
	if c.stranded == nil {
		c.stranded = map[regions.ReplicaID][]func(){}
	}
	c.stranded[id] = []func(){}
	if p := c.pods[id.Pod()]; p != nil {
		p.ready = false
		c.played.left(id)
	}
	c.touch()
}

func (c *cluster) land(id regions.ReplicaID) {
	waiting := c.stranded[id]
	delete(c.stranded, id)
	for _, do := range waiting {
		c.after(c.some(c.opts.startTime), do)
	}
	if p := c.pods[id.Pod()]; p != nil && p.phase == "Running" && !p.terminating {
		p.becomeReady()
	}
	c.touch()
}

// later runs a kubelet action after a delay, or once the node has recovered.
func (p *pod) later(d time.Duration, do func()) {
	p.after(d, func() {
		if waiting, away := p.stranded[p.id]; away {
			p.stranded[p.id] = append(waiting, do)
			return
		}
		do()
	})
}

func (p *pod) away() bool { return p.isAway(p.id) }

func (f *Fleet) isAway(id regions.ReplicaID) bool {
	_, away := f.clusters[id.Cluster].stranded[id]
	return away
}

func (f *Fleet) anyAway() bool {
	return slices.ContainsFunc(f.names(), func(name string) bool { return len(f.clusters[name].stranded) > 0 })
}
