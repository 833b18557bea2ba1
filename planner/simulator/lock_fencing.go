package simulator

import (
	"context"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

type fencePort struct{ *simulatedRun }

func (p fencePort) Term(ctx context.Context, cluster, holder string) (regions.Term, error) {
	var term regions.Term
	c := p.sim.clusters[cluster]
	err := p.sendWrite(ctx, c, "term", func() error {
		if !drains.ParseHolder(c.lease.holder).Includes(holder) {
			return leaseHeldError{c.lease.holder}
		}
		term = c.term
		return nil
	})
	return term, err
}

func (p fencePort) SetTerm(ctx context.Context, cluster, holder string, term regions.Term) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "set-term", func() error {
		if c.lease.holder != holder {
			return leaseHeldError{c.lease.holder}
		}
		if regions.IsLaterEpoch(c.term.Epoch, term.Epoch) {
			p.sim.reportViolation("run %s took lock epoch %d in %s, which had already seen epoch %d", p.id, term.Epoch, cluster,
				c.term.Epoch)
		}
		c.term, p.epoch = term, term.Epoch
		p.sim.lockChanges++
		return nil
	})
}

// Mark does not change the spec, so it triggers no reconciliation.
func (p fencePort) Mark(ctx context.Context, cluster, pool string, epoch int) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "mark", func() error {
		s := c.statefulSets[pool]
		if s == nil {
			return nil
		}
		if regions.IsLaterEpoch(s.epoch, epoch) {
			return leaseHeldError{"a newer run"}
		}
		s.epoch = epoch
		s.version = s.recordChange()
		return nil
	})
}

// actualLockQuorum returns the lock's voters according to all Leases and state ConfigMaps. A run has to discover them.
func (f *Simulator) actualLockQuorum() regions.EffectiveLockQuorum {
	return regions.ObservedLockQuorum(f.topology, f.clusterStates())
}

// checkHoldsLock checks the invariant of every write: the run holds the Leases of a majority of the lock quorum.
func (r *simulatedRun) checkHoldsLock(cluster, op string) {
	if len(r.lost) > 0 {
		r.checkHoldsRemainingLeases(cluster, op)
		return
	}
	if now := (cacheVersion{r.sim.globalChanges, r.sim.lockChanges}); r.lockValidity.at == now && r.sim.now().Before(r.lockValidity.until) {
		return // the cached result is still valid
	}
	until := r.sim.now().Add(r.sim.opts.leaseTTL)
	holds := func(name string) bool {
		l := r.sim.clusters[name].lease
		has := l.isHeldBy(r.id, r.sim.now())
		if expires := l.renewed.Add(l.ttl); has && expires.Before(until) {
			until = expires
		}
		return has
	}
	if !r.sim.actualLockQuorum().WithoutClusters(planner.ClustersInRegions(r.sim.topology, r.excludedRegions)).HasMajority(holds) {
		r.sim.reportViolation("%s in %s by run %s, which did not hold the Leases of a majority of regions", op, cluster, r.id)
		return
	}
	r.lockValidity = lockCheckCache{cacheVersion{r.sim.globalChanges, r.sim.lockChanges}, until}
}

func (r *simulatedRun) activeClusters() []string {
	return lists.Filter(r.sim.clusterNames(), func(name string) bool { return !r.skippedClusters[name] })
}
