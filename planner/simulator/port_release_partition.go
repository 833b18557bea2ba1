package simulator

import (
	"context"
	"fmt"
	"strconv"

	"quorate.dev/quorate/planner/rollout"
)

// Release drops ownership of the partition, which resets it to 0.
func (p statefulSetsPort) Release(ctx context.Context, cluster, pool string, replicas int, version string) (string, error) {
	c := p.sim.clusters[cluster]
	after := ""
	err := p.sendWrite(ctx, c, "release", func() error {
		s := c.statefulSets[pool]
		p.checkLockAndIntent(cluster, "release")
		if version != strconv.Itoa(s.version) {
			return fmt.Errorf("%w: %s is at resourceVersion %d", rollout.ErrConflict, pool, s.version)
		}
		if replicas != s.spec.replicas {
			p.sim.reportViolation("releasing the partition of %s/%s changed its replica count from %d to %d", cluster, pool,
				s.spec.replicas, replicas)
		}
		if unpinned := p.replicasUnpinnedBy(s, 0); len(unpinned) > 0 {
			p.sim.reportViolation("releasing the partition of %s/%s restarts %v", cluster, pool, unpinned)
		}
		s.lastWriter, s.lastWritten, s.partitionReleased = p.id, p.sim.now(), true
		s.updateSpec(func(n *statefulSetSpec) { n.partition = 0 })
		after = strconv.Itoa(s.version)
		return nil
	})
	return after, err
}
