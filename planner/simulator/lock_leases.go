package simulator

import (
	"context"
	"fmt"
	"sync"
	"time"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions/drains"
)

type leasesPort struct{ *simulatedRun }

const defaultLeaseTTL = 30 * time.Second

type leaseHeldError struct{ holder string }

func (t leaseHeldError) Error() string  { return "held by run " + t.holder }
func (t leaseHeldError) HeldBy() string { return t.holder }

// observedLease is a Lease, and since when a process has seen it unchanged.
type observedLease struct {
	fakeLease
	since time.Time
}

// tryLease acquires or renews a Lease, unless it has to be seen unchanged for longer.
func (p leasesPort) tryLease(c *fakeCluster, holder string) bool {
	if seen, known := p.seenLeases[c.name]; !known || seen.fakeLease != c.lease {
		p.seenLeases[c.name] = observedLease{c.lease, p.sim.now()}
	}
	next, wait := drains.ParseHolder(c.lease.holder).Acquire(holder, "", c.lease.ttl)
	if p.sim.since(p.seenLeases[c.name].since) < wait {
		return false
	}
	ttl := p.sim.opts.leaseTTL
	if drains.IsDrain(holder) {
		ttl = drains.LeaseDuration
	}
	if next.String() != c.lease.holder {
		c.sim.lockChanges++
	}
	c.lease = fakeLease{next.String(), p.sim.now(), ttl}
	return true
}

// Acquire takes a free Lease, waits for that of a dead holder to expire, and fails if the holder is alive. A run waits for a drain.
func (p leasesPort) Acquire(ctx context.Context, cluster, holder string, waiting func(string)) error {
	c := p.sim.clusters[cluster]
	var first fakeLease
	var reportDrain sync.Once
	for {
		free, current := false, fakeLease{}
		err := p.sendWrite(ctx, c, "acquire", func() error {
			if !c.namespaceExists {
				return fmt.Errorf("create Lease in %s: namespace not found", cluster)
			}
			if current, free = c.lease, p.tryLease(c, holder); free {
				p.sim.database.hasData = p.sim.database.initialised
				c.sim.lockChanges++
			}
			return nil
		})
		switch owner := drains.ParseHolder(current.holder).Owner(); {
		case err != nil || free:
			return err
		case owner == "":
		case drains.IsDrain(owner) && !drains.IsDrain(holder):
			reportDrain.Do(func() { waiting("waiting for a node drain") })
		case first.holder == "":
			first = current
			waiting(fmt.Sprintf("the lock in %s is held by %s; if that run has crashed, the lock expires in %s",
				cluster, owner, current.ttl))
		case current != first:
			return leaseHeldError{owner}
		}
		if err := p.sim.sleepUnlocked(ctx, time.Second); err != nil {
			return err
		}
	}
}

// changeLease calls change if the holder has the Lease, or has lent it.
func (p leasesPort) changeLease(ctx context.Context, cluster, op, holder string, change func(*fakeCluster, drains.Holder) error) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, op, func() error {
		current := drains.ParseHolder(c.lease.holder)
		if !current.Includes(holder) {
			return leaseHeldError{current.Owner()}
		}
		return change(c, current)
	})
}

func (p leasesPort) Renew(ctx context.Context, cluster, holder string) error {
	return p.changeLease(ctx, cluster, "renew", holder, func(c *fakeCluster, _ drains.Holder) error {
		if !p.tryLease(c, holder) {
			return rollout.ErrLeaseLent
		}
		return nil
	})
}

func (p leasesPort) Offer(ctx context.Context, cluster, holder string) error {
	return p.changeLease(ctx, cluster, "offer", holder, func(c *fakeCluster, current drains.Holder) error {
		if current.Drain == "" {
			c.lease = fakeLease{drains.Holder{Run: holder, Drain: drains.Offer}.String(), p.sim.now(), drains.LeaseDuration}
			c.sim.lockChanges++
		}
		return nil
	})
}

func (p leasesPort) Release(ctx context.Context, cluster, holder string) error {
	return p.changeLease(ctx, cluster, "release", holder, func(c *fakeCluster, current drains.Holder) error {
		if c.lease.holder, c.lease.renewed = current.Release(holder).String(), p.sim.now(); c.lease.holder == "" {
			c.lease = fakeLease{}
		}
		p.sim.database.hasData = p.sim.database.initialised
		c.sim.lockChanges++
		return nil
	})
}
