package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/internal/lists"
)

type dnsStubOptions struct {
	flavour     string
	clusters    []string
	forwardTo   []string // DNS servers of the zone
	chain       bool
	addresses   []string // CLUSTER=IP[:PORT] of each cluster's DNS
	corefile    string   // a file to edit instead of the live ConfigMap
	values      string   // a file with the configuration values of the EKS add-on
	configMap   string
	apply       bool
	remove      bool
	check       bool
	force       bool
	autoApprove bool
}

type dnsStubCmd struct{ *app }

func dnsStubCommand(a *app) *cobra.Command {
	c := dnsStubCmd{a}
	var o dnsStubOptions
	cmd := &cobra.Command{
		Use:   "stub",
		Short: "Configure cluster DNS to resolve the replicas' names",
		Long: "Show, write, check or remove the stub domain entry that lets pods in each cluster resolve the deployment's DNS " +
			"names.\n\nThe entry forwards queries for the deployment's zone to the in-cluster DNS server (dnsServers), to " +
			"spec.dns.authorities, or to --to. With --chain, no DNS server is needed: each cluster's CoreDNS resolves the local " +
			"replicas, and forwards queries for other clusters to the addresses in --dns-address.\n\n" +
			"Depending on the cluster, the entry is a marked block in the CoreDNS Corefile, a key in the AKS coredns-custom ConfigMap, " +
			"part of the Corefile in the EKS add-on configuration values, or a kube-dns stubDomains item. The rest of the configuration " +
			"is preserved byte for byte. For OpenShift, Cloud DNS and EKS Auto Mode, the entry is printed for you to apply.\n\n" +
			"Nothing is written without --apply. If an entry would shadow existing DNS names, would create a forwarding loop, or was " +
			"modified outside quorate, --apply writes nothing and exits with code 12. Add-on upgrades can remove the entry; --check " +
			"exits with code 1 unless it is correct in every cluster. If a cluster is unreachable, the other clusters are still " +
			"processed and the exit code is 17.",
		Example: "  quorate dns stub\n  quorate dns stub --apply\n  quorate dns stub --check\n\n" +
			"  # Forward between the clusters' CoreDNS servers, without a DNS server\n" +
			"  quorate dns stub --chain \\\n    --dns-address use1=10.1.0.53 --dns-address euw1=10.2.0.53\n\n" +
			"  # Add the entry to a local Corefile\n  quorate dns stub --cluster use1 --corefile Corefile > Corefile.new",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.configureStubDomain(cmd.Context(), o) },
	}
	flags := cmd.Flags()
	flags.StringVar(&o.flavour, "flavour", "", "type of cluster DNS: "+clusterDNSFlavourNames()+" (default: detected from the ConfigMaps)")
	flags.StringSliceVar(&o.clusters, "cluster", nil, "only process this `cluster` (repeatable; default: all)")
	flags.StringSliceVar(&o.forwardTo, "to", nil, "`IP[:PORT]` of a DNS server to forward the zone's queries to (repeatable)")
	flags.BoolVar(&o.chain, "chain", false, "forward queries for each cluster's replicas directly to that cluster's CoreDNS, without a "+
		"separate DNS server")
	flags.StringArrayVar(&o.addresses, "dns-address", nil, "with --chain: address at which other clusters reach a cluster's DNS, as "+
		"`CLUSTER=IP[:PORT]` (one per cluster)")
	flags.StringVar(&o.corefile, "corefile", "", "add the stub domain entry to this Corefile or ConfigMap manifest `file` and print the "+
		"result; no cluster is contacted")
	flags.StringVar(&o.values, "values", "", "add the stub domain entry to this `file` of EKS add-on configuration values and print the "+
		"result; no cluster is contacted")
	flags.StringVar(&o.configMap, "config-map", "", "`name` of the DNS ConfigMap in kube-system or in the --corefile manifest (default: "+
		"coredns or kube-dns)")
	flags.BoolVar(&o.apply, "apply", false, "write the changes after approval")
	flags.BoolVar(&o.remove, "remove", false, "remove the stub domain entry instead of adding it")
	flags.BoolVar(&o.check, "check", false, "exit with code 1 if the stub domain entry is missing or incorrect in any cluster")
	flags.BoolVar(&o.force, "force", false, "overwrite manual changes to the stub domain entry, and write the entry even if it hides "+
		"existing DNS names in the zone")
	flags.BoolVar(&o.autoApprove, "auto-approve", false, "with --apply: skip the approval prompt")
	addDryRunFlag(cmd, a)
	cmd.MarkFlagsMutuallyExclusive("check", "apply")
	cmd.MarkFlagsMutuallyExclusive("check", "remove")
	cmd.MarkFlagsMutuallyExclusive("to", "chain")
	return cmd
}

