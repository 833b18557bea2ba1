package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/cmd/internal/clusterdns"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/nameservers"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/planner"
)

// stubParts holds the planned stub domain edits of the selected clusters, in rollout order.
type stubParts struct {
	deployment, zone string
	parts            []*clusterdns.Part
}

// stubParts reads the cluster DNS configurations and plans the edits.
func (a stubCmd) stubParts(ctx context.Context, o stubOptions) (stubParts, error) {
	w, observed, err := a.session.Look(ctx, false)
	if err != nil {
		return stubParts{}, err
	}
	if err := w.WrongClusters(observed); err != nil {
		return stubParts{}, err
	}
	if o.chain && !o.remove {
		if err := nameservers.SeedsKnown(observed, session.Silence(observed)); err != nil {
			return stubParts{}, err
		}
	}
	wish, err := o.wish(w.Deployment)
	if err != nil {
		return stubParts{}, err
	}
	entries, err := stubEntries(w.Deployment, wish, planner.Slots(w.Input(observed)))
	if err != nil {
		return stubParts{}, err
	}
	return stubParts{w.Topology.Metadata.Name, w.Topology.Spec.DNS.Zone, clusterdns.Plan(ctx, w.ByName, wish, entries)}, ctx.Err()
}

// named returns the clusters that have a matching edit, without duplicates.
func (s stubParts) named(so func(stub.Part) bool) []string {
	var names []string
	for _, p := range s.parts {
		if so(p.Part) && !slices.Contains(names, p.Cluster) {
			names = append(names, p.Cluster)
		}
	}
	return names
}

func (s stubParts) verdict() stub.Verdict {
	var parts []stub.Part
	for _, p := range s.parts {
		parts = append(parts, p.Part)
	}
	return stub.Judge(parts)
}

func (s stubParts) show(a *app, o stubOptions) error {
	shown := view.NewStub(s.deployment, s.zone)
	for _, p := range s.parts {
		c := view.StubCluster{
			Cluster: p.Cluster, Flavour: string(p.Flavour), Object: p.Edit.Object, Key: p.Edit.Key, State: string(p.Edit.State),
			Why:     p.Edit.Why,
			Changes: p.Edit.Changes() && !o.check, Notes: p.Edit.Notes, Whole: p.Flavour.IsPrinted(),
		}
		if c.Changes {
			c.Before, c.After = p.Edit.Before, p.Edit.After
		}
		if p.Silent != nil {
			c.State, c.Why = "unreachable", p.Silent.Error()
		}
		shown.Clusters = append(shown.Clusters, c)
	}
	if a.json() {
		return shown.JSON(a.out)
	}
	shown.Text(a.out, a.style())
	return nil
}

// written reports a completed write, and when the cluster DNS will load it.
func written(p *clusterdns.Part) string {
	if p.Edit.Restart {
		return fmt.Sprintf("%s: updated %s; restart the CoreDNS pods to load the change (the reload plugin is not enabled)\n",
			p.Cluster, p.Config)
	}
	return fmt.Sprintf("%s: updated %s; the cluster DNS loads the change within about two minutes\n", p.Cluster, p.Config)
}

// silent names the unreachable clusters. The view has already printed the reasons.
func (s stubParts) silent() error {
	names := s.named(func(p stub.Part) bool { return p.Silent != nil })
	if len(names) == 0 {
		return nil
	}
	return failure.Silent(fmt.Errorf("the cluster DNS configuration was not checked in unreachable clusters: %s", strings.Join(names,
		", ")))
}

// refused returns the error for edits that --apply must not write, including those to provider-managed DNS.
func (s stubParts) refused() error {
	if s.verdict() != stub.AddOnWrites {
		return s.blocked()
	}
	first := s.parts[slices.IndexFunc(s.parts, func(p *clusterdns.Part) bool { return p.ByAddOn() })]
	words := carried(first.Flavour)
	err := failure.Unsafe(fmt.Errorf("%s: %s (nothing was changed)", first.Cluster, words.why))
	return failure.Advise(err, words.instead+s.others())
}

