package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/go-multierror"
	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

type dnsCredentialsCmd struct{ *app }

func dnsCredentialsCommand(a *app) *cobra.Command {
	c := dnsCredentialsCmd{a}
	var all bool
	var revoke string
	cmd := &cobra.Command{
		Use:   "credentials",
		Short: "Issue or revoke the API tokens of the in-cluster DNS servers",
		Long: "Issue the ServiceAccount tokens that each in-cluster DNS server uses to watch the other clusters.\n\n" +
			"The command issues tokens that are missing or past half of their lifetime. `quorate apply` does this too; use this command " +
			"if you apply the overlays with another tool, or run it on a schedule. Each token is copied directly from one API server " +
			"into a Secret in another cluster, and is never printed or stored locally. The command does not take the deployment lock, " +
			"so it can run alongside any other command.\n\nIf a token may have leaked, use --revoke to revoke all tokens held by that " +
			"cluster's DNS server. Then run the command without --revoke to issue new tokens.",
		Example: "  quorate dns credentials\n  quorate dns credentials --all --output json\n  quorate dns credentials --revoke use1",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.issueOrRevokeTokens(cmd.Context(), all, revoke) },
	}
	cmd.Flags().StringVar(&revoke, "revoke", "", "revoke the tokens that the DNS server in this `cluster` holds for all other clusters")
	cmd.Flags().BoolVar(&all, "all", false, "reissue all tokens, including those not due for renewal")
	addDryRunFlag(cmd, a)
	cmd.MarkFlagsMutuallyExclusive("all", "revoke")
	return cmd
}

func (a dnsCredentialsCmd) issueOrRevokeTokens(ctx context.Context, all bool, revoke string) error {
	w, err := a.session.OpenClusters(ctx)
	if err == nil {
		w.EnableSecretReads()
	}
	switch {
	case err != nil:
		return err
	case w.Topology.InClusterDNSServer() == nil:
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("%s does not configure in-cluster DNS servers", w.File)),
			session.HintEnableInClusterDNS)
	case revoke != "":
		return a.revokeTokens(ctx, w, revoke)
	case w.EndpointsErr != nil:
		return failure.WithHint(failure.InvalidInput(w.EndpointsErr), session.HintSetAPIServers)
	}
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return err
	}
	if err := w.VerifyClusterIdentities(observed); err != nil {
		return err
	}
	states := planner.ReachableStates(observed)
	due := planner.DNSCredentialsUpdates(w.Topology, markSharedTokensDue(states))
	if all {
		due = allCredentialsAsDue(w.Topology, states)
	}
	if a.dryRun {
		return errors.Join(a.showCredentials(dueCredentialsView(w, due)), unreadableCredentialsError(states),
			session.UnreachableError(observed))
	}
	granted, issueErr := w.IssueDNSCredentials(ctx, due)
	err = a.showCredentials(credentialsView(w, states, granted))
	return errors.Join(err, withFallbackHint(issueErr, "fix the problems listed above, then re-run the command"),
		unreadableCredentialsError(states),
		session.UnreachableError(observed))
}

func (a dnsCredentialsCmd) showCredentials(c view.DNSCredentialList) error {
	if a.wantsJSON() {
		return c.WriteJSON(a.out)
	}
	c.WriteText(a.out)
	return nil
}

// dueCredentialsView lists the credentials that a dry run would issue.
func dueCredentialsView(w *session.Clusters, due []planner.DNSCredentialsUpdate) view.DNSCredentialList {
	out := view.NewDNSCredentialList(w.Topology.Metadata.Name)
	for _, d := range due {
		for _, peer := range d.Peers {
			out.Add(d.Cluster, peer, view.CredentialWouldIssue, time.Time{})
		}
	}
	return out
}

// unreadableCredentialsError returns the error for clusters whose token Secret the user is not permitted to read.
func unreadableCredentialsError(states []regions.ClusterState) error {
	var problems *multierror.Error
	for _, s := range states {
		if slices.Contains(s.NotLooked, regions.UnreadDNSCredentials) {
			problems = multierror.Append(problems, fmt.Errorf("cluster %s: cannot read the Secret with the DNS server's tokens. The "+
				"kubeconfig user needs permission to get and patch that Secret", s.Cluster))
		}
	}
	return problems.ErrorOrNil()
}

// markSharedTokensDue marks the tokens of the ServiceAccount shared by all clusters as due, if the DNS server supports per-cluster
// ServiceAccounts. Plans never do this on their own.
func markSharedTokensDue(states []regions.ClusterState) []regions.ClusterState {
	out := slices.Clone(states)
	for i, s := range out {
		if s.Authority == nil || !s.Authority.OwnAccounts {
			continue
		}
		dnsServer := *s.Authority
		dnsServer.Credentials = slices.Clone(dnsServer.Credentials)
		for j, c := range dnsServer.Credentials {
			if c.Due == "" && c.Own == "" && !c.Extra {
				dnsServer.Credentials[j].Due = "the DNS server's token belongs to a ServiceAccount that all clusters share, so the " +
					"token cannot be revoked for one cluster only"
			}
		}
		out[i].Authority = &dnsServer
	}
	return out
}

// allCredentialsAsDue returns one due token for each reachable cluster and each of its peers.
func allCredentialsAsDue(t *regions.Topology, states []regions.ClusterState) []planner.DNSCredentialsUpdate {
	withoutTokens := make([]regions.ClusterState, len(states))
	for i, s := range states {
		if s.Authority != nil {
			cleared := *s.Authority
			cleared.Credentials = nil
			s.Authority = &cleared
		}
		withoutTokens[i] = s
	}
	return planner.DNSCredentialsUpdates(t, withoutTokens)
}

// credentialsView lists the current credentials of every DNS server.
func credentialsView(w *session.Clusters, states []regions.ClusterState, granted map[string][]kube.TokenGrant) view.DNSCredentialList {
	out := view.NewDNSCredentialList(w.Topology.Metadata.Name)
	for _, cluster := range w.ClusterNames() {
		state := slices.IndexFunc(states, func(s regions.ClusterState) bool { return s.Cluster == cluster })
		for _, peer := range w.ClusterNames() {
			if peer == cluster || state < 0 || slices.Contains(states[state].NotLooked, regions.UnreadDNSCredentials) {
				continue // the caller reports unreachable clusters and unreadable Secrets
			}
			expires, action := time.Time{}, view.CredentialMissing
			if credential := states[state].Authority.CredentialFor(peer); !credential.Expires.IsZero() {
				expires, action = credential.Expires, view.CredentialKept
			}
			for _, g := range granted[cluster] {
				if g.Cluster == peer {
					expires, action = g.Expires, view.CredentialIssued
				}
			}
			out.Add(cluster, peer, action, expires)
		}
	}
	return out
}
