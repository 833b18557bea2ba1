package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/planner"
)

// defaultAdoptedManagers returns the field managers whose fields adopt always takes over: Helm, server-side `kubectl apply`, and the other
// kubectl commands, which use the name kubectl-<command>.
func defaultAdoptedManagers() []string {
	return []string{
		"helm", "kubectl", "kubectl-annotate", "kubectl-client-side-apply", "kubectl-create", "kubectl-edit", "kubectl-label",
		"kubectl-patch", "kubectl-replace", "kubectl-rollout", "kubectl-set",
	}
}

type adoptOptions struct {
	clusters      []string // NAME=CONTEXT@REGION
	namespaces    []string // NAMESPACE or CLUSTER=NAMESPACE
	extraManagers []string
	dir           string
	options       adopt.Options
	regionExpansionOptions
	approvalOptions
}

type adoptCmd struct{ *app }

func adoptCommand(a *app) *cobra.Command {
	c := adoptCmd{a}
	var o adoptOptions
	cmd := &cobra.Command{
		Use:   "adopt",
		Short: "Manage an already running database, without restarting it",
		Long: "Adopt a running database that was installed by other means (kubectl, Helm, scripts).\n\n" +
			"adopt reads the database from all its clusters, and writes a topology file and a kustomize base that describe it. It then " +
			"shows the adoption plan: which fields quorate will own, what differs, and what will be recorded. The plan runs after you " +
			"approve it, and restarts no pod. Secrets are neither read nor copied, and existing files are never overwritten. If the " +
			"command is interrupted, re-run it to resume.\n\nWith --into, adopt also prepares a multi-region expansion. It writes " +
			"spread.yaml and the kustomize component spread/, which add the new clusters when you run `quorate apply -f spread.yaml`. " +
			"Before writing any file, it checks that the pod addresses of the clusters do not overlap and that pods can connect across " +
			"clusters. This check briefly runs a small --probe-image pod in each cluster.",
		Example: "  # Adopt a database that runs in two clusters, and write the files to bank/\n" +
			"  quorate adopt --namespace bank --dns-zone bank.db.example.com -o bank \\\n" +
			"    --cluster use1=prod-east@us-east1 --cluster usw1=prod-west@us-west1\n\n" +
			"  # Verify the result: the plan should show no changes\n  quorate plan -f bank/topology.yaml\n\n" +
			"  # Adopt without a prompt\n  quorate adopt --cluster use1=prod-east@us-east1 \\\n    --dns-zone bank.db.example.com " +
			"--auto-approve\n\n  # Adopt, and prepare the expansion to two more regions\n" +
			"  quorate adopt --cluster usw1=usw1@us-west1 --dns-zone bank.db.example.com \\\n    --into use1=use1@us-east1 --into " +
			"euw1=euw1@europe-west1 \\\n    --probe-image registry.example.com/quorate:v1.0.0",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.adopt(cmd.Context(), o) },
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&o.clusters, "cluster", nil, "cluster in which the database runs, as `NAME=CONTEXT@REGION` (repeatable)")
	flags.StringArrayVar(&o.namespaces, "namespace", nil, "`namespace` of the database, or CLUSTER=NAMESPACE if it differs between "+
		"clusters (default: default)")
	flags.StringArrayVar(&o.options.StatefulSets, "statefulset", nil,
		"`name` of the database's StatefulSet; required if the namespace has more "+
			"than one")
	flags.StringVar(&o.options.Name, "name", "", "`name` of the deployment (default: the name of the StatefulSet)")
	flags.StringVar(&o.options.Zone, "dns-zone", "", "DNS `zone` for the replicas' cross-cluster DNS names")
	flags.StringArrayVar(&o.options.DNSServers, "dns-authority", nil, "authoritative DNS server for --dns-zone, as `host:port`; "+
		"required to run a plan, except in a sandbox (repeatable)")
	flags.StringVar(&o.options.Model, "model", "", "quorum `model` of a database that has no built-in profile: \"quorum-group\" (all "+
		"replicas vote in one group) or \"none\"")
	flags.StringArrayVar(&o.extraManagers, "adopt-manager", nil, "also take ownership of the fields owned by this field `manager`; "+
		"fields of "+
		"kubectl and Helm are always adopted (repeatable)")
	flags.StringVarP(&o.dir, "output-dir", "o", "adopted", "`directory` in which to write topology.yaml and base/")
	o.addFlags(cmd)
	flags.BoolVar(&o.options.SkipDataVolumeChecks, "skip-data-volume-checks", false, "with --into: allow a data directory that is not "+
		"on a PVC")
	addChangeFlags(cmd, &o.approvalOptions)
	setDryRunUsage(cmd, "write the files and show the plan, without changing the clusters")
	return cmd
}

