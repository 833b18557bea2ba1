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

// publishCmd implements `quorate dns plan` and `quorate dns apply`.
type publishCmd struct{ *app }

func dnsPlanCommand(a *app) *cobra.Command {
	c := publishCmd{a}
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
	zoneFlags(cmd, &o)
	return cmd
}

// zoneFlags adds the flags shared by dns plan, dns apply and dns sync.
func zoneFlags(cmd *cobra.Command, o *dns.Options) {
	cmd.Flags().BoolVar(&o.LiftDeleteCap, "allow-deletes", false, fmt.Sprintf("allow deleting more than %d%% of a cluster's DNS names",
		dns.DeleteCapPercent))
	cmd.Flags().StringArrayVar(&o.TakeOver, "overwrite", nil, "overwrite the DNS records at this `name`, even if quorate does not own "+
		"them (repeatable)")
	cmd.Flags().StringArrayVar(&o.Forget, "prune", nil, "delete the leftover DNS records of the region, cluster, pool or DNS zone with "+
		"this `name`, after its removal from the topology (repeatable)")
}

// publication holds the pending DNS zone changes and the inputs from which they were computed.
type publication struct {
	w        *session.Clusters
	targets  []sync.Target
	observed []planner.Observation
	wanted   dns.Wanted
	plans    [][]sync.ZonePlan // indexed like targets
}

func (a publishCmd) dnsPlan(ctx context.Context, o dns.Options, detailed bool) error {
	p, err := a.publication(ctx, o)
	if err != nil {
		return err
	}
	if a.json() {
		err = view.ZonesJSON(a.out, p.document())
	} else {
		view.Zones(a.out, a.style(), p.document())
	}
	if err := errors.Join(err, p.trouble(), p.obstructed()); err != nil {
		return err
	}
	if detailed && p.changes() > 0 {
		return pendingChanges{}
	}
	return nil
}

// publication validates the flags, and reads the clusters and DNS zones. Errors in individual zones are part of the result.
func (a publishCmd) publication(ctx context.Context, o dns.Options) (*publication, error) {
	w, targets, err := a.readyToPublish(ctx, 0)
	if err != nil {
		return nil, err
	}
	if err := checkForgotten(w.Topology, o.Forget); err != nil {
		return nil, err
	}
	session.Patiently(targets, w.Narration)
	p, err := publicationNow(ctx, w, targets, o)
	if err != nil {
		return nil, err
	}
	return p, checkTakenOver(targets, p.wanted, o.TakeOver)
}

// checkForgotten rejects --prune names that are still in the topology, because their records would not be deleted.
func checkForgotten(t *regions.Topology, places []string) error {
	has := append(dns.WantedOf(t, nil, nil, nil).Places, dns.Canonical(t.Spec.DNS.Zone))
	for _, place := range places {
		if slices.Contains(has, place) || slices.Contains(has, dns.Canonical(place)) {
			return failure.Advise(failure.Invalid(fmt.Errorf("--prune %s: cannot delete the DNS records, because %s is still in the "+
				"topology", place, place)),
				"remove the region, cluster, pool or DNS zone from the topology first, or omit --prune")
		}
	}
	return nil
}

// checkTakenOver rejects --overwrite names that the deployment does not publish, because a typo would leave the conflict unexplained. SRV
// and PTR names depend on the running pods, so any are accepted while a cluster is unreachable.
func checkTakenOver(targets []sync.Target, w dns.Wanted, names []string) error {
	wanted := w.OwnerNames()
	for _, t := range targets {
		for _, reverse := range w.InReverse(t.Reverse) {
			wanted = append(wanted, reverse.OwnerNames()...)
		}
	}
	var strange []string
	for _, name := range names {
		passing := strings.HasPrefix(name, "_") || !dns.Within(name, w.Zone)
		if !slices.Contains(wanted, dns.Canonical(name)) && (!passing || len(w.Unread) == 0) {
			strange = append(strange, name)
		}
	}
	if len(strange) == 0 {
		return nil
	}
	return failure.Advise(failure.Invalid(fmt.Errorf("--overwrite %s: not a DNS name that this deployment publishes",
		strings.Join(strange, ", "))), "copy the name from the conflicts listed by `quorate dns plan`")
}

