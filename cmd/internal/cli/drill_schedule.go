package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"go.yaml.in/yaml/v3"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/jobfiles"
	"quorate.dev/quorate/cmd/internal/report"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/uploader"
	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

type drillScheduleOptions struct {
	cronJobOptions
	uploaderFile string
}

func drillScheduleCommand(a *app) *cobra.Command {
	c := drillCmd{a}
	var o drillOptions
	var s drillScheduleOptions
	cmd := &cobra.Command{
		Use:   "schedule TYPE|FILE",
		Short: "Print a CronJob that runs a drill on a schedule",
		Long: "Print a CronJob that runs a drill, and a ConfigMap with the drill, the topology and the files that it references. No " +
			"cluster is contacted. For TYPE and FILE, see `quorate drill run --help`.\n\n" +
			"Apply the output in a cluster that the drill does not affect. The pod has no " +
			"ServiceAccount token and uses a kubeconfig from a Secret; the output shows how to create that Secret. The kubeconfig's " +
			"users need the permissions printed by `quorate rbac --mode drill`, by --mode apply for failover-failback, or " +
			"by --mode restore-drill.\n\nA drill that does not pass leaves a failed Job. `quorate drill list` shows the results of all " +
			"drills.\n\nThe --uploader container runs after every drill, also one that failed. It gets a directory with the report as " +
			"HTML, JSON and JUnit XML in QUORATE_REPORT_DIR and a unique name in QUORATE_REPORT_NAME, but no cluster credentials." +
			cronJobPlacementHelp,
		Example: "  quorate drill schedule region-loss --lose eu --cron @weekly \\\n    --image registry.example.com/quorate:1 | " +
			"kubectl --context use1 apply -f -\n  quorate drill schedule eu.drill.yaml --cron @weekly \\\n    --image " +
			"registry.example.com/quorate:1",
		ValidArgsFunction: cobra.FixedCompletions(drillTypeNames(), cobra.ShellCompDirectiveDefault),
		Args:              exactlyOneArg(drillArgUsage()),
		RunE: func(cmd *cobra.Command, args []string) error {
			name, err := o.resolveAndValidate(cmd, args[0], a.now())
			if name != "" {
				err = multierror.Append(err, o.validateSchedule(), s.validate()).ErrorOrNil()
			}
			if err != nil {
				return failure.InvalidInput(err)
			}
			return c.printDrillCronJob(cmd.Context(), name, o, drillFileFromFlags(cmd.LocalNonPersistentFlags(), name), s)
		},
	}
	o.addFlags(cmd)
	addExpectNodesFlag(cmd, a) // passed on to the scheduled runs
	s.addFlags(cmd, "quorate-drill-DEPLOYMENT, or quorate-restore-drill-DEPLOYMENT", "quorate-drills")
	s.addClusterFlag(cmd)
	cmd.Flags().StringVar(&s.uploaderFile, "uploader", "", "YAML `file` with a pod spec whose only container stores the drill's report")
	for _, name := range []string{"auto-approve", "dry-run"} {
		cmd.Flags().Bool(name, false, "ignored: scheduled drills never prompt")
		_ = cmd.Flags().MarkHidden(name)
	}
	return cmd
}

// drillFileFromFlags converts the flags that are set to the fields of a drill file.
func drillFileFromFlags(flags *pflag.FlagSet, name string) map[string]any {
	out := map[string]any{"drill": name}
	flags.VisitAll(func(f *pflag.Flag) {
		if !f.Changed || slices.Contains(append(flagsNotInDrillFile(), cronJobFlagNames()...), f.Name) {
			return
		}
		out[drillFieldForFlag(f.Name)] = f.Value.String()
		if list, ok := f.Value.(pflag.SliceValue); ok {
			out[drillFieldForFlag(f.Name)] = list.GetSlice()
		}
	})
	return out
}

