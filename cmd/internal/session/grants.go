package session

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-multierror"
	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/kube"
)

// Hints for a missing in-cluster DNS server, and for missing API server addresses.
const (
	SetInCluster  = "set spec.dns.publish.serve.inCluster in the topology, then run `quorate apply`"
	NameEndpoints = "set apiServer in the topology for each cluster listed above, then re-run the command"
)

// IssueAll issues the credentials that are due to each in-cluster DNS server. A failure in one cluster does not stop the others.
func (w *Clusters) IssueAll(ctx context.Context, due []planner.DueCredentials) (map[string][]kube.Grant, error) {
	granted := map[string][]kube.Grant{}
	var problems *multierror.Error
	for _, d := range due {
		grants, err := w.issue(ctx, d.Cluster, d.Peers)
		granted[d.Cluster] = grants
		problems = multierror.Append(problems, err)
	}
	return granted, problems.ErrorOrNil()
}

// issue requests a token from each peer and stores the tokens in the cluster's Secret, even if some requests fail. It returns the stored
// ones.
func (w *Clusters) issue(ctx context.Context, cluster string, peers []string) ([]kube.Grant, error) {
	own, err := w.ByName[cluster].OwnAccounts(ctx, w.Scopes[cluster])
	if err != nil {
		return nil, fmt.Errorf("cannot check whether the DNS server in %s has permission to renew its ServiceAccount tokens for the "+
			"other clusters: %w", cluster, err)
	}
	grants := make([]kube.Grant, len(peers))
	errs := make([]error, len(peers))
	var group errgroup.Group
	for i, peer := range peers {
		group.Go(func() error {
			scope := w.Scopes[peer]
			if own {
				scope.Holder = cluster
			}
			grants[i], errs[i] = w.ByName[peer].Grant(ctx, scope, w.Scopes[cluster].Authority.Watches[peer])
			return nil
		})
	}
	_ = group.Wait() // errors are collected in errs
	var problems *multierror.Error
	var got []kube.Grant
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
