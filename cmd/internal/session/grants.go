package session

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-multierror"
	"golang.org/x/sync/errgroup"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions/kube"
)

// Advice for when the name server inside the clusters is missing, or cannot be told where the other clusters are.
const (
	SetInCluster  = "set spec.dns.publish.serve.inCluster in the topology, then run `quorate apply`"
	NameEndpoints = "set apiServer in the topology for each cluster listed above, then re-run the command"
)

// IssueAll gives every name server the credentials that are due, cluster by cluster. If one cluster fails, the others still get theirs.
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

// issue asks each peer for a token and puts those that it gets into the Secret of the cluster, even if others failed. It
// returns those that are new in the Secret.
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
	_ = group.Wait() // each goroutine leaves its error in errs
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
