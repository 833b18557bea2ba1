package fleet

import (
	"context"
	"fmt"
	"strconv"

	"quorate.dev/quorate/planner/rollout"
)

// Release drops ownership of the partition, which resets it to 0.
func (p setsPort) Release(ctx context.Context, cluster, pool string, replicas int, version string) (string, error) {
	c := p.clusters[cluster]
	after := ""
	err := p.write(ctx, c, "release", func() error {
		s := c.sets[pool]
		p.permitted(cluster, "release")
		if version != strconv.Itoa(s.version) {
			return fmt.Errorf("%w: %s is at resourceVersion %d", rollout.ErrChanged, pool, s.version)
		}
		if replicas != s.spec.replicas {
			p.violation("releasing the partition of %s/%s changed its replica count from %d to %d", cluster, pool, s.spec.replicas,
				replicas)
		}
		if freed := p.freed(s, 0); len(freed) > 0 {
			p.violation("releasing the partition of %s/%s restarts %v", cluster, pool, freed)
		}
		s.lastWriter, s.lastWritten, s.released = p.id, p.now(), true
		s.write(func(n *spec) { n.partition = 0 })
		after = strconv.Itoa(s.version)
		return nil
	})
	return after, err
}
