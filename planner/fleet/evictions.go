package fleet

import (
	"context"
	"time"

	"quorate.dev/quorate/regions"
)

// Every simulated cluster has a PodDisruptionBudget with maxUnavailable 1 for the database's pods.

// refusalLasts is how long a cluster blocks evictions unless the block is renewed.
const refusalLasts = 2 * time.Minute

type evictionsPort struct{ *run }

func (p evictionsPort) Hold(ctx context.Context, cluster string) ([]regions.ReplicaID, error) {
	c := p.clusters[cluster]
	var leaving []regions.ReplicaID
	err := p.write(ctx, c, "refuse-evictions", func() error {
		c.refusedUntil = p.now().Add(refusalLasts)
		for _, q := range c.sortedPods() {
			if q.evicted && !q.terminating {
				leaving = append(leaving, q.id)
			}
		}
		return nil
	})
	return leaving, err
}

func (p evictionsPort) Release(ctx context.Context, cluster string) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "allow-evictions", func() error {
		c.refusedUntil = time.Time{}
		return nil
	})
}
