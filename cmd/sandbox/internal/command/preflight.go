package command

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

func (a *app) newPreflightCommand() *cobra.Command {
	var name string
	cmd := &cobra.Command{
		Use:   "preflight",
		Short: "List the privileges and packages missing for real containers",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if name != state.RuntimeContainers {
				return nil // the simulated runtime needs only Go
			}
			missing := a.missingPrerequisites(cmd.Context(), true, true)
			for _, line := range missing {
				fmt.Fprintln(a.stdout, line)
			}
			if len(missing) > 0 {
				return exitCodeError(1)
			}
			return nil
		},
	}
	addRuntimeFlag(cmd, &name, state.RuntimeContainers)
	return cmd
}

// addRuntimeFlag adds --runtime and validates it in PreRunE.
func addRuntimeFlag(cmd *cobra.Command, name *string, defaultValue string) {
	cmd.Flags().StringVar(name, "runtime", defaultValue, state.RuntimeSimulated+", or "+state.RuntimeContainers+" (Linux, root)")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if *name != state.RuntimeSimulated && *name != state.RuntimeContainers {
			return fmt.Errorf("--runtime %q: choose %s or %s", *name, state.RuntimeSimulated, state.RuntimeContainers)
		}
		return nil
	}
}

var errContainersUnsupported = errors.New("this machine cannot run real containers")

// missingPrerequisitesError returns nil if nothing is missing.
func missingPrerequisitesError(missing []string) error {
	if len(missing) == 0 {
		return nil
	}
	return fmt.Errorf("%w:\n  %s", errContainersUnsupported, strings.Join(missing, "\n  "))
}
