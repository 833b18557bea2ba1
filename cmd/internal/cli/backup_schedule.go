package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/jobfiles"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/uploader"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/internal/yamlnode"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// backupClusterLabel selects one cluster's objects in the output of `quorate backup schedule`.
const backupClusterLabel = "quorate.dev/backup-cluster"

type backupScheduleCmd struct {
	*app
	cronJobOptions
	uploaderFile string
	deadline     time.Duration
}

func backupScheduleCommand(a *app) *cobra.Command {
	c := &backupScheduleCmd{app: a}
	cmd := &cobra.Command{
		Use:   "schedule",
		Short: "Print CronJobs that create and upload backups in two regions",
		Long: "Print a CronJob for each of two regions, so that backups continue if one region is lost. No cluster is contacted. The " +
			"output starts with the commands that apply it.\n\n" +
			"Each Job saves a snapshot, runs your uploader container, and records the backup only if that container exits with code 0. " +
			"The uploader gets the snapshot's path in QUORATE_BACKUP_FILE and a unique object name in QUORATE_BACKUP_NAME, but no " +
			"cluster credentials. docs/guides/backups.md has an example for rclone.\n\n" +
			"With spec.archive, there is no uploader: each Job runs `quorate backup create`, and concurrent Jobs share one backup.\n\n" +
			"quorate's containers use a kubeconfig from a Secret. Its users need the permissions printed by `quorate rbac --mode backup`." +
			cronJobPlacementHelp,
		Example: "  quorate backup schedule --cron @hourly --uploader rclone.yaml > backup.yaml",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.printSchedule(cmd.Context()) },
	}
	c.addFlags(cmd, "quorate-backup-DEPLOYMENT", "quorate-backup")
	flags := cmd.Flags()
	flags.Lookup("image").Usage = "`image` of this quorate version (default: the topology's helper image)"
	flags.StringVar(&c.uploaderFile, "uploader", "", "YAML `file` with a pod spec whose only container stores the snapshot (required "+
		"without spec.archive)")
	flags.StringArrayVar(&c.clusters, "cluster", nil, "print a CronJob for this `cluster` (repeatable; default: one in each of the "+
		"first two regions)")
	flags.DurationVar(&c.deadline, "deadline", time.Hour, "`duration` after which an unfinished Job fails")
	return cmd
}

func (c *backupScheduleCmd) printSchedule(ctx context.Context) error {
	declared, err := c.session.ReadTopology(ctx)
	if err != nil {
		return err
	}
	d, err := c.session.BuildDeployment(declared)
	if err != nil {
		return err
	}
	t := d.Topology
	if d.Profile.Archive == nil {
		err = session.RequireSnapshotSupport(t, d.Profile)
	} else {
		err = session.RequireArchive(t)
	}
	if err := cmp.Or(err, c.completeOptions(t)); err != nil {
		return err
	}
	var spec uploader.Spec
	if t.Spec.Archive == nil {
		if spec, err = c.readUploader(ctx, c.uploaderFile, c.name, uploader.Snapshot); err != nil {
			return err
		}
	}
	run := scheduledCommand{name: "topology"}
	needed, built := c.withoutPatches(declared, d)
	if err := cmp.Or(c.checkNameIsFree(d), run.addTopology(needed, built, c.cronJobOptions)); err != nil {
		return err
	}
	var objects []map[string]any
	header := "# Save this output as backup.yaml, and run the commands below. The kubeconfig must reach every cluster.\n" +
		"# Also create any uploader's Secrets in that namespace. Regenerate and re-apply the output when the topology changes.\n"
	for _, cluster := range c.clusters {
		c.placeScheduledPod(&run, d, []string{cluster}, c.anyNode)
		pod, err := c.buildPod(t, spec, run, cluster)
		if err != nil {
			return err
		}
		run.deadline, run.labels = c.deadline, map[string]any{backupClusterLabel: cluster}
		objects = append(objects, cronJobObjects(run, c.cronJobOptions, pod)...)
		header += c.applyCommands(t, cluster) + describePullSecrets(run, c.namespace)
	}
	return c.printManifests(header, objects)
}

