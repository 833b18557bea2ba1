package session

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-multierror"
	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// Hints for a missing in-cluster DNS server, and for missing API server addresses.
const (
	HintEnableInClusterDNS = "set spec.dns.publish.serve.inCluster in the topology, then run `quorate apply`"
	HintSetAPIServers      = "fix the kubeconfig entry or the topology as described above for each cluster, then re-run the command"
)

// IssueDNSCredentials issues the credentials that are due to each in-cluster DNS server. A failure in one cluster does not stop the others.
func (w *Clusters) IssueDNSCredentials(ctx context.Context, due []planner.DNSCredentialsUpdate) (map[string][]kube.TokenGrant, error) {
	granted := map[string][]kube.TokenGrant{}
	var problems *multierror.Error
	for _, d := range due {
		grants, err := w.issueDNSTokens(ctx, d.Cluster, d.Peers)
		granted[d.Cluster] = grants
		problems = multierror.Append(problems, err)
	}
	return granted, problems.ErrorOrNil()
}

// RemoveObsoleteDNSTokens deletes the DNS servers' tokens for clusters that are no longer in the topology.
func (w *Clusters) RemoveObsoleteDNSTokens(ctx context.Context, states []regions.ClusterState) error {
	var obsolete []planner.DNSCredentialsUpdate
	for _, update := range planner.DNSCredentialsUpdates(w.Topology, states) {
		if len(update.Extra) > 0 {
			obsolete = append(obsolete, planner.DNSCredentialsUpdate{Cluster: update.Cluster, Extra: update.Extra})
		}
	}
	_, err := w.IssueDNSCredentials(ctx, obsolete)
	return err
}

// issueDNSTokens requests a token from each peer and stores the tokens in the cluster's Secret, even if some requests fail. It returns
// the stored ones.
func (w *Clusters) issueDNSTokens(ctx context.Context, cluster string, peers []string) ([]kube.TokenGrant, error) {
	hasOwnAccounts, err := w.ByName[cluster].SupportsPerClusterAccounts(ctx, w.Scopes[cluster])
	if err != nil {
		return nil, fmt.Errorf("cannot check whether the DNS server in %s has permission to renew its ServiceAccount tokens for the "+
			"other clusters: %w", cluster, err)
	}
	grants := make([]kube.TokenGrant, len(peers))
	errs := make([]error, len(peers))
	var group errgroup.Group
	for i, peer := range peers {
		group.Go(func() error {
			scope := w.Scopes[peer]
			if hasOwnAccounts {
				scope.Holder = cluster
			}
			grants[i], errs[i] = w.ByName[peer].IssueToken(ctx, scope, w.Scopes[cluster].DNSServer.Watches[peer])
			return nil
		})
	}
	_ = group.Wait() // errors are collected in errs
	var problems *multierror.Error
	var got []kube.TokenGrant
	for i, peer := range peers {
		if errs[i] != nil {
			problems = multierror.Append(problems, fmt.Errorf("cannot issue a token for the DNS server in %s to watch cluster %s: %w",
				cluster, peer, errs[i]))
			continue
		}
		got = append(got, grants[i])
	}
	if len(got) == 0 && len(peers) > 0 {
		return nil, problems.ErrorOrNil()
	}
	if err := w.ByName[cluster].StoreGrants(ctx, w.Scopes[cluster], got); err != nil {
		return nil, multierror.Append(problems, fmt.Errorf("cannot store the tokens of the DNS server in %s: %w", cluster, err))
	}
	return got, problems.ErrorOrNil()
}
