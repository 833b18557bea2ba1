package rollout

import (
	"context"
	"fmt"
	"time"
)

// healthCheckStep queries one replica of every cluster. Every expected member must be present and healthy, and all clusters must agree. The
// check must pass twice, an interval apart, because a database's metrics may lag.
type healthCheckStep struct{ stepBase }

func (p healthCheckStep) performStep(context.Context) error { return nil }

func (p healthCheckStep) verifyStep(ctx context.Context) error {
	interval, err := time.ParseDuration(p.step.Payload.Duration)
	if err != nil {
		return fmt.Errorf("the plan has an invalid health check interval %q: %w. If you applied a saved plan, the file is corrupt: save "+
			"a new plan. Otherwise, report this bug in quorate", p.step.Payload.Duration, err)
	}
	return p.healthChecker().waitUntilHealthyFor(ctx, interval)
}
