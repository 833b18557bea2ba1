package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions/discover"
	"quorate.dev/quorate/regions/load"
)

type initOptions struct {
	discover.Choices
	contexts []string
	replicas []string // N or CONTEXT=N
	example  bool     // Profile comes from --example
	output   string   // the file to write; - for standard output
	// registrySet is true if --registry was passed, even with an empty value.
	registrySet bool
	profileSet  bool // by --profile or --example
	perCluster  initClusterFlags
}

type initCmd struct{ *app }

func initCommand(a *app) *cobra.Command {
	c := initCmd{a}
	var f initOptions
	var example string
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Generate a topology file from the clusters in your kubeconfig",
		Long: "Generate a topology file from the clusters in your kubeconfig.\n\n" +
			"init reads each cluster's platform, region, availability zones, nodes and StorageClasses, and writes a topology " +
			"file with a comment explaining each choice. Unreachable clusters and duplicate contexts are commented out, with the " +
			"reason. init changes nothing in the clusters and never overwrites a file.\n\n" +
			"With --registry, the topology runs a DNS server and the eviction webhook in every cluster. init then also detects each " +
			"cluster's pod address ranges, picks a free IP address for the DNS server, and lists the two images to push to your " +
			"registry.\n\n" +
			"In a terminal, init prompts for the profile, name, DNS zone, image and registry. Otherwise, pass them as flags. For values " +
			"that a cluster does not show, init lists the flags to add.\n\n" +
			"With --example, init needs no kubeconfig and never prompts. It writes a topology for three " +
			"placeholder clusters (use1, usw1 and euw1), which `quorate rehearse` can simulate. Other flags replace the example's " +
			"values. For profile generic, it also writes placeholder manifests, unless the --base directory has files. A profile " +
			"directory needs your own manifests in --base, and the name of their StatefulSet in --name.",
		Example: "  quorate init\n\n  # Try quorate without a cluster\n  quorate init --name bank --example postgres\n" +
			"  quorate rehearse\n\n" +
			"  # Run without prompts, with a DNS server in each cluster\n" +
			"  quorate init --name bank --profile postgres --dns-zone bank.db.internal \\\n" +
			"    --image IMAGE:TAG --registry registry.example.com/team\n\n" +
			"  # Run two replicas in each cluster, but one in prod-eu\n" +
			"  quorate init --name bank --profile etcd --replicas 2 --replicas prod-eu=1\n\n" +
			"  # Describe a cluster that has no nodes yet\n" +
			"  quorate init --zones prod-eu=eu-west-1a,eu-west-1b \\\n    --pod-cidr prod-eu=10.3.0.0/16\n\n" +
			"  # Use two contexts, and print the topology to standard output\n" +
			"  quorate init --context prod-us --context prod-eu --output-file -",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f.registrySet = cmd.Flags().Changed("registry")
			if f.example = cmd.Flags().Changed("example"); f.example {
				f.Profile = example
			}
			f.profileSet = f.example || cmd.Flags().Changed("profile")
			if err := f.parseReplicaCounts(); err != nil {
				return failure.InvalidInput(err)
			}
			return c.generateTopology(cmd.Context(), f)
		},
	}
	flags := cmd.Flags()
	flags.StringArrayVar(&f.contexts, "context", nil, "kubeconfig `context` to include (repeatable; default: all)")
	flags.StringVar(&f.Profile, "profile", "", "database `profile`: "+strings.Join(profiles.Names(), ", ")+
		", or a directory relative to the topology file. Required without a terminal")
	flags.StringVar(&example, "example", "", "write an example for this `profile` without reading any cluster (same values as --profile)")
	flags.StringVar(&f.Name, "name", "", "`name` of the deployment")
	flags.StringVar(&f.Namespace, "namespace", "", "`namespace` in each cluster (default: the deployment name)")
	flags.StringVar(&f.Zone, "dns-zone", "", "DNS `zone` for the replicas' names")
	flags.StringArrayVar(&f.DNSServers, "dns-authority", nil, "`host:port` of an existing authoritative DNS server for the zone "+
		"(repeatable)")
	flags.StringVar(&f.Registry, "registry", "", "run a DNS server and the eviction webhook in every cluster, with images that you "+
		"push to this `registry`, such as registry.example.com/team")
	flags.StringVar(&f.Image, "image", "", "database container `image`, with a tag or digest")
	flags.StringVar(&f.Issuer, "issuer", "", "`name` of the cert-manager issuer to use in every cluster (default: quorate issues the "+
		"certificates)")
	flags.StringVar(&f.IssuerKind, "issuer-kind", "", "`kind` of --issuer, and required with it: Issuer (recommended) or ClusterIssuer, "+
		"which admits anyone who can request a certificate from it")
	flags.StringVar(&f.Base, "base", "./base", "kustomize `directory` with your own manifests, for a profile that has none")
	flags.StringArrayVar(&f.replicas, "replicas", nil, "`number` of replicas in each cluster, or CONTEXT=N for one cluster (repeatable; "+
		"default: 3 in each cluster, unless the profile recommends a total that fits the regions)")
	flags.StringVar(&f.Size, "storage", "100Gi", "`size` of each replica's PVC")
	flags.StringVar(&f.Class, "storage-class", "", "StorageClass `name` (default: one that exists in every cluster)")
	flags.StringToStringVar(&f.Regions, "region", nil, "region of a cluster whose nodes have no region label, as `CONTEXT=REGION` "+
		"(repeatable)")
	flags.StringArrayVar(&f.perCluster.zones, "zones", nil, "availability zones of a cluster, as `CONTEXT=ZONE,ZONE` (repeatable; "+
		"default: those of its nodes)")
	flags.StringArrayVar(&f.perCluster.podCIDRs, "pod-cidr", nil, "pod address range of a cluster, as `CONTEXT=CIDR` (repeatable; "+
		"default: detected)")
	flags.StringArrayVar(&f.perCluster.apiServers, "api-server", nil, "address at which pods in other clusters reach an API server, as "+
		"`CONTEXT=URL` (repeatable; default: the kubeconfig's, unless it is loopback)")
	flags.StringVar(&f.LeaderRegion, "leader-region", "", "`name` of the region for the leader, which is updated last (default: the "+
		"largest region)")
	flags.StringVar(&f.output, "output-file", "", "`file` to write, or - for standard output (default: the value of -f)")
	for _, name := range []string{"profile", "context", "region", "zones", "pod-cidr", "api-server"} {
		cmd.MarkFlagsMutuallyExclusive("example", name)
	}
	for _, name := range []string{"profile", "example"} { // registration fails only for an unknown flag
		_ = cmd.RegisterFlagCompletionFunc(name, cobra.FixedCompletions(profiles.Names(), cobra.ShellCompDirectiveDefault))
	}
	return cmd
}

