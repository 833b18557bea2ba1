package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/dnsservers"
	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/matrix"
	"quorate.dev/quorate/planner"
)

type dnsVerifyOptions struct {
	resolvers     []string
	fromClusters  bool
	addressesOnly bool // check only A and AAAA records
	wait          time.Duration
}

type dnsVerifyCmd struct{ *app }

func dnsVerifyCommand(a *app) *cobra.Command {
	c := dnsVerifyCmd{a}
	var o dnsVerifyOptions
	cmd := &cobra.Command{
		Use:   "verify",
		Short: "Check that DNS servers and resolvers return the right records",
		Long: "Query every DNS server for every name of the deployment, and report incorrect answers.\n\n" +
			"verify queries the servers in spec.dns.authorities, the servers that quorate updates, the in-cluster DNS servers, and each " +
			"--resolver. From this machine it checks address and SRV records, and PTR records if reverseZones is set. With " +
			"--from-clusters, one replica in each cluster also looks up the address records, using getent or nslookup in its " +
			"container.\n\nThe exit code is 1 if an answer does not match the running pods, or if no server can be queried. Names " +
			"without a pod are skipped. The names of an unreachable cluster are also skipped, and the exit code is then 17. Resolvers " +
			"can return cached answers until the TTL expires; use --wait to retry.",
		Example: "  quorate dns verify\n" +
			"  quorate dns verify --from-clusters --wait 30s\n" +
			"  quorate dns verify --resolver 10.0.0.2:53 --output json",
		Args: noArguments,
		RunE: func(cmd *cobra.Command, _ []string) error { return c.verifyRecords(cmd.Context(), o) },
	}
	cmd.Flags().StringArrayVar(&o.resolvers, "resolver", nil, "also query the resolver at `host:port` (repeatable)")
	cmd.Flags().BoolVar(&o.fromClusters, "from-clusters", false, "also resolve the names from one replica in each cluster")
	cmd.Flags().BoolVar(&o.addressesOnly, "addresses", false, "check only A and AAAA records; use this if DNS was set up with \"quorate "+
		"dns "+
		"stub --chain\", which serves no SRV or PTR records")
	cmd.Flags().DurationVar(&o.wait, "wait", 0, "how long to retry queries that return incorrect answers")
	return cmd
}

func (o dnsVerifyOptions) validate() error {
	for _, resolver := range o.resolvers {
		if host, port, err := net.SplitHostPort(resolver); err != nil || host == "" || port == "" {
			return failure.WithHint(failure.InvalidInput(fmt.Errorf("--resolver %q is invalid: expected host:port", resolver)),
				"use an address such as 10.0.0.2:53 or [fd00::2]:53")
		}
	}
	if o.wait < 0 {
		return failure.InvalidInput(fmt.Errorf("--wait %s must not be negative", o.wait))
	}
	return nil
}

func (a dnsVerifyCmd) verifyRecords(ctx context.Context, o dnsVerifyOptions) error {
	if err := o.validate(); err != nil {
		return err
	}
	w, err := a.session.OpenClusters(ctx)
	if err != nil {
		return err
	}
	defer w.CloseTunnels()
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return err
	}
	vantages := w.DeploymentDNS().VantagePoints(observed, o.resolvers, o.fromClusters)
	if len(vantages) == 0 {
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("no DNS server to query: %s does not configure one", w.File)),
			"add your DNS server to spec.dns.authorities in the topology. Alternatively, re-run the command with --resolver HOST:PORT "+
				"or --from-clusters")
	}
	wanted, stop, err := w.WatchDesiredDNSRecords(ctx, observed)
	if err != nil {
		return err
	}
	m := matrix.New(w.Topology, func() dns.DesiredZone { return wanted("") }, w.DeploymentDNS().ReverseZones(), vantages)
	if w.Topology.MayHaveLoadBalancers() {
		m.SetClusterViews(w.Topology, wanted)
	}
	if o.addressesOnly {
		m.RestrictToAddresses()
	}
	m.SetUnreachableClusters(unreachableReasons(observed))
	if err := errors.Join(session.RunDNSVerifyLookups(ctx, m, w.Narration, a.now, o.wait), stop()); err != nil {
		return err
	}
	doc := m.Document()
	if a.wantsJSON() {
		err = view.WriteDNSVerifyJSON(a.out, doc)
	} else {
		view.WriteDNSVerifyTable(a.out, a.stdoutStyle(), doc)
	}
	if err != nil {
		return err
	}
	return verificationResult(w, observed, m)
}

// verificationResult returns the error that determines the exit code, if any.
func verificationResult(w *session.Clusters, observed []planner.Observation, m *matrix.Matrix) error {
	if err := w.DeploymentDNS().CheckRunningReplicasHaveAddresses(observed); err != nil {
		return err
	}
	if len(m.Names) == 0 {
		return cmp.Or(session.BriefUnreachableError(observed), error(failure.WithHint(errors.New("no DNS record was checked, because no "+
			"replica "+
			"has an IP address"),
			"run `quorate status` to check whether the replicas are running")))
	}
	if doc := m.Document(); doc.HasFailures() {
		return verificationError(doc, len(w.Topology.RFC2136Publishers()) > 0)
	}
	return session.BriefUnreachableError(observed)
}

// verificationError returns the error for incorrect answers or, if there are none, for servers and replicas that could not be queried.
// usesRFC2136 is true if quorate also updates zones on external DNS servers.
func verificationError(doc matrix.LookupReport, usesRFC2136 bool) error {
	message := "some DNS names do not resolve correctly; see the incorrect answers above"
	if len(doc.Holes) == 0 {
		message = "the DNS check could not run on some DNS servers or replicas; see the errors above"
	}
	return failure.WithHint(errors.New(message), verificationHint(doc, usesRFC2136))
}

// verificationHint returns the next step after incorrect or missing answers.
func verificationHint(doc matrix.LookupReport, usesRFC2136 bool) string {
	noLookupTool, forbidden, failed := 0, 0, 0
	for _, row := range doc.Rows {
		switch {
		case strings.Contains(row.Problem, dnsservers.ReasonNoLookupTool):
			noLookupTool++
		case failure.MentionsPermissionDenial(row.Problem):
			forbidden++
		case row.Problem != "":
			failed++
		}
	}
	var next []string
	switch {
	case len(doc.Holes) > 0 && usesRFC2136:
		next = append(next, "run `quorate dns plan` to see which records are out of date, and `quorate status` to see the pods")
	case len(doc.Holes) > 0:
		next = append(next, "run `quorate dns records` to see the expected records, and `quorate status` to see the pods")
	case failed > 0:
		next = append(next, "check that the DNS servers and replicas listed above are running and reachable from this machine")
	}
	if forbidden > 0 {
		next = append(next, "obtain the permissions printed by `quorate rbac --mode dns-verify`")
	}
	if noLookupTool > 0 {
		next = append(next, "omit --from-clusters: it needs getent or nslookup, and the database image has neither. To test DNS from "+
			"inside the clusters, run `quorate preflight --probe-image IMAGE`")
	}
	return strings.Join(next, ". Also ")
}
