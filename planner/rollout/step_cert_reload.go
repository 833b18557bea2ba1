package rollout

import (
	"context"
	"fmt"

	"quorate.dev/quorate/regions"
)

// reloadCertificatesStep makes running replicas reload their certificate files. The next step verifies that they use them.
type reloadCertificatesStep struct{ stepBase }

func (r reloadCertificatesStep) performStep(ctx context.Context) error {
	seen, err := r.waitForRead(ctx, r.run.activeClusters())
	if err != nil {
		return err
	}
	if err := r.journalIntent(ctx, r.step.Summary, seen); err != nil {
		return err
	}
	for _, id := range r.step.Payload.Targets {
		if err := r.reloadCertificates(ctx, id); err != nil {
			return fmt.Errorf("cannot reload the certificates of %s: %w", id, err)
		}
	}
	return r.journalWrite("certificates", "")
}

// reloadCertificates runs the profile's reload command in a replica. A non-zero exit code is an error.
func (b stepBase) reloadCertificates(ctx context.Context, id regions.ReplicaID) error {
	result, err := b.databaseClient().execInReplica(ctx, id, b.run.Profile.Certificates.Reload, certReloadInterval)
	if err == nil && result.ExitCode != 0 {
		err = fmt.Errorf("exit code %d: %s", result.ExitCode, firstLine(result.Stderr+result.Stdout))
	}
	return err
}