// withoutPatches drops the patches and components, which may contain Secrets, unless the topology is invalid without them. A backup
// derives its helper pod from a running replica.
func (c *backupScheduleCmd) withoutPatches(declared session.TopologyFile, d *session.Deployment) (session.TopologyFile,
	*session.Deployment,
) {
	text, err := load.CanonicalYAML(d.Topology.WithCustomizations("", nil))
	if err != nil {
		return declared, d
	}
	plain, err := session.ParseTopology(text, declared.File, c.session.AlsoRead...)
	if err != nil {
		return declared, d
	}
	built, err := c.session.BuildDeployment(plain)
	if err != nil {
		return declared, d
	}
	return plain, built
}

func (c *backupScheduleCmd) buildPod(t *regions.Topology, spec uploader.Spec, run scheduledCommand, cluster string) (
	map[string]any, error,
) {
	if t.Spec.Archive != nil {
		run.args = []any{"backup", "create"}
		return cronJobPod(run, c.cronJobOptions)
	}
	pod, err := cronJobPod(run, c.cronJobOptions)
	if err != nil {
		return nil, err
	}
	const receipt = "/state/receipt.json"
	return spec.BuildPod(pod, cluster,
		[]string{"backup", "create", uploader.SnapshotPath, "--receipt", receipt, "--prefer-cluster", cluster},
		[]string{"backup", "record", receipt})
}

// completeOptions sets the defaults that depend on the topology, and validates the flags.
func (c *backupScheduleCmd) completeOptions(t *regions.Topology) error {
	if t.Spec.Base != "" && c.imageTopology != "" && c.image == "" {
		return failure.WithHint(failure.InvalidInput(errors.New("--topology-in-image requires --image")), jobfiles.HintUseImage)
	}
	c.name, c.image = cmp.Or(c.name, defaultCronJobName("quorate-backup-"+t.Metadata.Name)), cmp.Or(c.image, t.HelperImage())
	problems := multierror.Append(nil, c.validate())
	if t.Spec.Archive != nil && c.uploaderFile != "" {
		problems = multierror.Append(problems, errors.New("--uploader does not apply, because the primary writes to the repository"))
	} else if t.Spec.Archive == nil && c.uploaderFile == "" {
		problems = multierror.Append(problems, errors.New("--uploader is required; docs/guides/backups.md has an example"))
	}
	if c.deadline < time.Minute {
		problems = multierror.Append(problems, errors.New("--deadline must be at least 1m"))
	}
	for _, name := range lists.Difference(c.clusters, regions.ClusterNames(t)) {
		problems = multierror.Append(problems, fmt.Errorf("--cluster %q is not in the topology: %s", name,
			texts.SuggestName(name, regions.ClusterNames(t))))
	}
	if err := problems.ErrorOrNil(); err != nil {
		return failure.InvalidInput(err)
	}
	if c.clusters = lists.SortedUnique(c.clusters); len(c.clusters) == 0 {
		voting := regions.WithoutClusters(t, t.ReadOnlyClusters()).Spec.Regions
		c.clusters = lists.Map(voting[:min(2, len(voting))], func(r regions.Region) string { return r.Clusters[0].Name })
	}
	if covered := lists.SortedUnique(lists.Map(c.clusters, t.RegionOf)); len(covered) == 1 {
		fmt.Fprintf(c.err, "note: backups stop if region %s is lost, unless another region has a schedule too\n", covered[0])
	}
	return nil
}

func (a *app) readUploader(ctx context.Context, file, kubeconfigSecret string, what uploader.Content) (spec uploader.Spec, err error) {
	data, err := session.ReadFile(ctx, file, a.session.AlsoRead...)
	if data = texts.Decode(data); err == nil {
		if spec, err = uploader.Parse(data, kubeconfigSecret, what); err == nil {
			warnInvisibleCharacter(a.err, file, data)
			return spec, nil
		}
		if !hasErrorType[yamlnode.LimitError](err) {
			err = explainYAMLError(err, data)
		}
	}
	return spec, failure.WithHint(failure.InvalidInput(fmt.Errorf("--uploader %s: %w", file, err)),
		"correct the file; see docs/guides/backups.md#schedule-backups")
}

// applyCommands returns the comment lines that install one cluster's schedule.
func (c *backupScheduleCmd) applyCommands(t *regions.Topology, name string) string {
	cluster, _ := t.ClusterByName(name)
	kubectl := "#   kubectl --context " + texts.SafeLine(planner.ShellQuote(cluster.Context))
	return fmt.Sprintf("%s apply -f backup.yaml -l %s=%s\n", kubectl, backupClusterLabel, name) +
		fmt.Sprintf("%s -n %s create secret generic %s --from-file=config=PATH_TO_KUBECONFIG\n", kubectl, c.namespace, c.name)
}