func (a adoptCmd) adopt(ctx context.Context, o adoptOptions) error {
	result, err := a.generateFiles(ctx, o)
	if err != nil {
		return err
	}
	if err := writeAdoptedFiles(o.dir, result.Files); err != nil {
		return failure.InvalidInput(err)
	}
	file := filepath.Join(o.dir, "topology.yaml")
	a.session.File = file
	fmt.Fprintf(a.err, "generated %s and %s from the running database\n", file, filepath.Join(o.dir, "base"))
	for _, note := range result.Notes {
		fmt.Fprintln(a.err, "note: "+texts.SafeLine(note))
	}
	if len(o.into) > 0 && len(o.options.DNSServers) > 0 {
		fmt.Fprintf(a.err, "start the DNS server before adopting the database: quorate dns serve -f %s --listen %s\n",
			filepath.Join(o.dir, adopt.RegionExpansionFile), o.options.DNSServers[0])
	}
	if err := a.runAdoptionPlan(ctx, o, file); err != nil || len(o.into) == 0 {
		return err
	}
	a.printExpansionCommands(o, result.ScaledDown)
	return nil
}

// generateFiles reads the running database from the clusters and returns the files to write.
func (a adoptCmd) generateFiles(ctx context.Context, o adoptOptions) (adopt.Result, error) {
	all, err := o.parseClusters()
	sizes, flagErrs := o.parseReplicaCounts(all)
	if err = multierror.Append(err, flagErrs...).ErrorOrNil(); err != nil {
		return adopt.Result{}, failure.InvalidInput(err)
	}
	if err := a.session.ReadExistingObjects(ctx, all); err != nil {
		return adopt.Result{}, err // lists every unreachable cluster
	}
	clusters := all[:len(o.clusters)]
	result, err := adopt.GenerateFiles(clusters, o.options)
	if err != nil {
		return result, classifyAdoptError(err)
	}
	o.options.HooksUnusable = a.session.DiagnoseProfileHooks(ctx, clusters, result.Files["topology.yaml"])
	if len(o.into) > 0 {
		if err := a.session.PreflightRegionExpansion(ctx, all); err != nil {
			return result, err
		}
		o.options.Into, o.options.Replicas = all[len(clusters):], sizes
	}
	if result, err = adopt.GenerateFiles(clusters, o.options); err != nil {
		return result, classifyAdoptError(err)
	}
	if len(o.into) > 0 {
		err = a.checkPodConnectivity(ctx, o, all, result)
	}
	return result, err
}

// runAdoptionPlan shows the adoption plan and runs it after approval.
func (a adoptCmd) runAdoptionPlan(ctx context.Context, o adoptOptions, file string) error {
	o.dryRun = o.dryRun || !o.autoApprove && !a.inTerminal
	var plan *planner.Plan
	err := a.planAndRun(ctx, changeRequest{
		approvalOptions: o.approvalOptions, prompt: "Adopt this database? Only 'yes' is accepted: ",
		fileStatus: file + " has already been written",
		buildPlan: func(ctx context.Context) (preparedPlan, error) {
			w, observed, err := a.session.ObserveForAdoption(ctx, slices.Concat(defaultAdoptedManagers(), o.extraManagers))
			if err != nil {
				return preparedPlan{}, err
			}
			plan = w.BuildPlan(ctx, observed, planner.Build)
			return preparedPlan{w, observed, plan}, nil
		},
		extraCheck: func(context.Context, preparedPlan) error {
			n := plan.Summary.Disruptive
			if n == 0 {
				return nil
			}
			return failure.WithHint(failure.UnsafePlan(fmt.Errorf("cannot adopt the database, because the plan would restart %d "+
				"replicas and "+
				"`quorate adopt` "+
				"never restarts pods (nothing was changed)", n)),
				fmt.Sprintf("to avoid the restarts, edit the files in directory %q to remove the differences shown above. If the "+
					"restarts are acceptable, run `quorate apply -f %s` instead", o.dir, file))
		},
	})
	switch {
	case err != nil || plan.Empty():
	case o.dryRun:
		fmt.Fprintln(a.err, "no cluster was changed; to adopt the database, re-run the command with --auto-approve")
	default:
		fmt.Fprintf(a.err, "database adopted; to manage it, start with: quorate plan -f %s\n", file)
	}
	return err
}

