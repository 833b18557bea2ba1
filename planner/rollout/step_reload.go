package rollout

import (
	"context"
	"fmt"
)

// reloadStep makes running replicas reload their certificate files. The next step verifies that they use them.
type reloadStep struct{ stepBase }

func (r reloadStep) perform(ctx context.Context) error {
	if err := r.intend(r.step.Summary, r.observeAll(ctx, r.clusters())); err != nil {
		return err
	}
	for _, id := range r.step.Payload.Targets {
		result, err := r.database().exec(ctx, id, r.Profile.Certificates.Reload, reloadsApart)
		if err == nil && result.ExitCode != 0 {
			err = fmt.Errorf("exit code %d: %s", result.ExitCode, firstLine(result.Stderr+result.Stdout))
		}
		if err != nil {
			return fmt.Errorf("cannot reload the certificates of %s: %w", id, err)
		}
	}
	return r.wrote("certificates", "")
}
