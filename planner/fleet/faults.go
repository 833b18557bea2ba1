package fleet

import (
	"context"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// faultsPort injects failures as a drill does on real clusters.
type faultsPort struct{ *run }

// failure is the failure that a drill has injected into a cluster.
type failure struct {
	away    []regions.ReplicaID
	cut     []regions.ReplicaID // replicas that cannot open connections to the others
	lacks   planner.Fault       // the dependency that no replica can reach, if any
	renewed time.Time
}

// faultPatience is how long a failure lasts unless it is renewed.
const faultPatience = time.Minute

func (p faultsPort) Begin(ctx context.Context, cluster string, fault planner.Fault, replicas []regions.ReplicaID) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "fault", func() error {
		p.permitted(cluster, "fault")
		if fault == planner.FaultRestart {
			for _, id := range replicas {
				if q := c.pods[id.Pod()]; q != nil {
					q.remove(q, "hand")
				}
				if c.failure != nil && slices.Contains(c.failure.cut, id) {
					p.played.isolate(id)
				}
			}
			return nil
		}
		if c.failure != nil {
			return nil
		}
		c.failure = &failure{away: replicas, renewed: p.now()}
		for _, id := range replicas {
			c.strand(id)
		}
		c.expire(c.failure, faultPatience)
		return nil
	})
}

// Cut blocks traffic from a cluster's replicas. It has no effect if the simulated network ignores NetworkPolicies.
func (p faultsPort) Cut(ctx context.Context, cluster string, fault planner.Fault, beyond []string) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "cut", func() error {
		p.permitted(cluster, "cut")
		if c.failure != nil {
			return nil
		}
		c.failure = &failure{renewed: p.now()}
		c.expire(c.failure, faultPatience)
		switch {
		case p.opts.unguarded:
		case fault == planner.FaultIsolate:
			p.isolate(c, beyond)
		default:
			c.failure.lacks = fault
		}
		return nil
	})
}

// isolate isolates a cluster only if a majority of the replicas is in the blocked address ranges.
func (p faultsPort) isolate(c *cluster, from []string) {
	beyond, all := 0, p.topology.Replicas()
	for _, r := range all {
		if other, _ := p.topology.ClusterByName(r.ID.Cluster); slices.ContainsFunc(other.PodCIDRs, func(cidr string) bool {
			return slices.Contains(from, cidr)
		}) {
			beyond++
		}
	}
	for _, r := range all {
		if r.ID.Cluster == c.name && beyond > len(all)/2 {
			c.failure.cut = append(c.failure.cut, r.ID)
			if !p.opts.lingering {
				p.played.isolate(r.ID)
			}
		}
	}
}

// expire reverts a failure that is not renewed in time.
func (c *cluster) expire(f *failure, left time.Duration) {
	c.after(left, func() {
		switch due := faultPatience - c.since(f.renewed); {
		case c.failure != f:
		case due > 0:
			c.expire(f, due)
		default:
			c.mend()
		}
	})
}

func (c *cluster) mend() {
	if c.failure == nil {
		return
	}
	for _, id := range c.failure.away {
		c.land(id)
	}
	for _, id := range c.failure.cut {
		delete(c.database.cut, id)
	}
	c.failure = nil
}

func (p faultsPort) Renew(ctx context.Context, cluster string) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "renew-fault", func() error {
		if c.failure != nil {
			c.failure.renewed = p.now()
		}
		return nil
	})
}

func (p faultsPort) End(ctx context.Context, cluster string) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "end-fault", func() error { c.mend(); return nil })
}
