package rollout

import (
	"context"

	"quorate.dev/quorate/regions"
)

// missing starts replicas that the database expects but that no StatefulSet specifies any more. That disrupts nothing, and their absence
// may be why others are unhealthy. So the guard requires all clusters to be reachable, but waits neither for other replicas nor for
// database health.
type missing struct{ scaleStep }

// start starts all replicas at once if that was planned and the database still has no quorum, and otherwise one at a time.
func (m missing) start(ctx context.Context) error {
	together := m.step.Payload.Together
	for {
		ended := false
		err := m.recoveryGuard().run(ctx, nil, func(ctx context.Context, seen view) error {
			set, err := poolIn(seen, m.step.Cluster, m.step.Payload.Pool)
			if err != nil {
				return err
			}
			want := *m.step.Payload.Replicas
			if ended = set.Replicas >= want; ended {
				return nil // already scaled up
			}
			if together = together && m.withoutQuorum(ctx); !together {
				want = set.Replicas + 1
			}
			ended = want == *m.step.Payload.Replicas
			m.begins(set, want)
			return m.raise(ctx, seen, set, want)
		})
		if err != nil || ended {
			return err
		}
	}
}

func (m missing) begins(set *regions.StatefulSetState, want int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for ordinal := set.Replicas; ordinal < want; ordinal++ {
		m.again[regions.ReplicaID{Cluster: m.step.Cluster, Pool: set.Name, Ordinal: ordinal}] = true
	}
}

// withoutQuorum checks again before many replicas are started, since some may have recovered since planning.
func (m missing) withoutQuorum(ctx context.Context) bool {
	doubt := m.quorum().mayServe(ctx)
	if doubt != "" {
		m.emit(m.stepEvent(EventNote, m.step, "starting the replicas one at a time, because the database may have regained its "+
			"quorum: "+doubt))
	}
	return doubt == ""
}
