package cli

import (
	"bytes"
	"cmp"
	"context"
	"fmt"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/nameservers"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/planner"
)

type recordsCmd struct{ *app }

func dnsCommand(a *app) *cobra.Command {
	c := recordsCmd{a}
	records := &cobra.Command{
		Use:   "records",
		Short: "Print the DNS records of the running pods",
		Long: "Print the DNS records that the deployment's DNS server would serve now.\n\n" +
			"The records are derived from the EndpointSlices in every cluster: one name for each replica, cluster and region, the seed " +
			"DNS names (join addresses), and SRV records for discovery. The command is read-only. If a cluster is unreachable, its " +
			"records are omitted and the exit code is 17.",
		Example: "  quorate dns records\n  quorate dns records --output json",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.dnsRecords(cmd.Context()) },
	}
	return groupCommand("dns", "Serve, publish and verify cross-cluster DNS records",
		records, dnsPlanCommand(a), dnsApplyCommand(a), dnsSyncCommand(a), serveCommand(a), verifyCommand(a), credentialsCommand(a),
		stubCommand(a))
}

// seedsOf configures whether the DNS server knows which replicas the seed DNS names point to, based on the observations.
func seedsOf(observed []planner.Observation) nameservers.ServeOption {
	return func(c *serve.Config) {
		c.SeedsUnknown = nameservers.SeedsKnown(observed, session.Silence(observed)) != nil
	}
}

// dnsRecords prints the records that a DNS server would serve after reading every cluster.
func (a recordsCmd) dnsRecords(ctx context.Context) error {
	w, observed, err := a.session.Look(ctx, false)
	if err != nil {
		return err
	}
	if err := w.WrongClusters(observed); err != nil {
		return err
	}
	server, err := w.Zone().Server(ctx, planner.Slots(w.Input(observed)), planner.Answering(observed), seedsOf(observed))
	if err != nil {
		return err
	}
	end, err := w.Zone().Begin(ctx, server)
	if err != nil {
		return err
	}
	if err := end(); err != nil {
		return err
	}
	records := server.Zone().Records()
	var text bytes.Buffer // buffered, so that an error prints no partial zone file
	if a.json() {
		err = view.RecordsJSON(&text, w.Topology.Spec.DNS.Zone, records, unread(observed))
	} else {
		view.Records(&text, a.style(), w.Topology.Spec.DNS.Zone, records, unread(observed))
	}
	if _, writeErr := a.out.Write(text.Bytes()); err == nil && writeErr != nil {
		err = fmt.Errorf("cannot print the DNS records: %w", writeErr)
	}
	return cmp.Or(err, session.Silence(observed))
}

// unread maps each unreachable cluster to the reason.
func unread(observed []planner.Observation) map[string]string {
	out := map[string]string{}
	for _, o := range observed {
		if o.Unreachable != "" {
			out[o.Cluster] = o.Unreachable
		}
	}
	return out
}