// others returns the commands that write the edits that are not provider-managed, or "" if there are none.
func (s stubParts) others() string {
	byAddOn := s.named(stub.Part.ByAddOn)
	writable := func(p stub.Part) bool { return p.Changes() && !p.ByAddOn() }
	var out strings.Builder
	if names := s.named(func(p stub.Part) bool { return writable(p) && !slices.Contains(byAddOn, p.Cluster) }); len(names) > 0 {
		out.WriteString(". To update the other clusters, run `quorate dns stub --apply --cluster " + strings.Join(names,
			" --cluster ") + "`")
	}
	for _, p := range s.parts {
		if writable(p.Part) && slices.Contains(byAddOn, p.Cluster) {
			fmt.Fprintf(&out, ". To update the node-local DNS cache, run `quorate dns stub --apply --cluster %s --config-map %s`",
				p.Cluster, p.Config.Name)
		}
	}
	return out.String()
}

// blocked names the clusters in which the entry cannot be safely written or removed.
func (s stubParts) blocked() error {
	names := s.named(stub.Part.Refused)
	if len(names) == 0 {
		return nil
	}
	return failure.Advise(failure.Unsafe(fmt.Errorf("refusing to write the stub domain entry in these clusters: %s. See the reasons "+
		"above (nothing was changed)", strings.Join(names, ", "))), "fix these problems, or select other clusters with --cluster")
}

// unsettled names the clusters in which the entry is missing or incorrect.
func (s stubParts) unsettled() error {
	names := s.named(stub.Part.Unsettled)
	if len(names) == 0 {
		return nil
	}
	return failure.Advise(fmt.Errorf("the stub domain entry is missing or incorrect in these clusters: %s", strings.Join(names, ", ")),
		"review `quorate dns stub`, then write the entry with `quorate dns stub --apply`")
}

func (s stubParts) next(a *app, o stubOptions) {
	verb := "write"
	if o.remove {
		verb = "remove"
	}
	switch s.verdict() {
	case stub.AddOnWrites:
		var ways []string
		for _, p := range s.parts {
			if way := carried(p.Flavour).next; p.ByAddOn() && !slices.Contains(ways, way) {
				ways = append(ways, way)
			}
		}
		fmt.Fprintln(a.err, "nothing was changed. To make the change, "+strings.Join(ways, ". Also ")+s.others())
	case stub.Writable:
		fmt.Fprintf(a.err, "nothing was changed; re-run with --apply to %s the stub domain entry\n", verb)
	case stub.Refused, stub.Settled: // the error has the hint, or there is nothing to do
	}
}

// carriedWords holds the messages for a provider-managed cluster DNS, where the user must add the entry.
type carriedWords struct{ why, instead, next string }

func carried(f stub.Flavour) carriedWords {
	switch f {
	case stub.DNSOperator:
		const edit = "add the configuration printed by `quorate dns stub` to the DNS operator's resource with `oc edit " +
			"dns.operator/default`"
		return carriedWords{"the OpenShift DNS operator manages the Corefile and would revert this change", edit, edit}
	case stub.CloudDNS:
		const run = "run the command printed by `quorate dns stub`, replacing NETWORK with your VPC network"
		return carriedWords{"this cluster uses Cloud DNS, which is configured outside the cluster", run, run}
	case stub.Route53:
		const run = "run the `aws route53resolver` commands printed by `quorate dns stub`, filling in your own resource IDs"
		return carriedWords{"EKS Auto Mode nodes run their own CoreDNS, which does not read ConfigMap coredns", run, run}
	default:
		return carriedWords{
			"the EKS add-on manages the Corefile and would revert this change",
			"add the stub domain entry to the EKS add-on's configuration values. Generate the values with `quorate dns stub --values " +
				"FILE`, then pass them to `aws eks update-addon --configuration-values`. If CoreDNS is not an EKS add-on, run " +
				"`quorate dns stub --flavour corefile` instead",
			"set the EKS add-on's configuration values with `aws eks update-addon --configuration-values`. To merge the stub domain " +
				"entry into existing values, run `quorate dns stub --values FILE --corefile FILE`",
		}
	}
}