func clusterDNSFlavourNames() string {
	names := lists.Map(stub.Flavours(), func(f stub.Flavour) string { return string(f) })
	return strings.Join(names, ", ")
}

// validate rejects conflicting flags.
func (o dnsStubOptions) validate(inTerminal bool) error {
	offline := o.corefile != "" || o.values != ""
	flavour := stub.Flavour(cmp.Or(o.flavour, string(stub.Corefile)))
	if o.values != "" {
		flavour = stub.Flavour(cmp.Or(o.flavour, string(stub.EKS)))
	}
	for _, rule := range []struct {
		violated      bool
		message, hint string
	}{
		{
			!slices.Contains(stub.Flavours(), flavour), fmt.Sprintf("unknown --flavour %q", o.flavour),
			"specify one of: " + clusterDNSFlavourNames(),
		},
		{len(o.addresses) > 0 && !o.chain, "--dns-address has no effect without --chain", "add --chain or remove --dns-address"},
		{o.autoApprove && !o.apply, "--auto-approve has no effect without --apply", "add --apply or remove --auto-approve"},
		{
			offline && (o.apply || o.check), "--corefile and --values work offline and cannot be combined with --apply or --check",
			"remove --apply and --check",
		},
		{o.values != "" && flavour != stub.EKS, "--values applies only to the EKS add-on", "remove --flavour"},
		{
			offline && o.values == "" && flavour != stub.Corefile, "--corefile cannot be used with this --flavour, because that type of " +
				"cluster DNS is not configured through a plain Corefile", "remove --flavour. For the EKS add-on, pass --values together " +
				"with --corefile",
		},
		{
			o.apply && !o.autoApprove && !inTerminal, "dns stub requires approval, but standard input is not a terminal",
			"review the output of `quorate dns stub`, then re-run the command with --auto-approve",
		},
	} {
		if rule.violated {
			return failure.WithHint(failure.InvalidInput(errors.New(rule.message)), rule.hint)
		}
	}
	return nil
}

func (a dnsStubCmd) configureStubDomain(ctx context.Context, o dnsStubOptions) error {
	if err := o.validate(a.inTerminal || a.dryRun); err != nil {
		return err
	}
	o.apply = o.apply && !a.dryRun
	if o.corefile != "" || o.values != "" {
		return a.printEditedFile(ctx, o)
	}
	edits, err := a.planStubEdits(ctx, o)
	if err != nil {
		return err
	}
	if err := edits.printEdits(a.app, o); err != nil {
		return err
	}
	switch {
	case o.check:
		return errors.Join(edits.unreachableError(), edits.incorrectEntriesError())
	case !o.apply:
		edits.printNextStep(a.app, o)
		return errors.Join(edits.refusedEditsError(), edits.unreachableError())
	}
	return a.applyStubEdits(ctx, edits, o)
}

// applyStubEdits writes the edits to all clusters, or to none if any edit is refused.
func (a dnsStubCmd) applyStubEdits(ctx context.Context, edits stubEdits, o dnsStubOptions) error {
	if err := edits.cannotApplyError(); err != nil {
		return err
	}
	if edits.overallVerdict() == stub.VerdictUpToDate {
		fmt.Fprintln(a.err, "the cluster DNS configuration is up to date; nothing to write")
		return edits.unreachableError()
	}
	if !o.autoApprove {
		fmt.Fprintln(a.err)
		if err := a.confirmYes(ctx, "Update the cluster DNS configuration? Only 'yes' is accepted: "); err != nil {
			return err
		}
	}
	var problems error
	for _, p := range edits.parts {
		if !p.HasChanges() {
			continue
		}
		if err := p.Write(ctx); err != nil {
			problems = errors.Join(problems, fmt.Errorf("%w (re-run the command to see the current configuration)", err))
			continue
		}
		view.WriteWrappedLines(a.err, a.stderrStyle(), describeWrittenEdit(p))
	}
	return errors.Join(problems, edits.unreachableError())
}
