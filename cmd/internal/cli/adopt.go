package cli

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/kustomize/adopt"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// formerManagers returns the field managers of the tools with which people create objects: server-side and client-side `kubectl
// apply`, `create`, `edit` and the like (kubectl names them kubectl-<command>), and Helm.
func formerManagers() []string {
	return []string{
		"helm", "kubectl", "kubectl-annotate", "kubectl-client-side-apply", "kubectl-create", "kubectl-edit", "kubectl-label",
		"kubectl-patch", "kubectl-replace", "kubectl-rollout", "kubectl-set",
	}
}

// adoption has the flags of `quorate adopt`.
type adoption struct {
	clusters   []string // NAME=CONTEXT@REGION
	namespaces []string // NAMESPACE or CLUSTER=NAMESPACE
	takeFrom   []string
	dir        string
	options    adopt.Options
	spreading
	consent
}

// adoptCmd is one call of `quorate adopt`.
type adoptCmd struct{ *app }

func adoptCommand(a *app) *cobra.Command {
	c := adoptCmd{a}
	var o adoption
	cmd := &cobra.Command{
		Use:   "adopt",
		Short: "Take over a database that is already running, without restarting a replica",
		Long: "adopt reads a database that was installed by other means (kubectl, Helm, scripts) from all its clusters. It writes\n" +
			"a topology and a kustomize base that describe the database as it runs now. Then it shows the plan that takes it\n" +
			"over: which fields quorate will own, what differs and what is recorded. The plan runs once you approve it; no pod\n" +
			"is restarted. Secrets are neither read nor copied, and existing files are never overwritten. After an interruption\n" +
			"run the same command again: it continues where it stopped.\n" +
			"\n" +
			"With --into it also writes spread.yaml and the component spread/, which describe the database in more clusters;\n" +
			"`quorate apply -f spread.yaml` leads there. Before it writes anything it checks that the pods of all these clusters\n" +
			"have different addresses and reach one another, for which a small pod of --probe-image runs in each for a moment.",
		Example: "  quorate adopt --cluster use1=prod-east@us-east1 --cluster usw1=prod-west@us-west1 --namespace bank --zone " +
			"bank.db.example.com -o bank\n" +
			"  quorate adopt --cluster use1=prod-east@us-east1 --zone bank.db.example.com --auto-approve  # in a script: without a " +
			"question\n" +
			"  quorate adopt --cluster usw1=usw1@us-west1 --into use1=use1@us-east1 --into euw1=euw1@europe-west1 --zone " +
			"bank.db.example.com --probe-image registry.example.com/quorate:v1.0.0\n" +
			"  quorate plan -f bank/topology.yaml  # afterwards: nothing to do",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.adopt(cmd.Context(), o) },
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&o.clusters, "cluster", nil, "a cluster, as `NAME=CONTEXT@REGION`; repeat it for each cluster")
	flags.StringArrayVar(&o.namespaces, "namespace", nil, "the database's `namespace`, or CLUSTER=NAMESPACE if the clusters differ "+
		"(default: default)")
	flags.StringArrayVar(&o.options.Sets, "statefulset", nil, "the `name` of the database's StatefulSet; needed if the namespace has "+
		"several")
	flags.StringVar(&o.options.Name, "name", "", "the deployment's `name` (default: the StatefulSet's)")
	flags.StringVar(&o.options.Zone, "zone", "", "the DNS `zone` in which the replicas get additional names")
	flags.StringArrayVar(&o.options.Authorities, "authority", nil, "a name server of the zone, `host:port`; outside of a sandbox it is "+
		"needed before anything can run")
	flags.StringVar(&o.options.Model, "model", "", "how a database that quorate does not know survives failures: none, or `quorum-group` "+
		"if all replicas vote in one group")
	flags.StringArrayVar(&o.takeFrom, "adopt-manager", nil, "take over the fields of this field `manager` too, in addition to those of "+
		"kubectl and Helm")
	flags.StringVarP(&o.dir, "output-dir", "o", "adopted", "the `directory` for topology.yaml and base")
	o.addFlags(cmd)
	flags.BoolVar(&o.options.SkipDataVolumeChecks, "skip-data-volume-checks", false, "with --into: allow a data directory that is not "+
		"on a PVC")
	changeFlags(cmd, &o.consent)
	dryRunShows(cmd, "write the files and show the plan, without asking")
	return cmd
}

