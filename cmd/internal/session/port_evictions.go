package session

import (
	"context"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/drains"
)

type evictionsPort struct{ w *Clusters }

func (p evictionsPort) Block(ctx context.Context, cluster string) ([]regions.ReplicaID, error) {
	c, scope := p.w.clientAndScope(cluster)
	return c.BlockEvictions(ctx, scope, p.w.Now)
}

func (p evictionsPort) Release(ctx context.Context, cluster string) error {
	c, scope := p.w.clientAndScope(cluster)
	return c.UnblockEvictions(ctx, scope)
}

// drainEvictionsPort holds the block for the drain that has the deployment lock.
type drainEvictionsPort struct {
	w       *Clusters
	replica regions.ReplicaID
}

func (p drainEvictionsPort) Block(ctx context.Context, cluster string) ([]regions.ReplicaID, error) {
	c, scope := p.w.clientAndScope(cluster)
	return c.SetEvictionBlock(ctx, scope, drains.HolderDrain, "a node drain is evicting "+p.replica.String(), p.w.Now)
}

func (p drainEvictionsPort) Release(ctx context.Context, cluster string) error {
	c, scope := p.w.clientAndScope(cluster)
	return c.ReleaseEvictionBlocks(ctx, scope, drains.HolderDrain)
}
