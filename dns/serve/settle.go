package serve

import (
	"context"
	"time"
)

const settleMost = 2 * time.Second

// settle waits up to startupSyncTimeout for each cluster restored from saved state to sync or fail. Until then the server sends no
// answers or NOTIFYs, so that nothing caches addresses that are about to change. Queries queue in the open sockets.
func (s *Server) settle(ctx context.Context) {
	defer close(s.settled)
	ctx, cancel := context.WithTimeout(ctx, settleMost)
	defer cancel()
	for _, w := range s.watchers {
		if w.status().Restored.IsZero() {
			continue
		}
		select {
		case <-w.synced:
		case <-w.failed:
		case <-ctx.Done():
		}
	}
	s.rebuild() // rebuildLoop may not have run yet
}

// Settled reports whether Run has finished waiting for restored clusters and answers queries.
func (s *Server) Settled() bool { return isClosed(s.settled) }
