package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/terraform"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
)

type applyCmd struct {
	*app
	guards terraformGuards
}

func applyCommand(a *app) *cobra.Command {
	c := applyCmd{app: a}
	var approval approvalOptions
	var skipPreflight bool
	cmd := &cobra.Command{
		Use: "apply [FILE]", SuggestFor: []string{"create", "up"},
		Short: "Install, upgrade or change the database to match the topology",
		Long: "Install, upgrade or change the database so that it matches the topology file.\n\n" +
			"apply shows the plan, prompts for approval, and runs it. Without a terminal, pass --auto-approve. Before an installation " +
			"it runs the checks of `quorate preflight`. To upgrade the database, change spec.image in the topology file first.\n\n" +
			"Press Ctrl-C once to stop after the current step, or twice to abort immediately. After an interruption, failure or crash, " +
			"re-run the command: it resumes from the current state of the clusters. If a region is unreachable, apply makes the changes " +
			"in the other regions that the survival goal allows, lists the deferred changes, and exits with code 17.\n\n" +
			"If Argo CD or Flux applies the overlays, pass --wait-for-sync. apply then waits, without the deployment lock, until the " +
			"live objects match the overlays in every cluster, and plans afterwards. After --sync-timeout it names the clusters that " +
			"lag, and exits with code 20. With --dry-run it does not wait.\n\n" +
			"FILE is either a topology file (as with -f) or a plan saved by `quorate plan -o FILE`. A saved plan runs without a prompt, " +
			"and also repairs replicas that have failed since it was saved. If anything else that the plan depends on has changed, " +
			"apply reports the differences, changes nothing, and exits with code 16.\n\n" +
			"Override flags must be repeated when you apply a saved plan, so that a tampered plan file cannot set them. The override " +
			"flags are --allow-removal, --allow-voting-change, --clean-up, --discard-volume, --drop-tombstone, --expect-nodes, " +
			"--force-manager, --gitops-suspended, --keep-pvc-names, --new-ca, --new-volumes-only, --reapply, --rebuilt, " +
			"--restart-to-expand and --skip-data-volume-checks.",
		Example: "  quorate apply\n\n  # Apply without a prompt, and print progress as JSON\n" +
			"  quorate apply --auto-approve --output json\n\n  # Save a plan, then apply exactly that plan\n" +
			"  quorate plan -o bank.plan && quorate apply bank.plan\n\n  # Roll out a commit once Argo CD or Flux has synced it\n" +
			"  quorate apply --auto-approve --wait-for-sync",
		Args: atMostOneArg("one topology file or saved plan"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if err := cmp.Or(a.validateSyncTimeout(cmd), c.guards.configureSession(cmd, a.session)); err != nil {
				return err
			}
			if len(args) == 1 && !isTopologyFile(args[0]) {
				if c.guards != (terraformGuards{}) {
					return failure.WithHint(failure.InvalidInput(errors.New("--owner and --expect-digest do not apply to a saved plan")),
						"remove these flags, or pass a topology file")
				}
				return c.applySavedPlan(cmd.Context(), args[0], approval.dryRun, skipPreflight)
			}
			if err := a.useTopologyArg(cmd, args); err != nil {
				return err
			}
			return c.apply(cmd.Context(), approval, skipPreflight)
		},
	}
	addChangeFlags(cmd, &approval)
	approval.noTerminalHint = "review the output of `quorate plan`, then re-run the command with --auto-approve. Alternatively, save " +
		"the plan with " +
		"`quorate plan -o FILE` and run `quorate apply FILE`"
	cmd.Flags().BoolVar(&skipPreflight, "skip-preflight", false, "skip the preflight checks of an installation, and the test of "+
		"the backup repository")
	c.guards.addFlags(cmd)
	addPlanFlags(cmd, a)
	addWaitForSyncFlags(cmd, a)
	return cmd
}

func (a applyCmd) apply(ctx context.Context, approval approvalOptions, skipPreflight bool) error {
	if err := a.validatePlanOptions(false); err != nil {
		return err
	}
	for remaining := maxReplans; ; remaining-- {
		err := a.applyOnce(ctx, approval, skipPreflight, remaining > 0)
		if remaining == 0 || !hasErrorType[*rollout.StoppedError](err) || exitCode(err) != ExitUnreachable ||
			hasErrorType[*rollout.CheckError](err) {
			return err
		}
		fmt.Fprintf(a.err, "%v\nre-planning without the unreachable cluster\n", err)
		a.sync.skipsUnreachable = true
	}
}

// maxReplans limits how often apply plans again after a cluster becomes unreachable.
const maxReplans = 3

