package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/edit"
	"quorate.dev/quorate/regions/load"
)

type scaleCmd struct{ *app }

func scaleCommand(a *app) *cobra.Command {
	c := scaleCmd{a}
	var approval approvalOptions
	var skipPreflight bool
	cmd := &cobra.Command{
		Use:   "scale REGION|CLUSTER[/POOL]=N ...",
		Short: "Scale the database up or down",
		Long: "Change the replica counts in the topology file, then plan and apply the change.\n\n" +
			"scale edits only the replica counts, and writes the file only after you approve the plan. If the plan is refused, the file " +
			"is not changed. If the run fails, the file keeps the new counts; run `quorate apply` to resume.\n\n" +
			"For a region with several clusters, N is the total. Replicas are added to the cluster with the fewest and removed from the " +
			"cluster with the most, so no replica moves between clusters.\n\n" +
			"Read replicas are the pool NAME-read, where NAME is the deployment. A target without a pool counts only members, and skips " +
			"clusters that have only read replicas.\n\n" +
			"When scaling down, the replicas with the highest ordinals are decommissioned before their pods are deleted. Their PVCs are " +
			"retained; see `quorate volumes`.",
		Example: "  quorate scale use1=5\n\n  # Show the edit and the plan for two regions, without changing anything\n" +
			"  quorate scale us-east1=6 europe-west1=6 --plan-only\n\n  # Scale one pool, without a prompt\n" +
			"  quorate scale use1/broker=9 --auto-approve\n\n  # Run two read replicas of deployment bank in one cluster\n" +
			"  quorate scale use1/bank-read=2",
		Args: validateScaleArgs,
		RunE: func(cmd *cobra.Command, args []string) error {
			a.session.SkipsRepositoryCheck = skipPreflight
			return c.scale(cmd.Context(), args, approval)
		},
	}
	addChangeFlags(cmd, &approval)
	addRepairOutageFlag(cmd)
	cmd.Flags().Lookup("auto-approve").Usage = "update the topology file and apply the plan without a prompt"
	setDryRunUsage(cmd, "same as --plan-only")
	cmd.Flags().BoolVar(&approval.dryRun, "plan-only", false, "show the edit and the plan without changing anything")
	addExpectNodesFlag(cmd, a)
	addKeepPVCNamesFlag(cmd, a)
	addAllowRemovalFlag(cmd, a)
	addGitOpsSuspendedFlag(cmd, a)
	addRebuiltFlag(cmd, a)
	addSkipRepositoryCheckFlag(cmd, &skipPreflight)
	addBackupCommandFlag(cmd)
	return cmd
}

func validateScaleArgs(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return failure.InvalidInput(fmt.Errorf("`%s` requires REGION=N or CLUSTER=N, such as use1=5", cmd.CommandPath()))
	}
	return nil
}

// topologyEdit is an edit of the topology file that has not been written yet.
type topologyEdit struct {
	file          string
	before, after []byte
	changes       []edit.Change
}

func (e topologyEdit) hasChanges() bool { return !bytes.Equal(e.before, e.after) }

func (a scaleCmd) scale(ctx context.Context, targets []string, approval approvalOptions) error {
	if approval.autoApprove && approval.dryRun {
		return failure.InvalidInput(errors.New("--auto-approve and --plan-only cannot be used together"))
	}
	var e topologyEdit
	written := false
	err := a.planAndRun(ctx, changeRequest{
		approvalOptions: approval, prompt: "Update the topology file and apply this plan? Only 'yes' is accepted: ",
		fileStatus: a.settings.GetString("file") + " was not changed",
		buildPlan: func(ctx context.Context) (p preparedPlan, err error) {
			var d *session.Deployment
			if e, d, err = a.editReplicaCounts(ctx, targets); err != nil {
				return p, err
			}
			view.WriteProblems(a.err, a.stderrStyle(), d.File, d.Problems.Warnings())
			for _, named := range e.changes {
				a.session.PlanOptions.AllowRemoval = append(a.session.PlanOptions.AllowRemoval, named.Cluster)
			}
			if p.clusters, p.observed, err = a.session.ConnectAndObserve(ctx, d, true, session.KeepInstalledDefaults,
				a.allowExternalPrograms(!approval.dryRun)); err != nil {
				return p, err
			}
			p.plan = p.clusters.BuildPlan(ctx, p.observed, planner.Build)
			return p, nil
		},
		showPlan: func(plan *planner.Plan) error { return a.showEditAndPlan(e, plan, approval.dryRun) },
		afterApproval: func() (err error) {
			written, err = a.writeEditedTopology(e)
			return err
		},
	})
	if err != nil && written {
		fmt.Fprintf(a.err, "scaling did not finish, but %s keeps the new replica counts. To resume, run `quorate apply`\n", e.file)
	}
	return err
}

// editReplicaCounts edits the topology in memory, and builds every cluster's objects from the result.
func (a scaleCmd) editReplicaCounts(ctx context.Context, targets []string) (topologyEdit, *session.Deployment, error) {
	e := topologyEdit{file: a.settings.GetString("file")}
	var err error
	if e.before, err = session.ReadFile(ctx, e.file, a.session.AlsoRead...); err != nil {
		return e, nil, err
	}
	current, problems := load.ParseWithProfile(e.before, e.file, session.ProfileOpener(e.file, a.session.AlsoRead))
	if current == nil {
		return e, nil, session.InvalidTopologyError{File: e.file, Problems: problems}
	}
	if e.changes, err = edit.Resolve(current, targets); err != nil {
		if len(problems.Errors()) > 0 { // the target may be in a part of the file that failed to parse
			return e, nil, session.InvalidTopologyError{File: e.file, Problems: problems}
		}
		return e, nil, failure.InvalidInput(err)
	}
	if e.after, err = edit.Apply(e.before, e.changes); err != nil {
		return e, nil, failure.InvalidInput(fmt.Errorf("cannot edit %s: %w (the file was not changed)", e.file, err))
	}
	wanted, err := session.ParseTopology(e.after, e.file, a.session.AlsoRead...)
	switch {
	case err != nil && len(problems.Errors()) > 0:
		return e, nil, err // the file was invalid before the edit
	case err != nil:
		err := failure.InvalidInput(fmt.Errorf("with the requested replica counts, %w\n(the file was not changed)", err))
		return e, nil, failure.WithHint(err, "choose different replica counts, or first change the topology fields listed above")
	}
	d, err := a.session.BuildDeployment(wanted)
	return e, d, err
}

func (a scaleCmd) showEditAndPlan(e topologyEdit, plan *planner.Plan, planOnly bool) error {
	shown := view.TopologyEdit{File: e.file, Replicas: e.changes, Lines: edit.Diff(e.before, e.after)}
	if !a.wantsJSON() {
		view.WriteEditText(a.out, a.stdoutStyle(), shown)
		view.WritePlan(a.out, a.stdoutStyle(), plan)
		return nil
	}
	if planOnly {
		return view.WriteEditJSON(a.out, shown, plan)
	}
	return errors.Join(view.WriteEditJSONLine(a.out, shown), view.WritePlanJSONLine(a.out, plan))
}

// writeEditedTopology reports whether the file was changed.
func (a scaleCmd) writeEditedTopology(e topologyEdit) (bool, error) {
	if !e.hasChanges() {
		return false, nil
	}
	if err := replaceFileIfUnchanged(e.file, e.before, e.after); err != nil {
		return false, err
	}
	fmt.Fprintf(a.err, "updated %s\n", e.file)
	return true, nil
}
