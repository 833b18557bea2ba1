package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/pflag"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/archive"
	"quorate.dev/quorate/planner/drill"
	"quorate.dev/quorate/planner/drill/restoredrill"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/schedules"
)

// restoreDrill is the drill type that injects no failure.
const restoreDrill = schedules.RestoreDrill

const (
	randomRestoreTime = "random"
	maxQueryBytes     = 16 << 10
)

// restoreDrillFlags has the flags that only a restore drill accepts.
type restoreDrillFlags struct {
	session.RestoreDrillOptions
	time string
}

func restoreDrillFlagNames() []string {
	return []string{"max-data-loss", "restore-in", "restore-time", "query", "query-database", "in-deployment-namespace"}
}

func (f *restoreDrillFlags) addFlags(flags *pflag.FlagSet) {
	flags.DurationVar(&f.Objectives.RecoveryPoint, "max-data-loss", restoredrill.DefaultRecoveryPoint, "for restore, the recovery point "+
		"objective (RPO): how far the copy may be behind the live database")
	flags.StringVar(&f.Cluster, "restore-in", "", "for restore, the `cluster` to restore in (default: the first reachable one)")
	flags.StringVar(&f.time, "restore-time", "", "for restore, the `time` to restore, or \"random\" for any time in the recoverable "+
		"range (default: the latest state)")
	flags.StringVar(&f.Query, "query", "", "for restore, the `statements` to run on the copy; the drill fails on an error, an "+
		"empty result, or false or NULL in the first column or any boolean column")
	flags.StringVar(&f.Database, "query-database", "", "for restore, the `database` of --query (default: the profile's default database)")
	flags.BoolVar(&f.InNamespace, "in-deployment-namespace", false, "for restore, run the pod in the deployment's namespace and under "+
		"its ServiceAccount, for workload identity")
}

// rejectOtherTypesFlags refuses a setting that this type of drill would ignore.
func (o *drillOptions) rejectOtherTypesFlags(flags *pflag.FlagSet, name string) (problems *multierror.Error) {
	others := restoreDrillFlagNames()
	if name == restoreDrill {
		others = []string{
			"lose", "duration", "observe", "probe", "max-replicas", "write", "max-lost-writes", "expect-unavailable", "expect-nodes",
			"bypass-endpoints", assumeSafeFlag, flagRunBackupCommand,
		}
	}
	for _, flag := range slices.DeleteFunc(others, func(flag string) bool { return !flags.Changed(flag) }) {
		problems = multierror.Append(problems, fmt.Errorf("%s does not apply to drill type %q", o.settingName(flag), name))
	}
	return problems
}

// completeRestore validates the flags of a restore drill, and derives its options from them.
func (o *drillOptions) completeRestore(flags *pflag.FlagSet, now time.Time) (problems *multierror.Error) {
	r := &o.restore
	if flags.Changed("max-recovery-time") {
		r.Objectives.RecoveryTime = o.maxRecoveryTime
	}
	if r.RandomTime = r.time == randomRestoreTime; flags.Changed("restore-time") && !r.RandomTime {
		var err error
		if r.Source.Time, err = archive.ParseTime(r.time, now); err != nil {
			problems = multierror.Append(problems, fmt.Errorf("%s: %w", o.settingName("restore-time"), err))
		}
	}
	for _, p := range []struct {
		invalid    bool
		flag, text string
	}{
		{r.Objectives.RecoveryPoint < time.Second, "max-data-loss", "must be at least 1s"},
		{flags.Changed("query") && strings.TrimSpace(r.Query) == "", "query", "is empty"},
		{len(r.Query) > maxQueryBytes, "query", "must be at most 16 KiB"},
		{r.Database != "" && r.Query == "", "query-database", "requires --query"},
	} {
		if p.invalid {
			problems = multierror.Append(problems, errors.New(o.settingName(p.flag)+" "+p.text))
		}
	}
	return problems
}

// requireRestoreDrillSupport also suits a schedule, which contacts no cluster.
func requireRestoreDrillSupport(t *regions.Topology, cluster string) error {
	if names := regions.ClusterNames(t); cluster != "" && !slices.Contains(names, cluster) {
		return failure.InvalidInput(fmt.Errorf("--restore-in %q is not in the topology: %s", cluster, texts.SuggestName(cluster, names)))
	}
	if t.Spec.Archive != nil {
		return nil
	}
	return failure.WithHint(failure.InvalidInput(errors.New("a restore drill needs a backup repository, but the topology has none")),
		"add spec.archive or, to test a snapshot, run `quorate backup verify FILE`")
}

func (a drillCmd) runRestoreDrill(ctx context.Context, o drillOptions) error {
	if err := a.requireApprovalSource(o.approvalOptions); err != nil {
		return err
	}
	deployment, err := a.session.LoadDeployment(ctx)
	if err != nil {
		return err
	}
	if err := requireRestoreDrillSupport(deployment.Topology, o.restore.Cluster); err != nil {
		return err
	}
	d, err := a.session.PrepareRestoreDrill(ctx, deployment, o.restore.RestoreDrillOptions)
	if err != nil {
		return err
	}
	output := view.OutputOptions{Out: a.out, JSON: a.wantsJSON(), Style: a.stdoutStyle()}
	state := o.restore.Source.String()
	if o.restore.RandomTime {
		state = "a random time in the recoverable range"
	}
	if view.WriteRestoreDrillPlan(output, d.Result, state); o.dryRun {
		return nil
	}
	if err := a.approveWithoutPlan(ctx, o.approvalOptions, "Restore a copy of the data there? Only 'yes' is accepted: "); err != nil {
		return err
	}
	a.saveInterimReport()
	err = a.session.RunRestoreDrill(ctx, d, restoreVerdictError)
	a.reports.RecordRestore(d.Result, d.Observed)
	view.WriteRestoreResult(output, d.Result)
	if d.Verdict == drill.Aborted {
		return err
	}
	return errors.Join(restoreVerdictError(d.Result), err)
}

func restoreVerdictError(r restoredrill.Result) error {
	if r.Verdict == drill.Passed {
		return nil
	}
	return failure.WithHint(drillFailedError{r.Verdict}, cmp.Or(archive.Hint(r.Problems[0].Code),
		"look up "+r.Problems[0].Code+" with `quorate explain reference/drills#restore-drills`"))
}