// parseReplicaCounts parses --replicas. The validation of the topology checks the range of each count.
func (f *initOptions) parseReplicaCounts() error {
	f.Replicas, f.PreferProfileReplicas, f.ContextReplicas = 3, true, map[string]int{}
	for _, value := range f.replicas {
		at := strings.LastIndex(value, "=") // the name of a context can contain any character
		n, err := strconv.ParseInt(value[at+1:], 0, 32)
		switch {
		case err != nil:
			return fmt.Errorf("--replicas %q: expected a number, or CONTEXT=N. For different counts, repeat the flag, as in "+
				"--replicas 2 --replicas euw1=1", value)
		case at < 0:
			f.Replicas, f.PreferProfileReplicas = int(n), false
		default:
			f.ContextReplicas[value[:at]] = int(n)
		}
	}
	return nil
}

// checkReplicaContexts rejects a count for a context that init does not use, because a typo would silently change the layout.
func (f initOptions) checkReplicaContexts(contexts []string) error {
	for _, name := range slices.Sorted(maps.Keys(f.ContextReplicas)) {
		if !slices.Contains(contexts, name) {
			return failure.InvalidInput(fmt.Errorf("--replicas: unknown context %q (%s). Pass the flag once for each context", name,
				texts.SafeLine(texts.SuggestName(name, contexts))))
		}
	}
	return nil
}

func (a initCmd) generateTopology(ctx context.Context, f initOptions) error {
	if f.output == "" {
		f.output = a.settings.GetString("file")
	}
	if _, err := os.Lstat(f.output); err == nil && f.output != "-" {
		return fileExistsError(f.output)
	}
	if f.output == "-" && a.wantsJSON() {
		return failure.InvalidInput(errors.New("\"--output-file -\" and \"--output json\" both write to standard output. Pass a file " +
			"name to " +
			"--output-file"))
	}
	f.OpenProfile = session.ProfileOpener(f.output, a.session.AlsoRead)
	if err := f.checkIssuerKind(); err != nil {
		return failure.InvalidInput(err)
	}
	if !f.profileSet {
		if err := a.promptForProfile(ctx, &f); err != nil {
			return err
		}
	}
	profile, err := f.readProfile()
	if err != nil {
		return err
	}
	if f.example {
		return a.generateExample(ctx, f, profile)
	}
	return a.generateFromClusters(ctx, f, profile)
}

func (f initOptions) checkIssuerKind() error {
	switch {
	case f.Issuer == "" && f.IssuerKind != "":
		return errors.New("--issuer-kind requires --issuer")
	case f.Issuer != "" && f.IssuerKind != "Issuer" && f.IssuerKind != "ClusterIssuer":
		return fmt.Errorf("--issuer requires --issuer-kind Issuer or --issuer-kind ClusterIssuer. %s", discover.IssuerAdvice)
	}
	return nil
}

