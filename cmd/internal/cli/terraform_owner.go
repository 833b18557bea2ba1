package cli

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/terraform"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/ownership"
	"quorate.dev/quorate/regions"
)

// terraformGuards holds the flags that restrict a command to the deployment and the files that Terraform planned.
type terraformGuards struct {
	owner, digest string
	requireOwner  bool
}

func (g *terraformGuards) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&g.owner, "owner", "", "owner `ID` of the Terraform state; a deployment with another owner is refused")
	cmd.Flags().BoolVar(&g.requireOwner, "require-owner", false, "with --owner, also refuse empty clusters that do not record that ID")
	cmd.Flags().StringVar(&g.digest, "expect-digest", "", "refuse files whose `DIGEST` differs from that of \"quorate terraform external\"")
}

// configureSession rejects an empty flag, which would silently disable its guard.
func (g terraformGuards) configureSession(cmd *cobra.Command, s *session.Session) error {
	if cmd.Flags().Changed("expect-digest") && g.digest == "" {
		return failure.WithHint(failure.InvalidInput(errors.New("--expect-digest is empty")),
			"pass the key digest from the result of `quorate terraform external`")
	}
	if !cmd.Flags().Changed("owner") && !g.requireOwner {
		return nil
	}
	s.Owner = &ownership.Claim{ID: g.owner, MustBeRecorded: g.requireOwner}
	return validateOwnerID("--owner", g.owner)
}

func validateOwnerID(flag, id string) error {
	if ownership.IsValidID(id) {
		return nil
	}
	return failure.WithHint(failure.InvalidInput(fmt.Errorf("%s %q is not an owner ID", flag, id)),
		"pass the module's output owner_id: up to 128 letters, digits, dots, hyphens and underscores")
}

func terraformCheckCommand(a *app) *cobra.Command {
	var guards terraformGuards
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Check that a Terraform state owns the deployment",
		Long: "Check that the topology's clusters record a Terraform state's owner ID. The command is read-only. The Terraform module " +
			"runs it before it stores new clusters or paths for a later destroy.",
		Example: "  quorate terraform check --owner prod-1 --require-owner",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := cmp.Or(validateOwnerID("--owner", guards.owner), guards.configureSession(cmd, a.session)); err != nil {
				return err
			}
			a.session.PlanOptions.ReadOnly = true
			w, observed, err := a.session.LoadAndObserveExpecting(cmd.Context(), guards.digest, false)
			if err != nil {
				return err
			}
			return a.session.CheckOwner(w, observed)
		},
	}
	guards.addFlags(cmd)
	return cmd
}

func terraformClaimCommand(a *app) *cobra.Command {
	var approval approvalOptions
	var guards terraformGuards
	var previous string
	cmd := &cobra.Command{
		Use:   "claim",
		Short: "Record a Terraform state as the owner of the deployment",
		Long: "Record a Terraform state's owner ID in the clusters of an installed deployment. The Terraform module runs this command " +
			"before its first rollout. No pod restarts.\n\nA deployment that has another owner is refused, unless --take-over-from names " +
			"that owner. If the deployment is not installed, the command does nothing, and `quorate apply --owner` records the ID.",
		Example: "  quorate terraform claim --owner prod-2 --take-over-from prod-1",
		Args:    noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := validateOwnerID("--owner", guards.owner)
			if err == nil && previous != "" {
				err = validateOwnerID("--take-over-from", previous)
			}
			if err == nil {
				err = guards.configureSession(cmd, a.session)
			}
			if err != nil {
				return err
			}
			a.session.Owner.Replaces = []string{"", previous}
			return terraformCmd{a}.claimDeployment(cmd.Context(), guards, approval)
		},
	}
	guards.addFlags(cmd)
	cmd.Flags().StringVar(&previous, "take-over-from", "", "replace the current owner, which must have this `ID`")
	addChangeFlags(cmd, &approval)
	return cmd
}

func (a terraformCmd) claimDeployment(ctx context.Context, guards terraformGuards, approval approvalOptions) error {
	w, observed, err := a.session.LoadAndObserveExpecting(ctx, guards.digest, false)
	if err != nil {
		return err
	}
	if err := a.session.CheckOwner(w, observed); err != nil {
		return err
	}
	if votes := w.Ownership(observed); !votes.IsInstalled() || !slices.ContainsFunc(votes.States, func(s regions.ClusterState) bool {
		return s.Stored.Exists && ownership.RecordedID(s.Stored) != guards.owner
	}) {
		fmt.Fprintf(a.err, "deployment %s has no other owner\n", w.Topology.Metadata.Name)
		return nil
	}
	w.IsMaintenance = true
	return a.planAndRun(ctx, changeRequest{approvalOptions: approval, buildPlan: func(ctx context.Context) (preparedPlan, error) {
		return preparePlan(ctx, w, observed, planner.BuildOwnerChange), nil
	}})
}

type terraformDestroyOptions struct {
	approvalOptions
	identity        terraform.Identity
	owner, clusters string
	protected       bool
}

