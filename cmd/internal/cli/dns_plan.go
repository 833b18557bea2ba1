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

// publishCmd is one call of `quorate dns plan` or `dns apply`.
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

// zoneFlags adds the flags that plan and apply have in common.
func zoneFlags(cmd *cobra.Command, o *dns.Options) {
	cmd.Flags().BoolVar(&o.LiftDeleteCap, "allow-deletes", false, fmt.Sprintf("allow deleting more than %d%% of a cluster's DNS names",
		dns.DeleteCapPercent))
	cmd.Flags().StringArrayVar(&o.TakeOver, "overwrite", nil, "overwrite the DNS records at this `name`, even if quorate does not own "+
		"them (repeatable)")
	cmd.Flags().StringArrayVar(&o.Forget, "prune", nil, "delete the leftover DNS records of the region, cluster, pool or DNS zone with "+
		"this `name`, after its removal from the topology (repeatable)")
}

// publication is what would change in the zones, together with what it was made from.
type publication struct {
	w        *session.Clusters
	targets  []sync.Target
	observed []planner.Observation
	wanted   dns.Wanted
	plans    [][]sync.ZonePlan // by target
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

// publication reads clusters and zones. Problems with a zone are part of the result.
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

// checkForgotten refuses places that are still in the topology: their names are wanted, so nothing would be forgotten.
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

// checkTakenOver refuses names for which no records are wanted: after a typing error the obstacle would remain without any
// explanation. Names of services and addresses are wanted while their pods are known; if a cluster was not read, they may
// belong to it.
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

// publicationNow looks at clusters and zones as they are now.
func publicationNow(ctx context.Context, w *session.Clusters, targets []sync.Target, o dns.Options) (*publication, error) {
	p := &publication{w: w, targets: targets, plans: make([][]sync.ZonePlan, len(targets))}
	var err error
	if p.observed, err = w.Observe(ctx, false); err != nil {
		return nil, err
	}
	wanted, err := w.WantedNow(ctx, p.observed) // only for its names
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

// readyToPublish loads the deployment, creates its clients and reads the keys (see Clusters.Targets), without contacting anything.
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

// zones returns the plans of all targets.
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

// document returns what is printed.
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

// ownershipOnly counts the names for which only the ownership record changes.
func ownershipOnly(sets []dns.ChangeSet) int {
	n := 0
	for _, s := range sets {
		if len((dns.Reconciliation{Sets: []dns.ChangeSet{s}}).Changes()) == 0 {
			n++
		}
	}
	return n
}

// shown is an error whose details have been printed already.
type shown struct {
	error
	text string
}

// Error returns what is still to be said.
func (e shown) Error() string { return e.text }

// Unwrap returns the error itself.
func (e shown) Unwrap() error { return e.error }

// trouble says why not everything is known or may be changed. The exit code is that of the most important reason: refused
// deletes, then servers, then clusters.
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