// publicationNow reads the current state of the clusters and DNS zones, and computes the changes.
func publicationNow(ctx context.Context, w *session.Clusters, targets []sync.Target, o dns.Options) (*publication, error) {
	p := &publication{w: w, targets: targets, plans: make([][]sync.ZonePlan, len(targets))}
	var err error
	if p.observed, err = w.Observe(ctx, false); err != nil {
		return nil, err
	}
	wanted, err := w.WantedNow(ctx, p.observed) // only to find the names to read
	if err != nil {
		return nil, err
	}
	readings := make([]sync.Reading, len(targets))
	var group gosync.WaitGroup
	for i, t := range targets {
		group.Go(func() { readings[i] = sync.Read(ctx, t, wanted) })
	}
	group.Wait()
	if ctx.Err() != nil {
		return nil, context.Cause(ctx)
	}
	if wanted, err = w.WantedNow(ctx, p.observed); err != nil {
		return nil, err
	}
	p.wanted = wanted
	for i, r := range readings {
		p.plans[i] = r.Plan(wanted, o)
	}
	return p, nil
}

// readyToPublish loads the deployment, creates its clients and reads the TSIG keys (see [session.Clusters.Targets]). It makes no network
// requests.
func (a *app) readyToPublish(ctx context.Context, attempts int) (*session.Clusters, []sync.Target, error) {
	w, err := a.session.Open(ctx)
	if err != nil {
		return nil, nil, err
	}
	targets, err := w.Targets(a.env, attempts)
	if err != nil {
		return nil, nil, err
	}
	if len(targets) == 0 {
		return nil, nil, failure.Advise(
			failure.Invalid(fmt.Errorf("%s does not configure a DNS server to update (no rfc2136 publisher)", w.File)),
			"add an rfc2136 entry to spec.dns.publish. If you have no DNS server of your own, use `quorate dns serve` instead")
	}
	return w, targets, nil
}

func (p *publication) zones() []sync.ZonePlan { return slices.Concat(p.plans...) }

func (p *publication) changes() int {
	n := 0
	for _, zone := range p.zones() {
		if zone.Err == nil {
			n += len(zone.Sets)
		}
	}
	return n
}

func (p *publication) document() view.ZonesDocument {
	doc := view.ZonesDocument{Deployment: p.w.Topology.Metadata.Name, Unread: unread(p.observed)}
	for _, zone := range p.zones() {
		z := view.ZoneChanges{
			Server: zone.Server, Zone: zone.Zone, Serial: zone.Serial, Blind: zone.Blind,
			Changes: zone.Changes(), Obstacles: zone.Obstacles, Edited: zone.Edited, Kept: zone.Kept, Ownership: ownershipOnly(zone.Sets),
		}
		if zone.Err != nil {
			z.Changes, z.Ownership, z.Error = nil, 0, zone.Err.Error()
		}
		doc.Zones = append(doc.Zones, z)
	}
	return doc
}

func ownershipOnly(sets []dns.ChangeSet) int {
	n := 0
	for _, s := range sets {
		if len((dns.Reconciliation{Sets: []dns.ChangeSet{s}}).Changes()) == 0 {
			n++
		}
	}
	return n
}

// shown replaces the message of an error whose details were already printed.
type shown struct {
	error
	text string
}

// Error returns the summary.
func (e shown) Error() string { return e.text }

// Unwrap returns the original error.
func (e shown) Unwrap() error { return e.error }

// trouble returns the most important reason why the plan is incomplete or refused: refused deletions, then DNS server errors, then
// unreachable clusters.
func (p *publication) trouble() error {
	var refused, failed []error
	for _, zone := range p.zones() {
		switch {
		case zone.Refused():
			refused = append(refused, zone.Err)
		case zone.Err != nil:
			failed = append(failed, zone.Err)
		}
	}
	if len(refused) > 0 {
		return failure.Advise(failure.Unsafe(shown{
			errors.Join(append(refused, failed...)...), "refusing to delete DNS records, because the number of deletions exceeds the " +
				"safety limit; see the DNS zones listed above",
		}), "check that you are using the correct topology file and clusters. If the deletions are intended, pass --allow-deletes")
	}
	if len(failed) > 0 {
		return failure.Advise(shown{
			errors.Join(failed...), "failed to read or plan some DNS zones; see the errors above",
		}, "fix these problems, then re-run the command")
	}
	return session.SilenceShown(p.observed)
}
