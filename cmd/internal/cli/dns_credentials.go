package cli

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/tokens"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/regions"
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
			"Without --revoke, the command does the same as `quorate tokens renew`, so it also renews the tokens of the eviction " +
			"webhooks. If those are not installed, or your RBAC role does not allow it, it only prints a warning.\n\n" +
			"If a token may have leaked, use --revoke to revoke all tokens held by that cluster's DNS server. Then run the command " +
			"without --revoke to issue new tokens. To revoke the tokens of an eviction webhook, see SECURITY.md.",
		Example: "  quorate dns credentials\n  quorate dns credentials --all --output json\n  quorate dns credentials --revoke use1",
		Args:    noArguments,
		RunE:    func(cmd *cobra.Command, _ []string) error { return c.issueOrRevokeTokens(cmd.Context(), all, revoke) },
	}
	cmd.Flags().StringVar(&revoke, "revoke", "", "revoke the tokens that the DNS server in this `cluster` holds for all other clusters")
	addAllTokensFlag(cmd, &all)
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
	}
	return tokensCmd{app: a.app, all: all, asDNSCredentials: true}.renewTokens(ctx, w)
}

func (a dnsCredentialsCmd) showCredentials(c view.DNSCredentialList) error {
	if a.wantsJSON() {
		return c.WriteJSON(a.out)
	}
	c.WriteText(a.out)
	return nil
}

// markSharedTokensDue marks the tokens of the ServiceAccount shared by all clusters as due, if the DNS server supports per-cluster
// ServiceAccounts. Plans never do this on their own.
func markSharedTokensDue(states []regions.ClusterState) []regions.ClusterState {
	out := slices.Clone(states)
	for i, s := range out {
		if s.DNSServer == nil || !s.DNSServer.OwnAccounts {
			continue
		}
		dnsServer := *s.DNSServer
		dnsServer.Credentials = slices.Clone(dnsServer.Credentials)
		for j, c := range dnsServer.Credentials {
			if c.Due == "" && c.Own == "" && !c.Extra {
				dnsServer.Credentials[j].Due = "the DNS server's token belongs to a ServiceAccount that all clusters share, so the " +
					"token cannot be revoked for one cluster only"
			}
		}
		out[i].DNSServer = &dnsServer
	}
	return out
}

// asDNSCredentials returns the DNS servers' tokens for the JSON key credentials. It omits those that could not be read, and in a dry run
// all that are not due.
func asDNSCredentials(states []regions.ClusterState, list []tokens.Token, isDryRun bool) []view.DNSCredential {
	out := []view.DNSCredential{}
	for _, t := range list {
		wasRead := slices.ContainsFunc(states, func(s regions.ClusterState) bool {
			return s.Cluster == t.Cluster && !slices.Contains(s.Forbidden, regions.UnreadDNSCredentials)
		})
		credential := view.DNSCredential{Cluster: t.Cluster, Watches: t.Target, Action: view.CredentialKept, Expires: t.Expires}
		switch {
		case t.Kind != tokens.DNSServer || !wasRead || isDryRun && t.Action != tokens.Due:
			continue
		case isDryRun:
			credential.Action, credential.Expires = view.CredentialWouldIssue, time.Time{}
		case t.Action == tokens.Issued:
			credential.Action = view.CredentialIssued
		case t.Expires.IsZero():
			credential.Action = view.CredentialMissing
		}
		out = append(out, credential)
	}
	return out
}
