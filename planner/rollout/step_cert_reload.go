package rollout

import (
	"context"
	"fmt"
)

// reloadCertificatesStep makes running replicas reload their certificate files. The next step verifies that they use them.
type reloadCertificatesStep struct{ stepBase }

func (r reloadCertificatesStep) performStep(ctx context.Context) error {
	if err := r.journalIntent(ctx, r.step.Summary, r.run.observeAll(ctx, r.run.activeClusters())); err != nil {
		return err
	}
	for _, id := range r.step.Payload.Targets {
		result, err := r.databaseClient().execInReplica(ctx, id, r.run.Profile.Certificates.Reload, certReloadInterval)
		if err == nil && result.ExitCode != 0 {
			err = fmt.Errorf("exit code %d: %s", result.ExitCode, firstLine(result.Stderr+result.Stdout))
		}
		if err != nil {
			return fmt.Errorf("cannot reload the certificates of %s: %w", id, err)
		}
	}
	return r.journalWrite("certificates", "")
}
