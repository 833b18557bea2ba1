package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbimport"
)

func importCommand(a *app) *cobra.Command {
	cmd := newGroupCommand("import", "Copy a database from a running server, and cut over to it",
		importCheckCommand(a), importStartCommand(a), importStatusCommand(a), importCutoverCommand(a), importAbortCommand(a))
	cmd.SuggestFor = []string{"migrate"}
	return cmd
}

// importActionCommand completes a command that plans one action, and runs it once it is approved.
func importActionCommand(a *app, request *dbimport.Request, approval *approvalOptions, cmd *cobra.Command) *cobra.Command {
	var renames []string
	cmd.Args = exactlyOneArg("one database name")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		request.Database = args[0]
		for _, name := range []string{request.Database, request.SourceDatabase} {
			if err := dbimport.ValidateName(name); err != nil && name != "" {
				return failure.WithHint(failure.InvalidInput(err), "rename the database")
			}
		}
		if err := request.Options.Normalise(renames); err != nil {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("--rename-role: %w", err)),
				"write it as in --rename-role admin=shop_admin")
		}
		return a.planAndRun(cmd.Context(), changeRequest{
			approvalOptions: *approval,
			buildPlan:       func(ctx context.Context) (preparedPlan, error) { return planImport(ctx, a, *request) },
		})
	}
	if !approval.dryRun {
		addChangeFlags(cmd, approval)
	}
	if request.Action == dbimport.Start {
		flags, o := cmd.Flags(), &request.Options
		flags.StringVar(&request.SourceDatabase, "source-database", "", "the database's `name` in the source, if that differs")
		flags.StringArrayVar(&o.ExcludeSchemas, "exclude-schema", nil, "do not copy the schema with this `name` (repeatable)")
		flags.StringArrayVar(&o.ExcludeTables, "exclude-table", nil, "do not copy the table or view `SCHEMA.NAME` (repeatable)")
		flags.StringArrayVar(&o.ExcludeExtensions, "exclude-extension", nil, "do not copy the extension with this `name` (repeatable)")
		flags.StringArrayVar(&o.ExcludeFunctions, "exclude-function", nil, "do not copy the functions named `SCHEMA.NAME` (repeatable)")
		flags.StringArrayVar(&o.ExcludeTableData, "exclude-table-data", nil,
			"create the unlogged table `SCHEMA.NAME` without its rows (repeatable)")
		flags.BoolVar(&o.AllowUnlimitedWAL, "allow-unlimited-wal", false, "accept that an interrupted import can fill the source's disk")
		flags.StringArrayVar(&renames, "rename-role", nil, "import a role under another name, given as `OLD=NEW` (repeatable)")
	}
	return cmd
}

func planImport(ctx context.Context, a *app, request dbimport.Request) (preparedPlan, error) {
	w, observed, err := a.session.LoadAndObserve(ctx, false, session.EnableVoterQuery)
	if err != nil {
		return preparedPlan{}, err
	}
	for _, role := range w.Topology.Spec.Roles {
		request.DeclaredRoles = append(request.DeclaredRoles, role.Name)
	}
	proposal, err := w.NewImporter().Check(ctx, request)
	if err != nil {
		return preparedPlan{}, err
	}
	w.IsMaintenance = true
	return preparePlan(ctx, w, observed, func(in planner.Input) *planner.Plan {
		return planner.BuildImport(in, planner.Import{Request: request, Proposal: proposal})
	}), nil
}

func importCheckCommand(a *app) *cobra.Command {
	return importActionCommand(a, &dbimport.Request{Action: dbimport.Start}, &approvalOptions{dryRun: true}, &cobra.Command{
		Use: "check DATABASE", Short: "Report the obstacles to an import, and change nothing",
		Long: "Connect to the source from the leader's pod, and report every obstacle with its remedy. Without any, show the plan of " +
			"`quorate import start`.\n\nThe Secret NAME-import has the source's address and credentials.",
		Example: "  quorate import check shop",
	})
}

func importStartCommand(a *app) *cobra.Command {
	return importActionCommand(a, &dbimport.Request{Action: dbimport.Start}, &approvalOptions{}, &cobra.Command{
		Use: "start DATABASE", Short: "Start or resume an import",
		Long: "Create the database with the source's roles and schema, and start to copy its rows and follow its changes. That continues " +
			"without quorate. The database is closed to applications until the cutover.\n\nAfter a change of the leader, run the " +
			"command again. It resumes the import if that is safe, and otherwise plans a new copy.",
		Example: "  quorate import start shop\n  quorate import start shop --source-database legacy",
	})
}

