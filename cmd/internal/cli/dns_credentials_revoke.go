package cli

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/session"
	"quorate.dev/quorate/cmd/internal/view"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/kube"
)

// revokeTokens revokes one cluster's tokens in all other clusters, and issues new tokens to clusters that shared a ServiceAccount with it.
func (a dnsCredentialsCmd) revokeTokens(ctx context.Context, w *session.Clusters, cluster string) error {
	if !slices.Contains(w.ClusterNames(), cluster) {
		return failure.WithHint(failure.InvalidInput(unknownClusterError("--revoke", cluster, w.Deployment)),
			"specify one of the available clusters")
	}
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return err
	}
	if err := w.VerifyClusterIdentities(observed); err != nil {
		return err
	}
	credentials := view.NewDNSCredentialList(w.Topology.Metadata.Name)
	if a.dryRun {
		for _, s := range planner.ReachableStates(observed) {
			switch {
			case s.Cluster == cluster:
			case s.DNSServer != nil && s.DNSServer.Accounts[cluster] != "":
				credentials.Add(cluster, s.Cluster, view.CredentialWouldRevoke, time.Time{})
			default:
				credentials.Add(cluster, s.Cluster, view.CredentialMissing, time.Time{})
			}
		}
		return errors.Join(a.showCredentials(credentials), session.UnreachableError(observed))
	}
	var problems *multierror.Error
	for _, r := range w.RevokeDNSCredentials(ctx, cluster, planner.ReachableStates(observed)) {
		action := view.CredentialMissing
		switch {
		case r.Err != nil:
			problems, action = multierror.Append(problems, r.Err), view.CredentialFailed
		case r.AccountDeleted:
			action = view.CredentialRevoked
		}
		credentials.Add(cluster, r.Cluster, action, time.Time{})
	}
	granted, issueErr := a.reissueSharedTokens(ctx, w, cluster)
	for _, cluster := range w.ClusterNames() {
		for _, g := range granted[cluster] {
			credentials.Add(cluster, g.Cluster, view.CredentialIssued, g.Expires)
		}
	}
	err = a.showCredentials(credentials)
	retryAdvice := "re-run the command until it succeeds in every cluster. Tokens that were already revoked stay revoked"
	return errors.Join(err, withFallbackHint(problems.ErrorOrNil(), retryAdvice), withFallbackHint(issueErr,
		"run `quorate tokens renew` to issue the missing tokens"),
		withFallbackHint(session.UnreachableError(observed), retryAdvice))
}

// reissueSharedTokens replaces the tokens that other clusters lost when a shared ServiceAccount was revoked.
func (a dnsCredentialsCmd) reissueSharedTokens(ctx context.Context, w *session.Clusters, cluster string) (map[string][]kube.TokenGrant,
	error,
) {
	if w.EndpointsErr != nil {
		return nil, w.EndpointsErr
	}
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return nil, err
	}
	due := planner.DNSCredentialsUpdates(w.Topology, planner.ReachableStates(observed))
	return w.IssueDNSCredentials(ctx, slices.DeleteFunc(due, func(d planner.DNSCredentialsUpdate) bool { return d.Cluster == cluster }))
}