// applyOnce builds one plan and runs it. If apply can re-plan without a prompt, the run stops early when a cluster becomes unreachable.
// Otherwise it keeps waiting, because the user may not be there to approve the next plan.
func (a applyCmd) applyOnce(ctx context.Context, approval approvalOptions, skipPreflight, canReplan bool) error {
	return a.planAndRun(ctx, changeRequest{
		approvalOptions: approval,
		buildPlan: func(ctx context.Context) (preparedPlan, error) {
			w, observed, err := a.session.LoadAndObserveExpecting(ctx, a.guards.digest, true, a.allowExternalPrograms(!approval.dryRun))
			if err != nil {
				return preparedPlan{}, err
			}
			if err := cmp.Or(w.ValidateExcludedRegions(observed), a.session.CheckOwner(w, observed)); err != nil {
				return preparedPlan{}, err
			}
			if !approval.dryRun {
				if observed, err = a.session.WaitUntilSettled(ctx, w, observed); err != nil {
					return preparedPlan{}, err
				}
			}
			if w, observed, err = a.waitForSync(ctx, w, observed, approval, planner.Build); err != nil {
				return preparedPlan{}, err
			}
			a.session.RecordRebuiltClusterUIDs(w, observed)
			if target := safety.FindInterruptedRollback(w.PlanInput(observed)); target != nil {
				return a.resumeRollback(ctx, w, *target, approval)
			}
			plan := w.BuildPlan(ctx, observed, planner.Build)
			a.addRollbackNote(ctx, w, observed, plan)
			w.CanContinueWithout, w.RequiresRerun = a.replanProgressCheck(w, planner.Build), !canReplan || !approval.autoApprove
			return preparedPlan{w, observed, plan}, nil
		},
		extraCheck: a.preflightCheck(skipPreflight), checksRefusedPlan: true,
	})
}

// connectionHints returns the lines that tell how to connect after a plan has installed the database or changed its replicas.
func connectionHints(t *regions.Topology, profile profiles.Profile, desired map[string][]map[string]any, plan *planner.Plan) string {
	addsReplica := func(s planner.Step) bool {
		return s.Traits().Replicas == planner.EffectAdds && !s.Payload.Replaces && !s.Payload.Missing
	}
	restoresRegion := plan.HasStep(func(t planner.Traits) bool { return t.RestoresReplicas })
	changesReplicas := slices.ContainsFunc(plan.Steps, addsReplica) && !restoresRegion ||
		len(plan.RemovedReplicas())+len(plan.RemovedClusters) > 0
	text := terraform.ConnectionString(t, profile)
	if single := endpoints.ConnectionString(t, desired); single != "" {
		return endpointHints(describeEndpoint(single, endpoints.Warnings(t, desired)), text, profile, plan, changesReplicas)
	}
	switch {
	case profile.Client == nil:
	case plan.InstallsDatabase() && text == "":
		return fmt.Sprintf("to connect to the database: %s\n", profile.Client.Usage())
	case plan.InstallsDatabase():
		return fmt.Sprintf("to connect to the database: %s\nconnection string: %s\n", profile.Client.Usage(), text)
	case changesReplicas && text != "" && !plan.Destroys:
		return fmt.Sprintf("the replicas have changed; update the connection string of your clients: %s\n", text)
	case text != "" && plan.HasStep(func(t planner.Traits) bool { return t.HistoryChange == regions.ChangeMemberList }):
		return "connection string: " + text + "\n" // the run may have finished an interrupted installation
	}
	return ""
}

func describeEndpoint(connectionString string, warnings regions.Problems) string {
	if len(warnings) == 0 {
		return "connection string in every cluster: " + connectionString
	}
	text := "connection string: " + connectionString
	for _, w := range warnings {
		text += "\nwarning: " + w.Message
	}
	return text
}

// endpointHints is connectionHints for a topology with spec.endpoints.
func endpointHints(single, multiHost string, profile profiles.Profile, plan *planner.Plan, changesReplicas bool) string {
	changesPort := func(f planner.FieldChange) bool { return strings.HasPrefix(f.Path, "spec.ports") }
	changesService := func(c planner.ObjectChange) bool {
		return c.Object.Name == regions.EndpointServiceName(plan.Deployment) &&
			(c.Action == planner.ActionCreate || slices.ContainsFunc(c.Fields, changesPort))
	}
	hints := single + "\nfor clients outside the clusters: " + multiHost + "\n"
	switch {
	case plan.InstallsDatabase():
		return "to connect to the database: " + profile.Client.Usage() + "\n" + hints
	case !plan.Destroys && (changesReplicas || slices.ContainsFunc(plan.Objects, changesService)):
		return hints
	}
	return ""
}

// preflightCheck returns the check that the clusters can run a new installation.
func (a applyCmd) preflightCheck(skipPreflight bool) func(context.Context, preparedPlan) error {
	return func(ctx context.Context, p preparedPlan) error {
		return a.session.RunInstallPreflight(ctx, p.clusters, p.observed, p.plan, skipPreflight)
	}
}
