package cli

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/report"
	"quorate.dev/quorate/cmd/internal/session"
)

// The kubelet starts a scheduled drill's uploader only if the drill's container succeeds, but a failed drill's report matters most. So that
// container defers its exit code, and the last one exits with it.

const flagDeferExitCode = "defer-exit-code"

func addDeferExitCodeFlag(cmd *cobra.Command, p *process) {
	cmd.Flags().BoolVar(&p.defersExitCode, flagDeferExitCode, false, "exit with code 0 once the report is written")
	_ = cmd.Flags().MarkHidden(flagDeferExitCode)
}

// deferredExitError has the exit code and the error of a report.
type deferredExitError struct {
	code    int
	message string
}

func (e deferredExitError) Error() string { return e.message }

func drillExitCommand() *cobra.Command {
	return &cobra.Command{
		Use: "exit REPORT", Short: "Exit with the code in a JSON report", Hidden: true, Args: exactlyOneArg("one report"),
		Long:    "Exit with the code of the command that wrote a report. It is the last container of a scheduled drill with an uploader.",
		Example: "  quorate drill exit report.json",
		RunE: func(cmd *cobra.Command, args []string) error {
			var r struct { // not a report.Report, whose plans need not decode
				Type, Error, Next string
				Exit              int
			}
			data, err := session.ReadFile(cmd.Context(), args[0])
			if err != nil {
				return err
			}
			if err := json.Unmarshal(data, &r); err != nil || r.Type != report.Type {
				return fmt.Errorf("%s is not a report", args[0])
			}
			if r.Exit == ExitOK {
				return nil
			}
			return failure.WithHint(deferredExitError{r.Exit, r.Error}, r.Next)
		},
	}
}