func terraformDestroyCommand(a *app) *cobra.Command {
	var o terraformDestroyOptions
	cmd := &cobra.Command{
		Use:   "destroy",
		Short: "Uninstall the deployment that a Terraform state owns",
		Long: "Uninstall the deployment that a Terraform state owns, and retain its PVCs. The Terraform module runs this command.\n\n" +
			"Unlike `quorate destroy`, it needs no topology file. It reads the state ConfigMaps in --clusters, which name the " +
			"deployment's current clusters and objects. A deployment with another owner, or with none, is refused.\n\n" +
			"A state from an earlier version of the module has no identity. Without --owner, --deployment, --namespace and --clusters, " +
			"the command therefore uninstalls the deployment in the topology file, unless that has an owner.",
		Example: "  quorate terraform destroy --owner prod-1 --deployment bank --namespace bank \\\n" +
			"    --clusters '{\"use1\":{\"context\":\"use1\",\"namespace\":\"bank\"}}'",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return terraformCmd{a}.destroyOwned(cmd.Context(), o) },
	}
	flags := cmd.Flags()
	flags.StringVar(&o.owner, "owner", "", "owner `ID` of the Terraform state")
	flags.StringVar(&o.identity.Name, "deployment", "", "`NAME` of the deployment")
	flags.StringVar(&o.identity.Namespace, "namespace", "", "`NAMESPACE` of the deployment (spec.namespace)")
	flags.StringVar(&o.clusters, "clusters", "", "last known clusters, as `JSON` from the key clusters of \"quorate terraform external\"")
	flags.StringSliceVar(&o.identity.StatefulSets, "statefulsets", nil, "`NAMES` of StatefulSets to check for if no state ConfigMap exists")
	flags.BoolVar(&o.protected, "deletion-protection", false, "refuse to uninstall the deployment")
	addChangeFlags(cmd, &o.approvalOptions)
	addGitOpsSuspendedFlag(cmd, a)
	return cmd
}

// loadDeployment takes the deployment from the clusters, or from the topology file if the state has no identity.
func (o terraformDestroyOptions) loadDeployment(ctx context.Context, s *session.Session) (*session.Deployment, error) {
	id := o.identity
	if o.owner+id.Name+id.Namespace+o.clusters == "" {
		return s.LoadDeployment(ctx)
	}
	if err := validateOwnerID("--owner", o.owner); err != nil {
		return nil, err
	}
	if json.Unmarshal([]byte(o.clusters), &id.Clusters) != nil || !id.IsComplete() {
		return nil, failure.WithHint(failure.InvalidInput(errors.New("--deployment, --namespace or --clusters is missing or invalid")),
			"pass the keys deployment, namespace and clusters from the result of `quorate terraform external`")
	}
	return s.LoadRecordedDeployment(ctx, id)
}

// chooseKubeconfig takes KUBECONFIG if a file of the last apply is missing, as on a new runner. Terraform gives a destroy only the stored
// values, and the owner ID confirms the clusters.
func (a terraformCmd) chooseKubeconfig() (isStored bool, err error) {
	isMissing := func(file string) bool { return !fileExists(file) }
	switch {
	case !slices.ContainsFunc(filepath.SplitList(a.session.Kubeconfig), isMissing):
		return true, nil
	case a.env("KUBECONFIG") == "":
		return false, missingKubeconfigError("and KUBECONFIG is not set")
	}
	a.session.Kubeconfig = a.env("KUBECONFIG")
	return false, nil
}

func missingKubeconfigError(and string) error {
	return session.RefusalError(planner.Refusal{
		Code: "kubeconfig-missing", Message: "the kubeconfig of the last `terraform apply` does not exist on this machine, " + and,
		Hint: "set KUBECONFIG to a kubeconfig for the deployment's clusters, and re-run the destroy. If Terraform writes the kubeconfig, " +
			"you can run `terraform apply` first in the same job. If the deployment is uninstalled already, use `terraform state rm`",
	})
}

func (a terraformCmd) destroyOwned(ctx context.Context, o terraformDestroyOptions) error {
	if o.protected {
		return session.RefusalError(planner.Refusal{
			Code: "deletion-protection", Message: strings.TrimSpace("deployment "+o.identity.Name) + " has deletion protection",
			Hint: "to uninstall it, set deletion_protection = false and run `terraform apply` first. If you renamed the module's " +
				"for_each key, restore the previous key and apply; then rename it with a moved block",
		})
	}
	isStoredKubeconfig, err := a.chooseKubeconfig()
	if err != nil {
		return err
	}
	d, err := o.loadDeployment(ctx, a.session)
	if !isStoredKubeconfig && (errors.Is(err, session.ErrNeverInstalled) || o.owner == "") { // KUBECONFIG may name other clusters
		return missingKubeconfigError("and the clusters in KUBECONFIG do not record this state's deployment")
	}
	if errors.Is(err, session.ErrNeverInstalled) {
		fmt.Fprintf(a.err, "nothing to uninstall: %v\n", err)
		return nil
	}
	if err != nil {
		return err
	}
	// After an interruption, `quorate status` advises re-running the recorded command, which has no flags.
	a.session.Owner, a.session.Command = &ownership.Claim{ID: o.owner, MustBeRecorded: !isStoredKubeconfig}, "quorate destroy"
	return destroyCmd{a.app, d}.destroy(ctx, "", false, o.approvalOptions)
}

// adviseModuleVariables replaces hints that name a flag, which the module's user cannot pass.
func adviseModuleVariables(plan *planner.Plan) {
	for i, refusal := range plan.Refusals {
		if refusal.Code == "gitops-not-suspended" {
			plan.Refusals[i].Hint = "follow the steps of `quorate explain guides/gitops#detach-the-controller`, because simply " +
				"deleting the Application or Kustomization can delete the PVCs. Then set gitops_suspended = true, run " +
				"`terraform apply -target=module.NAME.terraform_data.deployment`, and re-run the destroy"
		}
	}
}
