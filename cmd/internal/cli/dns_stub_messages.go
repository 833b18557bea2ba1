package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/clusterdns"
	"quorate.dev/quorate/cmd/internal/dnsservers"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/planner"
)

// stubEdits holds the planned stub domain edits of the selected clusters, in rollout order.
type stubEdits struct {
	deployment, zone string
	parts            []*clusterdns.ConfigMapEdit
}

// planStubEdits reads the cluster DNS configurations and plans the edits.
func (a dnsStubCmd) planStubEdits(ctx context.Context, o dnsStubOptions) (stubEdits, error) {
	w, observed, err := a.session.LoadAndObserve(ctx, false)
	if err != nil {
		return stubEdits{}, err
	}
	if err := w.VerifyClusterIdentities(observed); err != nil {
		return stubEdits{}, err
	}
	if o.chain && !o.remove {
		if err := dnsservers.CheckSeedsKnown(observed, session.UnreachableError(observed)); err != nil {
			return stubEdits{}, err
		}
	}
	request, err := o.parseStubRequest(w.Deployment)
	if err != nil {
		return stubEdits{}, err
	}
	entries, err := desiredStubEntries(w.Deployment, request, planner.SeedReplicas(w.PlanInput(observed)))
	if err != nil {
		return stubEdits{}, err
	}
	return stubEdits{w.Topology.Metadata.Name, w.Topology.Spec.DNS.Zone, clusterdns.PlanEdits(ctx, w.ByName, request, entries)}, ctx.Err()
}

// clustersMatching returns the clusters that have a matching edit, without duplicates.
func (s stubEdits) clustersMatching(matches func(stub.ClusterEdit) bool) []string {
	var names []string
	for _, p := range s.parts {
		if matches(p.ClusterEdit) && !slices.Contains(names, p.Cluster) {
			names = append(names, p.Cluster)
		}
	}
	return names
}

func (s stubEdits) overallVerdict() stub.Verdict {
	var parts []stub.ClusterEdit
	for _, p := range s.parts {
		parts = append(parts, p.ClusterEdit)
	}
	return stub.CombinedVerdict(parts)
}

func (s stubEdits) printEdits(a *app, o dnsStubOptions) error {
	shown := view.NewStubDomainReport(s.deployment, s.zone)
	for _, p := range s.parts {
		c := view.ClusterStubDomain{
			Cluster: p.Cluster, Flavour: string(p.Flavour), Object: p.Edit.Object, Key: p.Edit.Key, State: string(p.Edit.State),
			Why:     p.Edit.Why,
			Changes: p.Edit.HasChanges() && !o.check, Notes: p.Edit.Notes, ShowFullText: p.Flavour.IsAppliedManually(),
		}
		if c.Changes {
			c.Before, c.After = p.Edit.Before, p.Edit.After
		}
		if p.Unreachable != nil {
			c.State, c.Why = "unreachable", p.Unreachable.Error()
		}
		shown.Clusters = append(shown.Clusters, c)
	}
	if a.wantsJSON() {
		return shown.WriteJSON(a.out)
	}
	shown.WriteText(a.out, a.stdoutStyle())
	return nil
}

// describeWrittenEdit reports a completed write, and when the cluster DNS will load it.
func describeWrittenEdit(p *clusterdns.ConfigMapEdit) string {
	if p.Edit.Restart {
		return fmt.Sprintf("%s: updated %s; restart the CoreDNS pods to load the change (the reload plugin is not enabled)\n",
			p.Cluster, p.Config)
	}
	return fmt.Sprintf("%s: updated %s; the cluster DNS loads the change within about two minutes\n", p.Cluster, p.Config)
}

// unreachableError names the unreachable clusters. The view has already printed the reasons.
func (s stubEdits) unreachableError() error {
	names := s.clustersMatching(func(p stub.ClusterEdit) bool { return p.Unreachable != nil })
	if len(names) == 0 {
		return nil
	}
	return failure.UnreachableClusters(fmt.Errorf("the cluster DNS configuration was not checked in unreachable clusters: %s",
		strings.Join(names,
			", ")))
}

// cannotApplyError returns the error for edits that --apply must not write, including those to provider-managed DNS.
func (s stubEdits) cannotApplyError() error {
	if s.overallVerdict() != stub.VerdictManualChange {
		return s.refusedEditsError()
	}
	first := s.parts[slices.IndexFunc(s.parts, func(p *clusterdns.ConfigMapEdit) bool { return p.NeedsManualChange() })]
	hints := hintsForManagedDNS(first.Flavour)
	err := failure.UnsafePlan(fmt.Errorf("%s: %s (nothing was changed)", first.Cluster, hints.reason))
	return failure.WithHint(err, hints.afterRefusal+s.otherClustersHint())
}

