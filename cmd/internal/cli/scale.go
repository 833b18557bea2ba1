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
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/edit"
)

type scaleCmd struct{ *app }

func scaleCommand(a *app) *cobra.Command {
	c := scaleCmd{a}
	var how consent
	cmd := &cobra.Command{
		Use:   "scale REGION|CLUSTER[/POOL]=N ...",
		Short: "Scale the database up or down",
		Long: "Change the replica counts in the topology file, then plan and apply the change.\n\n" +
			"scale edits only the replica counts, and writes the file only after you approve the plan. If the plan is refused, the file " +
			"is not changed. If the run fails, the file keeps the new counts; run `quorate apply` to resume.\n\n" +
			"For a region with several clusters, N is the total. Replicas are added to the cluster with the fewest and removed from the " +
			"cluster with the most, so no replica moves between clusters.\n\n" +
			"When scaling down, the replicas with the highest ordinals are decommissioned before their pods are deleted. Their PVCs are " +
			"retained; see `quorate volumes`.",
		Example: "  quorate scale use1=5\n\n  # Show the edit and the plan for two regions, without changing anything\n" +
			"  quorate scale us-east1=6 europe-west1=6 --plan-only\n\n  # Scale one pool, without a prompt\n" +
			"  quorate scale use1/broker=9 --auto-approve",
		Args: atLeastOneTarget,
		RunE: func(cmd *cobra.Command, args []string) error { return c.scale(cmd.Context(), args, how) },
	}
	changeFlags(cmd, &how)
	cmd.Flags().Lookup("auto-approve").Usage = "update the topology file and apply the plan without a prompt"
	dryRunShows(cmd, "same as --plan-only")
	cmd.Flags().BoolVar(&how.dryRun, "plan-only", false, "show the edit and the plan without changing anything")
	expectNodesFlag(cmd, a)
	leaveClaimsFlag(cmd, a)
	allowRemovalFlag(cmd, a)
	gitOpsSuspendedFlag(cmd, a)
	rebuiltFlag(cmd, a)
	backupCommandFlag(cmd)
	return cmd
}

func atLeastOneTarget(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return failure.Invalid(fmt.Errorf("`%s` requires REGION=N or CLUSTER=N, such as use1=5", cmd.CommandPath()))
	}
	return nil
}

// topologyEdit is an edit of the topology file that has not been written yet.
type topologyEdit struct {
	file          string
	before, after []byte
	changes       []edit.Change
}

func (e topologyEdit) changed() bool { return !bytes.Equal(e.before, e.after) }

func (a scaleCmd) scale(ctx context.Context, targets []string, how consent) error {
	if how.approved && how.dryRun {
		return failure.Invalid(errors.New("--auto-approve and --plan-only cannot be used together"))
	}
	var e topologyEdit
	written := false
	err := a.change(ctx, change{
		consent: how, question: "Update the topology file and apply this plan? Only 'yes' is accepted: ",
		files: a.settings.GetString("file") + " was not changed",
		plan: func(ctx context.Context) (p planned, err error) {
			var d *session.Deployment
			if e, d, err = a.editReplicas(ctx, targets); err != nil {
				return p, err
			}
			for _, named := range e.changes {
				a.session.Given.AllowRemoval = append(a.session.Given.AllowRemoval, named.Cluster)
			}
			if p.w, p.observed, err = a.session.LookAt(ctx, d, true, a.programs(!how.dryRun)); err != nil {
				return p, err
			}
			p.plan = planner.Build(p.w.Input(p.observed))
			return p, nil
		},
		show: func(plan *planner.Plan) error { return a.announceEdit(e, plan, how.dryRun) },
		agreed: func() (err error) {
			written, err = a.write(e)
			return err
		},
	})
	if err != nil && written {
		fmt.Fprintf(a.err, "scaling did not finish, but %s keeps the new replica counts. To resume, run `quorate apply`\n", e.file)
	}
	return err
}

// editReplicas edits the topology in memory, and builds every cluster's objects from the result.
func (a scaleCmd) editReplicas(ctx context.Context, targets []string) (topologyEdit, *session.Deployment, error) {
	e := topologyEdit{file: a.settings.GetString("file")}
	var err error
	if e.before, err = session.ReadFile(ctx, e.file, a.session.AlsoRead...); err != nil {
		return e, nil, err
	}
	now, problems := regions.Parse(e.before, e.file)
	if now == nil {
		return e, nil, session.InvalidTopology{File: e.file, Problems: problems}
	}
	if e.changes, err = edit.Resolve(now, targets); err != nil {
		if len(problems.Errors()) > 0 { // the target may be in a part of the file that failed to parse
			return e, nil, session.InvalidTopology{File: e.file, Problems: problems}
		}
		return e, nil, failure.Invalid(err)
	}
	if e.after, err = edit.Apply(e.before, e.changes); err != nil {
		return e, nil, failure.Invalid(fmt.Errorf("cannot edit %s: %w (the file was not changed)", e.file, err))
	}
	wanted, err := session.Parse(e.after, e.file)
	switch {
	case err != nil && len(problems.Errors()) > 0:
		return e, nil, err // the file was invalid before the edit
	case err != nil:
		err := failure.Invalid(fmt.Errorf("with the requested replica counts, %w\n(the file was not changed)", err))
		return e, nil, failure.Advise(err, "choose different replica counts, or first change the topology fields listed above")
	}
	d, err := a.session.Build(wanted)
	return e, d, err
}

func (a scaleCmd) announceEdit(e topologyEdit, plan *planner.Plan, planOnly bool) error {
	shown := view.Edit{File: e.file, Replicas: e.changes, Lines: edit.Diff(e.before, e.after)}
	if !a.json() {
		view.EditText(a.out, a.style(), shown)
		view.Plan(a.out, a.style(), plan)
		return nil
	}
	if planOnly {
		return view.EditDocument(a.out, shown, plan)
	}
	return errors.Join(view.EditLine(a.out, shown), view.PlanLine(a.out, plan))
}

// write reports whether the file was changed.
func (a scaleCmd) write(e topologyEdit) (bool, error) {
	if !e.changed() {
		return false, nil
	}
	if err := replaceFile(e.file, e.before, e.after); err != nil {
		return false, err
	}
	fmt.Fprintf(a.err, "updated %s\n", e.file)
	return true, nil
}
