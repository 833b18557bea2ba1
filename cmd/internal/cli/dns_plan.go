package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	gosync "sync"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/sync"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// dnsPublishCmd implements `quorate dns plan` and `quorate dns apply`.
type dnsPublishCmd struct{ *app }

func dnsPlanCommand(a *app) *cobra.Command {
	c := dnsPublishCmd{a}
	var detailed bool
	var o dns.Options
	cmd := &cobra.Command{
		Use:   "plan",
		Short: "Show pending DNS record changes on your own DNS servers",
		Long: "Show the changes that `quorate dns apply` would make on your own DNS servers.\n\n" +
			"The command reads the clusters and the zones of every rfc2136 publisher in the topology. It lists the records to create, " +
			"update and delete, the DNS names that cannot be published, and the records modified outside quorate. It changes nothing.\n" +
			"\nExit codes match `quorate dns apply`: 1 if a zone cannot be read or a name cannot be published, 12 if too many names " +
			"would be deleted, and 17 if a cluster is unreachable (its records are left unchanged).",
		Example: "  quorate dns plan\n\n  # Exit with code 2 if there are changes\n  quorate dns plan --detailed-exitcode --output json",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.dnsPlan(cmd.Context(), o, detailed) },
	}
	cmd.Flags().BoolVar(&detailed, "detailed-exitcode", false, "exit with code 2 if there are changes, and 0 if there are none")
	addDNSUpdateFlags(cmd, &o)
	return cmd
}

// addDNSUpdateFlags adds the flags shared by dns plan, dns apply and dns sync.
func addDNSUpdateFlags(cmd *cobra.Command, o *dns.Options) {
	cmd.Flags().BoolVar(&o.LiftDeleteCap, "allow-deletes", false, fmt.Sprintf("allow deleting more than %d%% of a cluster's DNS names",
		dns.DeleteCapPercent))
	cmd.Flags().StringArrayVar(&o.TakeOver, "overwrite", nil, "overwrite the DNS records at this `name`, even if quorate does not own "+
		"them (repeatable)")
	cmd.Flags().StringArrayVar(&o.Forget, "prune", nil, "delete the leftover DNS records of the region, cluster, pool or DNS zone with "+
		"this `name`, after its removal from the topology (repeatable)")
}

// dnsUpdatePlan holds the pending DNS zone changes and the inputs from which they were computed.
type dnsUpdatePlan struct {
	clusters *session.Clusters
	targets  []sync.Target
	observed []planner.Observation
	desired  dns.DesiredZone
	plans    [][]sync.ZonePlan // indexed like targets
}

func (a dnsPublishCmd) dnsPlan(ctx context.Context, o dns.Options, detailed bool) error {
	p, err := a.buildUpdatePlan(ctx, o)
	if err != nil {
		return err
	}
	if a.wantsJSON() {
		err = view.WriteDNSPlanJSON(a.out, p.toView())
	} else {
		view.WriteDNSPlan(a.out, a.stdoutStyle(), p.toView())
	}
	if err := errors.Join(err, p.planError(), p.conflictError()); err != nil {
		return err
	}
	if detailed && p.changeCount() > 0 {
		return changesPendingError{}
	}
	return nil
}

// buildUpdatePlan validates the flags, and reads the clusters and DNS zones. Errors in individual zones are part of the result.
func (a dnsPublishCmd) buildUpdatePlan(ctx context.Context, o dns.Options) (*dnsUpdatePlan, error) {
	w, targets, err := a.loadPublishTargets(ctx, 0)
	if err != nil {
		return nil, err
	}
	if err := validatePruneNames(w.Topology, o.Forget); err != nil {
		return nil, err
	}
	session.ReportSlowDNSServers(targets, w.Narration)
	p, err := planZoneUpdates(ctx, w, targets, o)
	if err != nil {
		return nil, err
	}
	return p, validateOverwriteNames(targets, p.desired, o.TakeOver)
}

// validatePruneNames rejects --prune names that are still in the topology, because their records would not be deleted.
func validatePruneNames(t *regions.Topology, names []string) error {
	inTopology := append(dns.NewDesiredZone(t, nil, nil, nil).Places, dns.Canonical(t.Spec.DNS.Zone))
	for _, name := range names {
		if slices.Contains(inTopology, name) || slices.Contains(inTopology, dns.Canonical(name)) {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("--prune %s: cannot delete the DNS records, because %s is still in "+
				"the "+
				"topology", name, name)),
				"remove the region, cluster, pool or DNS zone from the topology first, or omit --prune")
		}
	}
	return nil
}

// validateOverwriteNames rejects --overwrite names that the deployment does not publish, because a typo would leave the conflict
// unexplained. SRV and PTR names depend on the running pods, so any are accepted while a cluster is unreachable.
func validateOverwriteNames(targets []sync.Target, w dns.DesiredZone, names []string) error {
	wanted := w.OwnerNames()
	for _, t := range targets {
		for _, reverse := range w.ForReverseZones(t.Reverse) {
			wanted = append(wanted, reverse.OwnerNames()...)
		}
	}
	var unknown []string
	for _, name := range names {
		dependsOnPods := strings.HasPrefix(name, "_") || !dns.IsInZone(name, w.Zone)
		if !slices.Contains(wanted, dns.Canonical(name)) && (!dependsOnPods || len(w.Unread) == 0) {
			unknown = append(unknown, name)
		}
	}
	if len(unknown) == 0 {
		return nil
	}
	return failure.WithHint(failure.InvalidInput(fmt.Errorf("--overwrite %s: not a DNS name that this deployment publishes",
		strings.Join(unknown, ", "))), "copy the name from the conflicts listed by `quorate dns plan`")
}

