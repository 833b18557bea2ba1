package serve

import (
	"context"

	"quorate.dev/quorate/regions"
)

// Deprecated: Use [Server.FindStaleClusters].
func (s *Server) Behind(ctx context.Context) []string { return s.FindStaleClusters(ctx) }

// Deprecated: Use [Server.SetSeeds].
func (s *Server) SetSlots(seeds []regions.ReplicaID) error { return s.SetSeeds(seeds) }

// Deprecated: Use [Server.IsServing].
func (s *Server) Settled() bool { return s.IsServing() }

// Deprecated: Use [SharedState].
type Shared = SharedState

// Deprecated: Use [FailureLogThrottle].
type Told = FailureLogThrottle
