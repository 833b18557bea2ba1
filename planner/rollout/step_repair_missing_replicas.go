package rollout

import (
	"context"

	"quorate.dev/quorate/regions"
)

// missingReplicaStarter starts replicas that the database expects but that no StatefulSet specifies any more. That disrupts nothing, and
// their absence may be why others are unhealthy. So the guard requires all clusters to be reachable, but waits neither for other replicas
// nor for database health.
type missingReplicaStarter struct{ scaleUpStep }

// startReplicas starts all replicas at once if that was planned and the database still has no quorum, and otherwise one at a time.
func (m missingReplicaStarter) startReplicas(ctx context.Context) error {
	together := m.step.Payload.Together
	for {
		done := false
		err := m.recoveryGuard().runWhenSafe(ctx, nil, func(ctx context.Context, seen clusterSnapshot) error {
			sts, err := requireStatefulSet(seen, m.step.Cluster, m.step.Payload.Pool)
			if err != nil {
				return err
			}
			want := *m.step.Payload.Replicas
			if done = sts.Replicas >= want; done {
				return nil // already scaled up
			}
			if together = together && m.confirmNoQuorum(ctx); !together {
				want = sts.Replicas + 1
			}
			done = want == *m.step.Payload.Replicas
			m.markStartedByRun(sts, want)
			return m.setReplicaCount(ctx, seen, sts, want)
		})
		if err != nil || done {
			return err
		}
	}
}

func (m missingReplicaStarter) markStartedByRun(sts *regions.StatefulSetState, want int) {
	m.run.mu.Lock()
	defer m.run.mu.Unlock()
	for ordinal := sts.Replicas; ordinal < want; ordinal++ {
		m.run.startedByRun[regions.ReplicaID{Cluster: m.step.Cluster, Pool: sts.Name, Ordinal: ordinal}] = true
	}
}

// confirmNoQuorum checks again before many replicas are started, since some may have recovered since planning.
func (m missingReplicaStarter) confirmNoQuorum(ctx context.Context) bool {
	reason := m.quorumChecker().describePossibleQuorum(ctx)
	if reason != "" {
		m.emitNote("starting the replicas one at a time, because the database may have regained its " +
			"quorum: " + reason)
	}
	return reason == ""
}