// otherClustersHint returns the commands that write the edits that are not provider-managed, or "" if there are none.
func (s stubEdits) otherClustersHint() string {
	byAddOn := s.clustersMatching(stub.ClusterEdit.NeedsManualChange)
	writable := func(p stub.ClusterEdit) bool { return p.HasChanges() && !p.NeedsManualChange() }
	var out strings.Builder
	if names := s.clustersMatching(func(p stub.ClusterEdit) bool {
		return writable(p) && !slices.Contains(byAddOn,
			p.Cluster)
	}); len(names) > 0 {
		out.WriteString(". To update the other clusters, run `quorate dns stub --apply --cluster " + strings.Join(names,
			" --cluster ") + "`")
	}
	for _, p := range s.parts {
		if writable(p.ClusterEdit) && slices.Contains(byAddOn, p.Cluster) {
			fmt.Fprintf(&out, ". To update the node-local DNS cache, run `quorate dns stub --apply --cluster %s --config-map %s`",
				p.Cluster, p.Config.Name)
		}
	}
	return out.String()
}

// refusedEditsError names the clusters in which the entry cannot be safely written or removed.
func (s stubEdits) refusedEditsError() error {
	names := s.clustersMatching(stub.ClusterEdit.IsRefused)
	if len(names) == 0 {
		return nil
	}
	return failure.WithHint(failure.UnsafePlan(fmt.Errorf("refusing to write the stub domain entry in these clusters: %s. See the reasons "+
		"above (nothing was changed)", strings.Join(names, ", "))), "fix these problems, or select other clusters with --cluster")
}

// incorrectEntriesError names the clusters in which the entry is missing or incorrect.
func (s stubEdits) incorrectEntriesError() error {
	names := s.clustersMatching(stub.ClusterEdit.IsOutOfSync)
	if len(names) == 0 {
		return nil
	}
	return failure.WithHint(fmt.Errorf("the stub domain entry is missing or incorrect in these clusters: %s", strings.Join(names, ", ")),
		"review `quorate dns stub`, then write the entry with `quorate dns stub --apply`")
}

func (s stubEdits) printNextStep(a *app, o dnsStubOptions) {
	verb := "write"
	if o.remove {
		verb = "remove"
	}
	switch s.overallVerdict() {
	case stub.VerdictManualChange:
		var hints []string
		for _, p := range s.parts {
			if hint := hintsForManagedDNS(p.Flavour).afterPreview; p.NeedsManualChange() && !slices.Contains(hints, hint) {
				hints = append(hints, hint)
			}
		}
		fmt.Fprintln(a.err, "nothing was changed. To make the change, "+strings.Join(hints, ". Also ")+s.otherClustersHint())
	case stub.VerdictWritable:
		fmt.Fprintf(a.err, "nothing was changed; re-run with --apply to %s the stub domain entry\n", verb)
	case stub.VerdictRefused, stub.VerdictUpToDate: // the error has the hint, or there is nothing to do
	}
}

// managedDNSHints holds the messages for a provider-managed cluster DNS, where the user must add the entry.
type managedDNSHints struct{ reason, afterRefusal, afterPreview string }

func hintsForManagedDNS(f stub.Flavour) managedDNSHints {
	switch f {
	case stub.DNSOperator:
		const edit = "add the configuration printed by `quorate dns stub` to the DNS operator's resource with `oc edit " +
			"dns.operator/default`"
		return managedDNSHints{"the OpenShift DNS operator manages the Corefile and would revert this change", edit, edit}
	case stub.CloudDNS:
		const run = "run the command printed by `quorate dns stub`, replacing NETWORK with your VPC network"
		return managedDNSHints{"this cluster uses Cloud DNS, which is configured outside the cluster", run, run}
	case stub.Route53:
		const run = "run the `aws route53resolver` commands printed by `quorate dns stub`, filling in your own resource IDs"
		return managedDNSHints{"EKS Auto Mode nodes run their own CoreDNS, which does not read ConfigMap coredns", run, run}
	default:
		return managedDNSHints{
			"the EKS add-on manages the Corefile and would revert this change",
			"add the stub domain entry to the EKS add-on's configuration values. Generate the values with `quorate dns stub --values " +
				"FILE`, then pass them to `aws eks update-addon --configuration-values`. If CoreDNS is not an EKS add-on, run " +
				"`quorate dns stub --flavour corefile` instead",
			"set the EKS add-on's configuration values with `aws eks update-addon --configuration-values`. To merge the stub domain " +
				"entry into existing values, run `quorate dns stub --values CURRENT_VALUES_FILE --corefile CURRENT_COREFILE`",
		}
	}
}