// completeChoices checks the flags, and prompts for the values that they do not set.
func (a initCmd) completeChoices(ctx context.Context, f *initOptions, profile profiles.Profile, contexts []string) error {
	if err := f.checkReplicaContexts(contexts); err != nil {
		return err
	}
	if err := f.parseClusterFlags(contexts); err != nil {
		return err
	}
	if err := a.promptForMissingValues(ctx, &f.Choices, profile); err != nil {
		return err
	}
	return a.resolveRegistry(ctx, f)
}

func (a initCmd) generateFromClusters(ctx context.Context, f initOptions, profile profiles.Profile) error {
	contexts, err := a.session.ResolveContexts(f.contexts)
	if err != nil {
		return err
	}
	if err := a.completeChoices(ctx, &f, profile, contexts); err != nil {
		return err
	}
	facts, unreachable, err := a.session.DiscoverClusters(ctx, contexts, f.Registry != "")
	if err != nil {
		return err
	}
	a.noteMissingPermissions(facts)
	proposal := discover.Propose(f.Choices, facts, unreachable)
	if len(facts) == 0 {
		return failure.UnreachableClusters(fmt.Errorf("cannot read any cluster in the kubeconfig (contexts: %s); no file was written",
			strings.Join(contexts, ", ")))
	}
	if len(proposal.Clusters) == 0 {
		err := failure.InvalidInput(fmt.Errorf("none of the clusters can be used in a topology; no file was written:\n"+
			"%s", view.FormatSkippedContexts(proposal.LeftOut)))
		return failure.WithHint(err, "re-run the command with "+view.FormatMissingFlags(proposal))
	}
	return a.writeTopology(f, proposal)
}

func (a initCmd) noteMissingPermissions(facts []discover.Facts) {
	for _, f := range facts {
		if len(f.Forbidden) > 0 || f.Services != nil && f.Services.NotListed {
			fmt.Fprintf(a.err, "note: context %s lacks permissions, so the topology may be incomplete. To print the permissions that "+
				"init needs, run `quorate rbac --mode init --user NAME`\n", f.Context)
		}
	}
}

// readProfile checks --profile or --example, and the flags that depend on it.
func (f initOptions) readProfile() (profiles.Profile, error) {
	facts, problems := load.ReadProfileFacts(f.Profile, f.OpenProfile)
	flag := "--profile"
	if f.example {
		flag = "--example"
	}
	switch {
	case len(problems) > 0:
		return facts, failure.InvalidInput(fmt.Errorf("%s: %w", flag, problems))
	case facts.Name == "":
		return facts, failure.InvalidInput(fmt.Errorf("%s: unknown built-in profile %q (%s)", flag, f.Profile,
			texts.SuggestName(f.Profile, profiles.Names())))
	case f.Issuer != "" && len(facts.Certificates.Issued) == 0:
		return facts, failure.InvalidInput(fmt.Errorf("--issuer is not supported with %s %s, because that profile does not "+
			"configure TLS certificates for the replicas", flag, f.Profile))
	}
	return facts, nil
}

// writeTopology writes the generated topology and prints a summary. An invalid topology is also written, so that the user can complete
// it; the command then exits with code 10.
func (a initCmd) writeTopology(f initOptions, p discover.Proposal) error {
	path, writeSummary := f.output, view.WriteTopologyProposal
	if f.example {
		writeSummary = func(w io.Writer, s view.Style, file string, p discover.Proposal) {
			view.WriteExampleTopology(w, s, file, f.Profile, p)
		}
	}
	if path == "-" {
		if _, err := a.dataOut.Write(p.Text); err != nil {
			return err
		}
		writeSummary(a.err, view.Style{}, "", p)
		return incompleteTopologyError("the topology", "FILE", p)
	}
	if err := createFileAtomically(path, p.Text); err != nil {
		return err
	}
	if a.wantsJSON() {
		if err := view.WriteTopologyProposalJSON(a.out, path, p); err != nil {
			return err
		}
		return incompleteTopologyError(path, path, p)
	}
	writeSummary(a.out, a.stdoutStyle(), path, p)
	return incompleteTopologyError(path, path, p)
}

// incompleteTopologyError returns an error if the generated topology is not valid yet. file is the name to use in the suggested command.
func incompleteTopologyError(what, file string, p discover.Proposal) error {
	if n := len(p.Problems.Errors()); n > 0 {
		err := failure.InvalidInput(fmt.Errorf("%s was written, but is not valid yet", what))
		return failure.WithHint(err, fmt.Sprintf("fix the problems listed above, then run `quorate validate -f %s`", file))
	}
	return nil
}
