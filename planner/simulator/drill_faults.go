package simulator

import (
	"context"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// faultsPort injects failures as a drill does on real clusters.
type faultsPort struct{ *simulatedRun }

// injectedFault is the failure that a drill has injected into a cluster.
type injectedFault struct {
	stopped     []regions.ReplicaID
	partitioned []regions.ReplicaID // replicas that cannot open connections to the others
	blocked     planner.Fault       // the dependency that no replica can reach, if any
	blocksPods  bool                // no pod can be created, as with the drill's ResourceQuota
	renewed     time.Time
}

// faultTTL is how long a failure lasts unless it is renewed.
const faultTTL = time.Minute

func (p faultsPort) Begin(ctx context.Context, cluster string, fault planner.Fault, replicas []regions.ReplicaID) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "fault", func() error {
		p.checkLockAndIntent(cluster, "fault")
		if fault == planner.FaultRestart {
			for _, id := range replicas {
				if q := c.pods[id.Pod()]; q != nil {
					q.terminatePod(q, "hand")
				}
				if c.drillFault != nil && slices.Contains(c.drillFault.partitioned, id) {
					p.sim.fakeDB.isolateReplica(id)
				}
			}
			return nil
		}
		if c.drillFault != nil {
			return nil
		}
		c.drillFault = &injectedFault{stopped: replicas, blocksPods: true, renewed: p.sim.now()}
		for _, id := range replicas {
			c.failNode(id)
		}
		c.scheduleFaultExpiry(c.drillFault, faultTTL)
		return nil
	})
}

// Cut blocks traffic from a cluster's replicas. It has no effect if the simulated network ignores NetworkPolicies.
func (p faultsPort) Cut(ctx context.Context, cluster string, fault planner.Fault, blockedCIDRs []string) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "cut", func() error {
		p.checkLockAndIntent(cluster, "cut")
		if c.drillFault != nil {
			return nil
		}
		c.drillFault = &injectedFault{renewed: p.sim.now()}
		c.scheduleFaultExpiry(c.drillFault, faultTTL)
		switch {
		case p.sim.opts.ignoreNetworkPolicy:
		case fault == planner.FaultIsolate:
			p.partitionCluster(c, blockedCIDRs)
		default:
			c.drillFault.blocked = fault
		}
		return nil
	})
}

// partitionCluster isolates a cluster only if a majority of the replicas is in the blocked address ranges.
func (p faultsPort) partitionCluster(c *fakeCluster, blockedCIDRs []string) {
	blocked, all := 0, p.sim.topology.Replicas()
	for _, r := range all {
		if other, _ := p.sim.topology.ClusterByName(r.ID.Cluster); slices.ContainsFunc(other.PodCIDRs, func(cidr string) bool {
			return slices.Contains(blockedCIDRs, cidr)
		}) {
			blocked++
		}
	}
	for _, r := range all {
		if r.ID.Cluster == c.name && blocked > len(all)/2 {
			c.drillFault.partitioned = append(c.drillFault.partitioned, r.ID)
			if !p.sim.opts.connectionsSurvive {
				p.sim.fakeDB.isolateReplica(r.ID)
			}
		}
	}
}

// scheduleFaultExpiry reverts a failure that is not renewed in time.
func (c *fakeCluster) scheduleFaultExpiry(f *injectedFault, remaining time.Duration) {
	c.runAfter(remaining, func() {
		switch due := faultTTL - c.sim.since(f.renewed); {
		case c.drillFault != f:
		case due > 0:
			c.scheduleFaultExpiry(f, due)
		default:
			c.revertFault()
		}
	})
}

func (c *fakeCluster) revertFault() {
	if c.drillFault == nil {
		return
	}
	for _, id := range c.drillFault.stopped {
		c.recoverNode(id)
	}
	for _, id := range c.drillFault.partitioned {
		delete(c.sim.database.partitioned, id)
	}
	if c.drillFault.blocksPods {
		for _, s := range c.sortedStatefulSets() {
			s.enqueueSync()
		}
	}
	c.drillFault = nil
	c.sim.updateAvailability()
}

func (p faultsPort) Renew(ctx context.Context, cluster string) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "renew-fault", func() error {
		if c.drillFault != nil {
			c.drillFault.renewed = p.sim.now()
		}
		return nil
	})
}

func (p faultsPort) Revert(ctx context.Context, cluster string) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "end-fault", func() error { c.revertFault(); return nil })
}
