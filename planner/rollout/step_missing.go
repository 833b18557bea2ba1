package rollout

import (
	"context"

	"quorate.dev/quorate/regions"
)

// missing starts replicas that the database counts on, but that no StatefulSet asks for any more. That takes nothing
// down, and others may be unhealthy just because these are missing. So the guard needs all clusters to answer, but
// waits neither for other replicas nor for the database's health.
type missing struct{ scaleStep }

// start starts all of them at once if that was planned and the database still has no quorum, and otherwise one after
// the other.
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
				return nil // an earlier run did it, or somebody else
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

// begins notes which replicas this run starts.
func (m missing) begins(set *regions.StatefulSetState, want int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for ordinal := set.Replicas; ordinal < want; ordinal++ {
		m.again[regions.ReplicaID{Cluster: m.step.Cluster, Pool: set.Name, Ordinal: ordinal}] = true
	}
}

// withoutQuorum asks right before many replicas are started: the plan may be old, and some may have come back.
func (m missing) withoutQuorum(ctx context.Context) bool {
	doubt := m.quorum().mayServe(ctx)
	if doubt != "" {
		m.emit(m.stepEvent(EventNote, m.step, "starting the replicas one at a time, because the database may have regained its "+
			"quorum: "+doubt))
	}
	return doubt == ""
}
