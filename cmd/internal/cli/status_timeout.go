package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
)

// addStatusTimeoutFlag adds --timeout to a command that only reports a status, and makes the command use session.StatusTimeouts.
func addStatusTimeoutFlag(cmd *cobra.Command, a *app) {
	var timeouts session.StatusTimeouts
	cmd.Flags().DurationVar(&timeouts.Fixed, "timeout", 0, "timeout of each API request and database query (default: wait up to 2.5s "+
		"longer for a cluster or replica than for the others)")
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if timeouts.Fixed < 0 {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("--timeout %s is negative", timeouts.Fixed)),
				"pass a positive duration, such as --timeout 15s")
		}
		a.session.StatusTimeouts = &timeouts
		return nil
	}
}
