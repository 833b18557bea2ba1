package session

import (
	"context"
	"crypto/rand"
	"fmt"

	"quorate.dev/quorate/cmd/internal/helperpod"
	"quorate.dev/quorate/planner/rollout"
)

// profilePort implements the engine's ports for a profile's generatedSecrets and upgrade.imageCheck.
type profilePort struct{ w *Clusters }

func (p profilePort) ReadSecret(ctx context.Context, cluster string) (map[string]string, error) {
	c, scope := p.w.clientAndScope(cluster)
	return c.ReadGeneratedSecret(ctx, scope)
}

func (p profilePort) WriteSecret(ctx context.Context, cluster string, data map[string]string) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.StoreGeneratedSecret(ctx, scope, data))
}

func (profilePort) RandomValue() string { return rand.Text() }

func (p profilePort) RunInImage(ctx context.Context, run rollout.ImageRun, waiting func(string)) (rollout.ExecResult, error) {
	result, err := helperpod.RunInImage(ctx, p.w.ByName[run.Cluster], p.w.Topology, p.w.Desired[run.Cluster], run, waiting)
	if run.AsReplica && isForbidden(err) {
		err = fmt.Errorf("%w: %w", rollout.ErrForbidden, err)
	}
	return result, err
}