func importCutoverCommand(a *app) *cobra.Command {
	request := &dbimport.Request{Action: dbimport.Cutover}
	cmd := importActionCommand(a, request, &approvalOptions{}, &cobra.Command{
		Use: "cutover DATABASE", Short: "Close the source, and open the imported database",
		Long: "Disconnect the source's clients, wait for its last change, copy the sequences, and compare the schemas and a sample of " +
			"the rows. Then open the imported database. If a comparison fails, the source is opened again.\n\nThe two are never both " +
			"open. After an interruption, run the command again.",
		Example: "  quorate import cutover shop\n  quorate import cutover shop --full-comparison",
	})
	cmd.Flags().BoolVar(&request.FullComparison, "full-comparison", false, "compare all rows; both sides are closed meanwhile")
	cmd.Flags().StringArrayVar(&request.SkipRefresh, "skip-refresh", nil,
		"leave the materialised view `SCHEMA.NAME` unpopulated (repeatable)")
	cmd.Flags().BoolVar(&request.SkipSource, "skip-source", false, "finish a cutover that has decided, without cleaning up the source")
	return cmd
}

func importAbortCommand(a *app) *cobra.Command {
	request := &dbimport.Request{Action: dbimport.Abort}
	cmd := importActionCommand(a, request, &approvalOptions{}, &cobra.Command{
		Use: "abort DATABASE", Short: "Remove an unfinished import from both sides",
		Long: "Drop the incomplete database and everything else that the import has created, and open the source if a cutover has " +
			"closed it. The command is refused once a cutover has decided to open the imported database.",
		Example: "  quorate import abort shop",
	})
	cmd.Flags().BoolVar(&request.SkipSource, "skip-source", false, "do not contact the source, and show how to clean it up")
	return cmd
}

func importStatusCommand(a *app) *cobra.Command {
	var wait time.Duration
	cmd := &cobra.Command{
		Use: "status [DATABASE]", Short: "Show the progress of imports, and their next steps",
		Long: "Show the state of each import, how much it has copied, how far it is behind, and how much of its log the source retains " +
			"for it. The command takes no lock.",
		Example: "  quorate import status\n  quorate import status shop --wait 12h",
		Args: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			return exactlyOneArg("at most one database name")(cmd, args)
		},
		RunE: func(cmd *cobra.Command, args []string) error {
			return a.showImports(cmd.Context(), append(args, "")[0], wait)
		},
	}
	cmd.Flags().DurationVar(&wait, "wait", 0, "wait up to this `duration` for the copy to be complete; fail if it is not, or stalls")
	return cmd
}

// A stalled import ends the wait after several polls, because the source may have been unreachable only briefly.
const importPollInterval, importStalledPolls = 5 * time.Second, 4

func (a *app) showImports(ctx context.Context, database string, wait time.Duration) error {
	w, err := a.session.OpenClusters(ctx)
	if err != nil {
		return err
	}
	importer, deadline := w.NewImporter(), a.now().Add(wait)
	report, err := importer.Status(ctx, database)
	for stalled := 0; err == nil && a.now().Before(deadline) && report.IsWorthWaitingFor(&stalled, importStalledPolls); {
		view.WriteImportProgress(a.err, report)
		if !timers.Sleep(ctx, importPollInterval) {
			return context.Cause(ctx)
		}
		report, err = importer.Status(ctx, database)
	}
	if err == nil {
		err = view.WriteImports(a.out, a.stdoutStyle(), report, a.wantsJSON())
	}
	switch incomplete := slices.IndexFunc(report.Imports, func(i dbimport.Import) bool { return !i.IsComplete() }); {
	case err != nil:
		return err
	case len(report.Imports) == 0 && (database != "" || wait > 0):
		return failure.WithHint(failure.InvalidInput(errors.New("there is no such import")), "start it with `quorate import start`")
	case wait > 0 && incomplete >= 0:
		return failure.WithHint(fmt.Errorf("the copy of %q is not complete", report.Imports[incomplete].Database),
			"run the next step that is shown, or re-run the command to keep waiting")
	}
	return nil
}
