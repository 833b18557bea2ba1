package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

func passwordCommand(a *app) *cobra.Command {
	var approval approvalOptions
	var again bool
	rotate := &cobra.Command{
		Use: "rotate ROLE", Short: "Give a role a new password, and update its connection Secret",
		Long: "Generate a password for a role of spec.roles, set it in the database, and update the role's connection Secret in every " +
			"cluster. Open connections stay, but the previous password stops working at once.\n\nIf an earlier rotation was interrupted " +
			"or skipped a cluster, the command finishes it, and generates no second password.",
		Example: "  quorate password rotate shop",
		Args:    exactlyOneArg("one role name"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.planAndRun(cmd.Context(), changeRequest{
				approvalOptions: approval,
				buildPlan:       func(ctx context.Context) (preparedPlan, error) { return planPasswordRotation(ctx, a, args[0], again) },
			})
		},
	}
	addChangeFlags(rotate, &approval)
	rotate.Flags().BoolVar(&again, "again", false, "generate a password even if the previous rotation is unfinished")
	return newGroupCommand("password", "Rotate the passwords of the topology's roles", rotate)
}

// undeclaredRoleHint names a similar role first, because adding a misspelt one would create it and leave the old password valid.
func undeclaredRoleHint(role string, declared []regions.DeclaredRole) string {
	names := lists.Map(declared, func(r regions.DeclaredRole) string { return r.Name })
	if similar := texts.ClosestName(role, names); similar != "" {
		return "names are case-sensitive. Did you mean `quorate password rotate " + planner.ShellQuote(similar) + "`?"
	}
	if len(names) > 0 {
		return "the declared roles are " + strings.Join(names, ", ") + ". To adopt another, add it there, and run `quorate apply` first"
	}
	return "add it there, and run `quorate apply` first"
}

func planPasswordRotation(ctx context.Context, a *app, role string, again bool) (preparedPlan, error) {
	declared, err := a.session.ReadTopology(ctx)
	if err != nil {
		return preparedPlan{}, err
	}
	roles := declared.Topology.Spec.Roles
	switch i := slices.IndexFunc(roles, func(r regions.DeclaredRole) bool { return r.Name == role }); {
	case i < 0:
		return preparedPlan{}, failure.WithHint(failure.InvalidInput(fmt.Errorf("role %q is not in spec.roles", role)),
			undeclaredRoleHint(role, roles))
	case roles[i].PasswordSecret != "":
		return preparedPlan{}, failure.WithHint(failure.InvalidInput(fmt.Errorf("the password of role %q comes from your Secret %s", role,
			roles[i].PasswordSecret)), "change that Secret in every cluster, and run `quorate apply`")
	}
	w, observed, err := a.session.LoadAndObserve(ctx, false, session.EnableVoterQuery)
	if err != nil {
		return preparedPlan{}, err
	}
	w.IsMaintenance = true
	return preparePlan(ctx, w, observed, func(in planner.Input) *planner.Plan {
		return planner.BuildPasswordRotation(in, planner.PasswordRotation{Role: role, Again: again})
	}), nil
}
