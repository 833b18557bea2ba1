package fleet

import (
	"context"
	"time"

	"quorate.dev/quorate/regions"
)

// Every simulated cluster has a PodDisruptionBudget with maxUnavailable 1 for the database's pods.

// evictionBlockDuration is how long a cluster blocks evictions unless the block is renewed.
const evictionBlockDuration = 2 * time.Minute

type evictionsPort struct{ *simulatedRun }

func (p evictionsPort) Hold(ctx context.Context, cluster string) ([]regions.ReplicaID, error) {
	c := p.sim.clusters[cluster]
	var evicting []regions.ReplicaID
	err := p.sendWrite(ctx, c, "refuse-evictions", func() error {
		c.evictionsBlockedUntil = p.sim.now().Add(evictionBlockDuration)
		for _, q := range c.sortedPods() {
			if q.evicted && !q.terminating {
				evicting = append(evicting, q.id)
			}
		}
		return nil
	})
	return evicting, err
}

func (p evictionsPort) Release(ctx context.Context, cluster string) error {
	c := p.sim.clusters[cluster]
	return p.sendWrite(ctx, c, "allow-evictions", func() error {
		c.evictionsBlockedUntil = time.Time{}
		return nil
	})
}