func (a adoptCmd) adopt(ctx context.Context, o adoption) error {
	result, err := a.describe(ctx, o)
	if err != nil {
		return err
	}
	a.keepEarlierFiles(o.dir, result.Files)
	if err := writeNew(o.dir, result.Files); err != nil {
		return failure.Invalid(err)
	}
	file := filepath.Join(o.dir, "topology.yaml")
	a.session.File = file
	fmt.Fprintf(a.err, "%s and %s describe the database as it runs now\n", file, filepath.Join(o.dir, "base"))
	for _, note := range result.Notes {
		fmt.Fprintln(a.err, "note: "+regions.OneLine(note))
	}
	if len(o.into) > 0 && len(o.options.Authorities) > 0 {
		fmt.Fprintf(a.err, "the name server has to run before the database is taken over: quorate dns serve -f %s\n",
			filepath.Join(o.dir, adopt.SpreadFile))
	}
	if err := a.takeOver(ctx, o, file); err != nil || len(o.into) == 0 {
		return err
	}
	a.sayTheWay(o, result.ScaledDown)
	return nil
}

// keepEarlierFiles accepts the files that an earlier version wrote, so that re-running adopt in their directory still works.
func (a adoptCmd) keepEarlierFiles(dir string, files map[string][]byte) {
	for _, name := range slices.Sorted(maps.Keys(files)) {
		path := filepath.Join(dir, name)
		existing, err := os.ReadFile(path)
		switch earlier := adopt.WithoutNameTests(files[name]); {
		case err != nil:
		case bytes.Equal(existing, earlier):
			files[name] = existing
		case adopt.LacksOnlyScaleInProtection(existing, earlier):
			files[name] = existing
			fmt.Fprintf(a.err, "note: %s is kept as it is; consider adding `scaleInProtection: enabled` to its spec\n", path)
		}
	}
}

// describe looks at the clusters, and returns the files to write.
func (a adoptCmd) describe(ctx context.Context, o adoption) (adopt.Result, error) {
	all, err := o.places()
	sizes, wrong := o.sizes(all)
	if err = multierror.Append(err, wrong...).ErrorOrNil(); err != nil {
		return adopt.Result{}, failure.Invalid(err)
	}
	if err := a.session.FindExisting(ctx, all); err != nil {
		return adopt.Result{}, err // from all clusters: those that did not answer
	}
	clusters := all[:len(o.clusters)]
	result, err := adopt.Files(clusters, o.options)
	if err != nil {
		return result, unadoptable(err)
	}
	o.options.Unasked = a.session.Unasked(ctx, clusters, result.Files["topology.yaml"])
	if len(o.into) > 0 {
		if err := session.FindRoom(ctx, a.session, all); err != nil {
			return result, err
		}
		o.options.Into, o.options.Replicas = all[len(clusters):], sizes
	}
	if result, err = adopt.Files(clusters, o.options); err != nil {
		return result, unadoptable(err)
	}
	if len(o.into) > 0 {
		err = a.probe(ctx, o, all, result)
	}
	return result, err
}

// takeOver shows the plan that takes the database over, and runs it once it is approved.
func (a adoptCmd) takeOver(ctx context.Context, o adoption, file string) error {
	o.dryRun = o.dryRun || !o.approved && !a.inTerminal
	var plan *planner.Plan
	err := a.change(ctx, change{
		consent: o.consent, question: "Take the database over? Only 'yes' does: ", files: file + " is written already",
		plan: func(ctx context.Context) (planned, error) {
			w, observed, err := a.session.LookTakingOver(ctx, slices.Concat(formerManagers(), o.takeFrom))
			if err != nil {
				return planned{}, err
			}
			plan = planner.Build(w.Input(observed))
			return planned{w, observed, plan}, nil
		},
		check: func(context.Context, planned) error {
			n := plan.Summary.Disruptive
			if n == 0 {
				return nil
			}
			return failure.Unsafe(fmt.Errorf("taking over the database would restart %d replicas, and adopt never restarts any (nothing "+
				"was changed): compare the differences above, correct the files in %s until they match what runs; or, if you want these "+
				"changes, run `quorate apply -f %s`", n, o.dir, file))
		},
	})
	switch {
	case err != nil || plan.Empty():
	case o.dryRun:
		fmt.Fprintln(a.err, "nothing was changed; to take over the database, run the same command with --auto-approve")
	default:
		fmt.Fprintf(a.err, "the database is taken over; to manage it from now on: quorate plan -f %s\n", file)
	}
	return err
}