func (a drillCmd) printDrillCronJob(ctx context.Context, name string, o drillOptions, drill map[string]any, s drillScheduleOptions) error {
	declared, err := a.session.ReadTopology(ctx)
	if err != nil {
		return err
	}
	run := scheduledCommand{name: "drill", args: []any{"drill", "run", "/drill/drill.yaml", "--auto-approve"}}
	header, err := a.prepareScheduledDrill(&run, declared, name, o, &s.cronJobOptions)
	if err != nil {
		return err
	}
	if run.files["drill.yaml"], err = yaml.Marshal(drill); err != nil {
		return err
	}
	if regions.RepeatsWithinAnHour(s.cron) {
		fmt.Fprintf(a.err, "warning: --cron %q starts a drill several times an hour. For one drill, use a single minute, such as 0\n",
			s.cron)
	}
	if o.skipBackupCheck {
		run.args = append(run.args, "--"+flagSkipBackupCheck)
	}
	if s.uploaderFile != "" {
		spec, err := a.readUploader(ctx, s.uploaderFile, s.name, uploader.Report)
		if err != nil {
			return err
		}
		run.editPod = func(pod map[string]any) (map[string]any, error) {
			args := []string{"--" + flagDeferExitCode}
			for _, extension := range report.FileExtensions() {
				args = append(args, "--report", uploader.ReportPath+extension)
			}
			return spec.BuildReportPod(pod, args, []string{"drill", "exit", uploader.ReportPath + ".json"})
		}
	}
	return a.printCronJobManifests(run, s.cronJobOptions, header)
}

// prepareScheduledDrill checks the drill, sets the default name, and returns the first line of the output.
func (a drillCmd) prepareScheduledDrill(run *scheduledCommand, declared session.TopologyFile, name string, o drillOptions,
	s *cronJobOptions,
) (string, error) {
	t := declared.Topology
	loss, err := findDrillTarget(t, name, o.target)
	if err != nil {
		return "", failure.InvalidInput(err)
	}
	if name == restoreDrill {
		s.name, run.publishesNoDNS = cmp.Or(s.name, defaultCronJobName("quorate-restore-drill-"+t.Metadata.Name)), true
		if err := requireRestoreDrillSupport(t, o.restore.Cluster); err != nil {
			return "", err
		}
		if jobfiles.PasswordPattern.MatchString(o.restore.Query) {
			return "", failure.InvalidInput(errors.New("cannot store the query in the Job's ConfigMap, because it contains a password"))
		}
		const header = "Apply these manifests in one cluster only, because a restore drill aborts any other."
		return header, a.prepareScheduledRun(run, declared, *s)
	}
	s.name = cmp.Or(s.name, defaultCronJobName(regions.DrillObjectName(t.Metadata.Name)))
	if err := a.prepareScheduledRun(run, declared, *s); err != nil {
		return "", err
	}
	header := "Apply these manifests in a cluster that is not affected by the loss of " + loss.Title() + "."
	if o.fullRestart {
		header = "Every run of this CronJob takes " + loss.Title() + " down until its replicas have restarted."
	}
	return header, a.checkScheduledDrill(declared, o, *s)
}

// checkScheduledDrill refuses probes with passwords, and programs that exist only on this machine.
func (a drillCmd) checkScheduledDrill(declared session.TopologyFile, o drillOptions, s cronJobOptions) error {
	for _, probe := range o.probes {
		if jobfiles.PasswordPattern.MatchString(probe) || redact.IsCredential(redact.TokenInURL(probe)) {
			return failure.WithHint(failure.InvalidInput(errors.New("cannot store a probe in the Job's ConfigMap, because it contains a "+
				"password or token")), "read it from an environment variable or a file in the Job's image")
		}
		if command, isProgram := strings.CutPrefix(probe, "exec:"); isProgram {
			if err := a.checkProgramInImage("an exec: probe", strings.Fields(command), ".", s); err != nil {
				return err
			}
		} else if address, err := url.Parse(probe); err == nil && address.User != nil {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("cannot store the probe of %s in the Job's ConfigMap, because its URL "+
				"contains credentials", texts.SafeValue(address.Host))), "probe an address that needs no credentials")
		}
	}
	rollout := declared.Topology.Spec.Rollout
	if rollout.MaxBackupAge() > 0 || o.fullRestart && !o.skipBackupCheck {
		return a.checkProgramInImage("rollout.backupCommand", rollout.BackupCommand, filepath.Dir(declared.File), s)
	}
	return nil
}