// planZoneUpdates reads the current state of the clusters and DNS zones, and computes the changes.
func planZoneUpdates(ctx context.Context, w *session.Clusters, targets []sync.Target, o dns.Options) (*dnsUpdatePlan, error) {
	p := &dnsUpdatePlan{clusters: w, targets: targets, plans: make([][]sync.ZonePlan, len(targets))}
	var err error
	if p.observed, err = w.Observe(ctx, false); err != nil {
		return nil, err
	}
	wanted, err := w.DesiredDNSRecords(ctx, p.observed) // only to find the names to read
	if err != nil {
		return nil, err
	}
	readings := make([]sync.ObservedZones, len(targets))
	var group gosync.WaitGroup
	for i, t := range targets {
		group.Go(func() { readings[i] = sync.Read(ctx, t, wanted) })
	}
	group.Wait()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if wanted, err = w.DesiredDNSRecords(ctx, p.observed); err != nil {
		return nil, err
	}
	p.desired = wanted
	for i, r := range readings {
		p.plans[i] = r.Plan(wanted, o)
	}
	return p, nil
}

// loadPublishTargets loads the deployment, creates its clients and reads the TSIG keys (see [session.Clusters.DNSUpdateTargets]). It
// makes no network requests.
func (a *app) loadPublishTargets(ctx context.Context, attempts int) (*session.Clusters, []sync.Target, error) {
	w, err := a.session.OpenClusters(ctx)
	if err != nil {
		return nil, nil, err
	}
	targets, err := w.DNSUpdateTargets(a.env, attempts)
	if err != nil {
		return nil, nil, err
	}
	if len(targets) == 0 {
		return nil, nil, failure.WithHint(
			failure.InvalidInput(fmt.Errorf("%s does not configure a DNS server to update (no rfc2136 publisher)", w.File)),
			"add an rfc2136 entry to spec.dns.publish. If you have no DNS server of your own, use `quorate dns serve` instead")
	}
	return w, targets, nil
}

func (p *dnsUpdatePlan) zonePlans() []sync.ZonePlan { return slices.Concat(p.plans...) }

func (p *dnsUpdatePlan) changeCount() int {
	n := 0
	for _, zone := range p.zonePlans() {
		if zone.Err == nil {
			n += len(zone.Sets)
		}
	}
	return n
}

func (p *dnsUpdatePlan) toView() view.DNSPlan {
	doc := view.DNSPlan{Deployment: p.clusters.Topology.Metadata.Name, Unreachable: unreachableReasons(p.observed)}
	for _, zone := range p.zonePlans() {
		z := view.DNSZoneChanges{
			Server: zone.Server, Zone: zone.Zone, Serial: zone.Serial, UnreadNote: zone.Unread,
			Changes: zone.Changes(), Obstacles: zone.Obstacles, Edited: zone.Edited, Kept: zone.Kept,
			Ownership: countOwnershipOnlyChanges(zone.Sets),
		}
		if zone.Err != nil {
			z.Changes, z.Ownership, z.Error = nil, 0, zone.Err.Error()
		}
		doc.Zones = append(doc.Zones, z)
	}
	return doc
}

func countOwnershipOnlyChanges(sets []dns.ChangeSet) int {
	n := 0
	for _, s := range sets {
		if len((dns.Reconciliation{Sets: []dns.ChangeSet{s}}).Changes()) == 0 {
			n++
		}
	}
	return n
}

// summarizedError replaces the message of an error whose details were already printed.
type summarizedError struct {
	error
	summary string
}

// Error returns the summary.
func (e summarizedError) Error() string { return e.summary }

// Unwrap returns the original error.
func (e summarizedError) Unwrap() error { return e.error }

// planError returns the most important reason why the plan is incomplete or refused: refused deletions, then DNS server errors, then
// unreachable clusters.
func (p *dnsUpdatePlan) planError() error {
	var refused, failed []error
	for _, zone := range p.zonePlans() {
		switch {
		case zone.ExceedsDeleteCap():
			refused = append(refused, zone.Err)
		case zone.Err != nil:
			failed = append(failed, zone.Err)
		}
	}
	if len(refused) > 0 {
		return failure.WithHint(failure.UnsafePlan(summarizedError{
			errors.Join(append(refused, failed...)...), "refusing to delete DNS records, because the number of deletions exceeds the " +
				"safety limit; see the DNS zones listed above",
		}), "check that you are using the correct topology file and clusters. If the deletions are intended, pass --allow-deletes")
	}
	if len(failed) > 0 {
		return failure.WithHint(summarizedError{
			errors.Join(failed...), "failed to read or plan some DNS zones; see the errors above",
		}, "fix these problems, then re-run the command")
	}
	return session.BriefUnreachableError(p.observed)
}
