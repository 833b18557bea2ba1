package rollout

import (
	"context"
	"fmt"
	"time"
)

// probeStep waits for the database's own gate: one replica of every cluster is asked, every expected member must be
// there and healthy, and all clusters must agree, twice, an interval apart. One look is not enough: a database's
// figures may lag behind.
type probeStep struct{ stepBase }

func (p probeStep) perform(context.Context) error { return nil }

func (p probeStep) verify(ctx context.Context) error {
	interval, err := time.ParseDuration(p.step.Payload.Duration)
	if err != nil {
		return fmt.Errorf("the plan has an invalid health check interval %q: %w. If you applied a saved plan, the file is corrupt: save "+
			"a new plan. Otherwise, report this bug in quorate", p.step.Payload.Duration, err)
	}
	return p.gate().awaitHealthyFor(ctx, interval)
}
