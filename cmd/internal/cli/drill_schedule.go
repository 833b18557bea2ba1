package cli

import (
	"context"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/regions"
)

func drillScheduleCommand(a *app) *cobra.Command {
	c := drillCmd{a}
	var o drillOptions
	var s scheduleOptions
	cmd := &cobra.Command{
		Use:   "schedule " + strings.Join(presetNames(), "|") + "|FILE",
		Short: "Print a CronJob that runs a drill again and again",
		Long: "schedule prints a ConfigMap with the topology and the drill, and a CronJob that runs it; no cluster is contacted. Apply\n" +
			"them in a cluster that the drill leaves alone. The pod has no rights there: it works by a kubeconfig in a Secret, whose\n" +
			"users need those that `quorate rbac --mode drill` prints, and for failover-failback those of --mode apply. How to make\n" +
			"the Secret stands in the output. A drill that does not pass leaves a failed Job, and `quorate drill list` shows them\n" +
			"all.",
		Example: "  quorate drill schedule region-loss --lose eu --cron @weekly --image registry.example.com/quorate:1 | kubectl " +
			"--context use1 apply -f -\n" +
			"  quorate drill schedule eu.drill.yaml --cron @weekly --image registry.example.com/quorate:1",
		Args: exactlyOne(drillArgument()),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := drillNamed(cmd, args[0])
			if err == nil {
				err = multierror.Append(nil, o.check(), s.check()).ErrorOrNil()
			}
			if err != nil {
				return failure.Invalid(err)
			}
			return c.schedule(cmd.Context(), name, o.lose, drillFields(cmd.LocalNonPersistentFlags(), name), s)
		},
	}
	o.flags(cmd)
	expectNodesFlag(cmd, a) // for the runs
	s.flags(cmd, "quorate-drill-DEPLOYMENT", "quorate-drills")
	for _, name := range []string{"auto-approve", "dry-run"} {
		cmd.Flags().Bool(name, false, "without effect: nobody is there to ask")
		_ = cmd.Flags().MarkHidden(name)
	}
	return cmd
}

// drillFields returns a drill as the fields of a file, from what the command line and a file gave.
func drillFields(flags *pflag.FlagSet, name string) map[string]any {
	out := map[string]any{"drill": name}
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Changed || slices.Contains(append(asked(), "cron", "time-zone", "name", "image", "namespace"), f.Name) {
			return
		}
		out[drillField(f.Name)] = f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			out[drillField(f.Name)] = list.GetSlice()
		}
	})
	return out
}

func (a drillCmd) schedule(ctx context.Context, name, lose string, drill map[string]any, s scheduleOptions) error {
	read, err := a.session.Declare(ctx)
	if err != nil {
		return err
	}
	loss, err := lossFor(read.Topology, name, lose)
	if err != nil {
		return failure.Invalid(err)
	}
	if read.Topology.Spec.Base != "" {
		return needsBase(read.Topology, "quorate drill run")
	}
	drillText, err := yaml.Marshal(drill)
	if err != nil {
		return err
	}
	if s.name == "" {
		s.name = regions.DrillName(read.Topology.Metadata.Name)
	}
	run := scheduledRun{
		name: "drill", args: []any{"drill", "run", "/drill/drill.yaml", "--auto-approve"},
		files: map[string]any{"topology.yaml": string(regions.InUTF8(read.Data)), "drill.yaml": string(drillText)},
	}
	return a.printSchedule(run, s, "Apply this in a cluster that stays when "+loss.Title()+" is lost.")
}