// classifyAdoptError selects the exit code: a database that must be fixed before adoption is an unsafe plan, and anything else is invalid
// input.
func classifyAdoptError(err error) error {
	var unfit *adopt.NotAdoptableError
	if !errors.As(err, &unfit) {
		return failure.InvalidInput(err)
	}
	var text strings.Builder
	text.WriteString("cannot adopt the database in its current state (no file or cluster was changed):")
	for _, problem := range unfit.Problems.Errors {
		text.WriteString("\n  " + problem.Error())
	}
	return failure.WithHint(failure.UnsafePlan(errors.New(text.String())), "fix these problems in the clusters, then re-run the command")
}

// parseClusters returns the clusters of --cluster, followed by those of --into, with their namespaces. It reports all problems together.
func (o adoptOptions) parseClusters() ([]adopt.Cluster, error) {
	var out []adopt.Cluster
	var problems *multierror.Error
	for n, text := range slices.Concat(o.clusters, o.into) {
		flag := "--cluster"
		if n >= len(o.clusters) {
			flag = "--into"
		}
		c, err := parseClusterFlag(text, out)
		if same := func(other adopt.Cluster) bool { return other.Context == c.Context }; err == nil && n >= len(o.clusters) &&
			slices.ContainsFunc(out, same) {
			err = errors.New("uses the same kubeconfig context as another cluster")
		}
		if err != nil {
			problems = multierror.Append(problems, fmt.Errorf("%s %q %w", flag, text, err))
			continue
		}
		out = append(out, c)
	}
	if len(o.clusters) == 0 {
		problems = multierror.Append(problems, errors.New("--cluster is required: specify every cluster in which the database runs, as "+
			"NAME=CONTEXT@REGION"))
	}
	if o.options.Zone == "" {
		problems = multierror.Append(problems, errors.New("--dns-zone is required: specify a DNS zone that you control, such as "+
			"bank.db.example.com, for the replicas' cross-cluster DNS names"))
	}
	problems = multierror.Append(problems, o.assignNamespaces(out)...)
	return out, problems.ErrorOrNil()
}

// parseClusterFlag parses NAME=CONTEXT@REGION, and rejects a name that is already in others.
func parseClusterFlag(text string, others []adopt.Cluster) (adopt.Cluster, error) {
	name, rest, named := strings.Cut(text, "=")
	i := strings.LastIndex(rest, "@") // a context name may also contain an @
	switch {
	case !named || name == "" || i < 1 || i == len(rest)-1:
		return adopt.Cluster{}, errors.New("is invalid: expected NAME=CONTEXT@REGION, such as use1=prod-east@us-east1")
	case slices.ContainsFunc(others, func(c adopt.Cluster) bool { return c.Name == name }):
		return adopt.Cluster{}, errors.New("uses the same name as another cluster")
	}
	return adopt.Cluster{Name: name, Context: rest[:i], Region: rest[i+1:]}, nil
}

// assignNamespaces applies --namespace. A per-cluster value takes precedence, and an --into cluster defaults to the namespace of the
// first cluster.
func (o adoptOptions) assignNamespaces(clusters []adopt.Cluster) []error {
	var errs []error
	perCluster := map[string]string{}
	for _, text := range o.namespaces {
		cluster, namespace, hasCluster := strings.Cut(text, "=")
		known := slices.ContainsFunc(clusters, func(c adopt.Cluster) bool { return c.Name == cluster })
		switch {
		case !hasCluster:
			for i := range clusters {
				clusters[i].Namespace = text
			}
		case !known:
			errs = append(errs, fmt.Errorf("--namespace %q: cluster %s is not defined by any --cluster flag", text, cluster))
		default:
			perCluster[cluster] = namespace
		}
	}
	for i, c := range clusters {
		fallback := "default"
		if i >= len(o.clusters) {
			fallback = cmp.Or(clusters[0].Namespace, fallback)
		}
		clusters[i].Namespace = cmp.Or(perCluster[c.Name], c.Namespace, fallback)
	}
	return errs
}
