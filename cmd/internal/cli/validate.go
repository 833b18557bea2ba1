package cli

import (
	"context"
	"errors"
	"slices"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type validateCmd struct{ *app }

func validateCommand(a *app) *cobra.Command {
	c := validateCmd{a}
	return &cobra.Command{
		Use:   "validate [FILE]",
		Short: "Validate a topology file without contacting any cluster",
		Long: "Validate a topology file and build the overlays of all clusters, without contacting any cluster.\n\n" +
			"All problems are reported at once, each with its line number and a suggested fix. The exit code is 10 if there are errors.",
		Example: "  quorate validate topology.yaml\n" +
			"  quorate validate --output json",
		Args: atMostOne("at most one topology file"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := a.namedTopology(cmd, args); err != nil {
				return err
			}
			return c.validate(cmd.Context())
		},
	}
}

// validate prints all problems, and exits with code 10 if any of them is an error.
func (a validateCmd) validate(ctx context.Context) error {
	read, err := a.session.Declare(ctx)
	var guaranteed *planner.Guarantee
	if err == nil {
		read.Problems, guaranteed, err = a.checkOverlays(read)
	}
	var invalid session.InvalidTopology
	if err != nil && !errors.As(err, &invalid) {
		return err
	}
	if a.json() {
		if printErr := view.ValidationJSON(a.out, read.Problems); printErr != nil {
			return printErr
		}
		return reported(err)
	}
	view.Validation(a.out, a.style(), read.File, read.Topology, read.Problems, guaranteed)
	return reported(err)
}

// checkOverlays builds the overlays, and reports a missing or invalid base as a problem of the topology.
func (a validateCmd) checkOverlays(read session.Declaration) (regions.Problems, *planner.Guarantee, error) {
	built, err := a.session.Build(read)
	var invalid session.InvalidTopology
	switch {
	case err == nil:
		return built.Problems, planner.GuaranteeOf(built.Topology, built.Desired), nil
	case errors.As(err, &invalid):
		return slices.Concat(read.Problems, invalid.Problems), nil, err
	}
	path := "spec.base"
	if read.Topology.Spec.Base == "" {
		path = "spec.profile"
	}
	problems := slices.Clone(read.Problems)
	for _, line := range lines(err) {
		problems = append(problems, regions.Problem{
			Severity: regions.SeverityError, Code: regions.CodeOverlay, Path: path, Line: regions.LineOf(read.Data, read.File, path),
			Message: line, Hint: "fix this error, then re-run `quorate validate`",
		})
	}
	return problems, nil, session.InvalidTopology{File: read.File, Problems: problems}
}

func lines(err error) []string {
	if several, ok := errors.AsType[*multierror.Error](err); ok {
		var out []string
		for _, one := range several.Errors {
			out = append(out, lines(one)...)
		}
		return out
	}
	return []string{err.Error()}
}

// reported keeps the exit code of err but suppresses its message, which a view has already printed.
func reported(err error) error {
	if err == nil {
		return nil
	}
	return alreadyReported{err}
}

type alreadyReported struct{ error }

func (e alreadyReported) Unwrap() error { return e.error }
