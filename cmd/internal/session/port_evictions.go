package session

import (
	"context"

	"quorate.dev/quorate/regions"
)

type evictionsPort struct{ w *Clusters }

func (p evictionsPort) Hold(ctx context.Context, cluster string) ([]regions.ReplicaID, error) {
	c, scope := p.w.clientAndScope(cluster)
	return c.BlockEvictions(ctx, scope, p.w.Now)
}

func (p evictionsPort) Release(ctx context.Context, cluster string) error {
	c, scope := p.w.clientAndScope(cluster)
	return c.UnblockEvictions(ctx, scope)
}
