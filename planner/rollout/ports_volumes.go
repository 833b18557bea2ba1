package rollout

import (
	"context"

	"quorate.dev/quorate/regions"
)

// Resizing changes the sizes of volumes, and of those that a StatefulSet makes.
type Resizing interface {
	// Grow has exactly this claim (UID precondition) ask for another size. It changes nothing else.
	Grow(ctx context.Context, cluster string, claim regions.ClaimState, size string) error
	// Orphan deletes exactly this StatefulSet (UID and resourceVersion are preconditions, else ErrChanged), and leaves its pods, claims
	// and revisions. The set is among ClusterState.Ending until the garbage collector has let go of all of them.
	Orphan(ctx context.Context, cluster string, set regions.StatefulSetState) error
}
