package cli

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

type validateCmd struct{ *app }

func validateCommand(a *app) *cobra.Command {
	c := validateCmd{a}
	return &cobra.Command{
		Use:   "validate [FILE]",
		Short: "Validate a topology file without contacting any cluster",
		Long: "Validate a topology file and build the overlays of all clusters, without contacting any cluster.\n\n" +
			"All problems are reported at once, each with its line number and a suggested fix. The exit code is 10 if there are errors. " +
			"Warnings, such as a missing DNS server, and notes do not change the exit code.",
		Example: "  quorate validate topology.yaml\n" +
			"  quorate validate --output json",
		Args: atMostOneArg("at most one topology file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.useTopologyArg(cmd, args); err != nil {
				return err
			}
			return c.validateTopology(cmd.Context())
		},
	}
}

// validateTopology prints all problems, and exits with code 10 if any of them is an error.
func (a validateCmd) validateTopology(ctx context.Context) error {
	declared, err := a.session.ReadTopology(ctx)
	var guarantee *planner.SchedulingGuarantee
	if err == nil {
		declared.Problems, guarantee, err = a.checkOverlays(declared)
		declared.Problems = append(declared.Problems, declared.Advice()...)
	}
	var invalid session.InvalidTopologyError
	if err != nil && !errors.As(err, &invalid) {
		return err
	}
	if a.wantsJSON() {
		if printErr := view.WriteValidationJSON(a.out, declared.Topology, declared.Problems); printErr != nil {
			return printErr
		}
		return markAsPrinted(err)
	}
	view.WriteValidation(a.out, a.stdoutStyle(), declared.File, declared.Topology, declared.Problems, guarantee)
	return markAsPrinted(err)
}

// checkOverlays builds the overlays, and reports a missing or invalid base as a problem of the topology.
func (a validateCmd) checkOverlays(declared session.TopologyFile) (regions.Problems, *planner.SchedulingGuarantee, error) {
	built, err := a.session.BuildDeployment(declared)
	var invalid session.InvalidTopologyError
	switch {
	case err == nil:
		return slices.Concat(built.Problems, built.EvictionNotes()), planner.SchedulingGuaranteeOf(built.Topology, built.Desired), nil
	case errors.As(err, &invalid):
		return slices.Concat(declared.Problems, invalid.Problems), nil, err
	}
	path := "spec.base"
	if declared.Topology.Spec.Base == "" {
		path = "spec.profile"
	}
	problems := slices.Clone(declared.Problems)
	for _, line := range session.FlattenErrorMessages(err) {
		problems = append(problems, regions.Problem{
			Severity: regions.SeverityError, Code: load.CodeOverlay, Path: path, Line: load.LineOfPath(declared.Data,
				declared.File, path),
			Message: line, Hint: "fix this error, then re-run `quorate validate`",
		})
	}
	return problems, nil, session.InvalidTopologyError{File: declared.File, Problems: problems}
}

// markAsPrinted keeps the exit code of err but suppresses its message, which a view has already printed.
func markAsPrinted(err error) error {
	if err == nil {
		return nil
	}
	return alreadyPrintedError{err}
}

type alreadyPrintedError struct{ error }

func (e alreadyPrintedError) Unwrap() error { return e.error }
