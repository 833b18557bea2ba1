package session

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// restoreSecretValues returns an earlier run's topology with its Secret values. The run history does not store them, so they come from
// the current topology file.
func (d *Deployment) restoreSecretValues(target regions.RollbackTarget) ([]byte, error) {
	text, missing, err := regions.RestoreSecrets(target.Text, d.topologyFile.Data)
	if err != nil {
		return nil, fmt.Errorf("cannot load the topology of run %s: %w", texts.SafeValue(target.To.ID), err)
	}
	if len(missing) > 0 {
		return nil, failure.WithHint(failure.InvalidInput(fmt.Errorf("cannot roll back to run %s: the run history does not store the "+
			"Secret "+
			"values that its patches set. These patches must be in %s, but are missing: %s", texts.SafeValue(target.To.ID), d.File,
			texts.SafeLine(strings.Join(missing, "; ")))),
			"restore these patches in the topology file as they were for that run (for example with git), then re-run the command")
	}
	return []byte(text), nil
}

// restoreSecretValuesIfPresent is restoreSecretValues for callers that need only the pod templates. It tolerates missing values.
func (d *Deployment) restoreSecretValuesIfPresent(target regions.RollbackTarget) regions.RollbackTarget {
	if text, _, err := regions.RestoreSecrets(target.Text, d.topologyFile.Data); err == nil {
		target.Text = text
	}
	return target
}
