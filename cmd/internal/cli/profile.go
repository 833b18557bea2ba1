package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/profiles"
)

func profileCommand(a *app) *cobra.Command {
	return newGroupCommand("profile", "Write, test and approve database profiles",
		profileShowCommand(a),
		profileApproveCommand(a),
		profileTestCommand(a),
	)
}

func profileShowCommand(a *app) *cobra.Command {
	return &cobra.Command{
		Use:   "show NAME",
		Short: "Print a built-in profile as a starting point for your own",
		Long: "Print the profile.yaml of a built-in profile: " + strings.Join(profiles.Names(), ", ") + ".\n\n" +
			"A profile defines the commands with which quorate operates a database. Save the output in a directory, edit it, and set " +
			"spec.profile to that directory. The copy has no manifests, so also set spec.base.",
		Example:   "  mkdir -p profiles/mydb \\\n    && quorate profile show " + profiles.Generic + " > profiles/mydb/profile.yaml",
		Args:      exactlyOneArg("the name of a built-in profile"),
		ValidArgs: profiles.Names(),
		RunE:      func(_ *cobra.Command, args []string) error { return showProfile(a, args[0]) },
	}
}

func showProfile(a *app, name string) error {
	if !slices.Contains(profiles.Names(), name) {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("%q is not a built-in profile", name)),
			"use one of: "+strings.Join(profiles.Names(), ", "))
	}
	data, err := profiles.StartingPoint(name)
	if err == nil {
		_, err = a.out.Write(data)
	}
	return err
}