// unadoptable gives an error its exit code: if something in the database has to be fixed first, that is unsafe and not invalid input.
func unadoptable(err error) error {
	var unfit *adopt.Unfit
	if !errors.As(err, &unfit) {
		return failure.Invalid(err)
	}
	var text strings.Builder
	text.WriteString("the database cannot be adopted as it is (nothing was written or changed):")
	for _, problem := range unfit.Problems.Errors {
		text.WriteString("\n  " + problem.Error())
	}
	return failure.Advise(failure.Unsafe(errors.New(text.String())), "fix these problems in the clusters, then run the same command again")
}

// places reads the clusters, those of --into last, and their namespaces, and reports all problems together.
func (o adoption) places() ([]adopt.Cluster, error) {
	var out []adopt.Cluster
	var problems *multierror.Error
	for n, text := range slices.Concat(o.clusters, o.into) {
		flag := "--cluster"
		if n >= len(o.clusters) {
			flag = "--into"
		}
		c, err := clusterOf(text, out)
		if same := func(other adopt.Cluster) bool { return other.Context == c.Context }; err == nil && n >= len(o.clusters) &&
			slices.ContainsFunc(out, same) {
			err = errors.New("has the context of another cluster")
		}
		if err != nil {
			problems = multierror.Append(problems, fmt.Errorf("%s %q %w", flag, text, err))
			continue
		}
		out = append(out, c)
	}
	if len(o.clusters) == 0 {
		problems = multierror.Append(problems, errors.New("--cluster is missing: name every cluster in which the database runs, as "+
			"NAME=CONTEXT@REGION"))
	}
	if o.options.Zone == "" {
		problems = multierror.Append(problems, errors.New("--zone is missing: name a DNS zone of your own, such as bank.db.example.com; "+
			"the replicas get additional names in it"))
	}
	problems = multierror.Append(problems, o.place(out)...)
	return out, problems.ErrorOrNil()
}

// clusterOf reads one cluster, which must not be among the others.
func clusterOf(text string, others []adopt.Cluster) (adopt.Cluster, error) {
	name, rest, named := strings.Cut(text, "=")
	i := strings.LastIndex(rest, "@") // a context may contain an @ too
	switch {
	case !named || name == "" || i < 1 || i == len(rest)-1:
		return adopt.Cluster{}, errors.New("is not of the form NAME=CONTEXT@REGION, such as use1=prod-east@us-east1")
	case slices.ContainsFunc(others, func(c adopt.Cluster) bool { return c.Name == name }):
		return adopt.Cluster{}, errors.New("has the name of another cluster")
	}
	return adopt.Cluster{Name: name, Context: rest[:i], Region: rest[i+1:]}, nil
}

// place sets the namespaces; those for a single cluster take precedence. A new cluster without any gets that of the first one.
func (o adoption) place(clusters []adopt.Cluster) []error {
	var errs []error
	own := map[string]string{}
	for _, text := range o.namespaces {
		cluster, namespace, one := strings.Cut(text, "=")
		known := slices.ContainsFunc(clusters, func(c adopt.Cluster) bool { return c.Name == cluster })
		switch {
		case !one:
			for i := range clusters {
				clusters[i].Namespace = text
			}
		case !known:
			errs = append(errs, fmt.Errorf("--namespace %q: no --cluster is named %s", text, cluster))
		default:
			own[cluster] = namespace
		}
	}
	for i, c := range clusters {
		usual := "default"
		if i >= len(o.clusters) {
			usual = cmp.Or(clusters[0].Namespace, usual)
		}
		clusters[i].Namespace = cmp.Or(own[c.Name], c.Namespace, usual)
	}
	return errs
}
