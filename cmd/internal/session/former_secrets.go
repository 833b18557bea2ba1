package session

import (
	"fmt"
	"strings"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/regions"
)

// whole returns an earlier run's topology with its Secret values. The run history does not store them, so they come from the current
// topology file.
func (d *Deployment) whole(way regions.WayBack) ([]byte, error) {
	text, missing, err := regions.WithSecretsOf(way.Text, d.read.Data)
	if err != nil {
		return nil, fmt.Errorf("cannot load the topology of run %s: %w", regions.InLine(way.To.ID), err)
	}
	if len(missing) > 0 {
		return nil, failure.Advise(failure.Invalid(fmt.Errorf("cannot roll back to run %s: the run history does not store the Secret "+
			"values that its patches set. These patches must be in %s, but are missing: %s", regions.InLine(way.To.ID), d.File,
			regions.OneLine(strings.Join(missing, "; ")))),
			"restore these patches in the topology file as they were for that run (for example with git), then re-run the command")
	}
	return []byte(text), nil
}

// withoutValues is restoreSecretValues for callers that need only the pod templates. It tolerates missing values.
func (d *Deployment) withoutValues(way regions.WayBack) regions.WayBack {
	if text, _, err := regions.WithSecretsOf(way.Text, d.read.Data); err == nil {
		way.Text = text
	}
	return way
}
