package session

import (
	"cmp"
	"context"
	"fmt"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/cmd/internal/tokens"
	"quorate.dev/quorate/regions/kube"
)

// RenewTokens issues the tokens of one kind that are due, and records the results in list. A failure does not stop the other tokens.
func (w *Clusters) RenewTokens(ctx context.Context, kind tokens.Kind, list []tokens.Token) error {
	var problems *multierror.Error
	for _, cluster := range w.ClusterNames() {
		var targets []string
		due := map[string]*tokens.Token{}
		for i, t := range list {
			if t.Kind == kind && t.Cluster == cluster && t.Action == tokens.Due {
				targets, due[t.Target] = append(targets, t.Target), &list[i]
			}
		}
		if len(targets) == 0 {
			continue
		}
		grants, err := w.issueTokens(ctx, kind, cluster, targets)
		problems = multierror.Append(problems, err)
		for _, t := range due {
			if t.Action = tokens.Failed; failure.IsPermissionDenied(err) {
				t.Action = tokens.Forbidden
			}
		}
		for _, g := range grants {
			due[g.Cluster].Action, due[g.Cluster].Expires = tokens.Issued, g.Expires.UTC()
		}
	}
	return problems.ErrorOrNil()
}

// issueTokens returns the tokens that it has stored in the cluster, even if others have failed.
func (w *Clusters) issueTokens(ctx context.Context, kind tokens.Kind, cluster string, targets []string) ([]kube.TokenGrant, error) {
	if kind == tokens.DNSServer {
		return w.issueDNSTokens(ctx, cluster, targets)
	}
	return w.issuePeerTokens(ctx, kind, cluster, targets)
}

// issuePeerTokens leaves a webhook's certificate alone. That takes two writes, so only the holder of the deployment lock may replace it.
func (w *Clusters) issuePeerTokens(ctx context.Context, kind tokens.Kind, cluster string, targets []string) ([]kube.TokenGrant, error) {
	c, scope := w.clientAndScope(cluster)
	var grants []kube.TokenGrant
	var problems *multierror.Error
	for _, target := range targets {
		endpoint := cmp.Or(scope.Webhook, scope.Schedules).Watches[target]
		grant, err := w.ByName[target].IssuePeerToken(ctx, w.Scopes[target], kind.Task(), cluster, endpoint)
		if err != nil {
			problems = multierror.Append(problems, fmt.Errorf("cannot issue a token for the %s in %s to reach cluster %s: %w", kind.Name(),
				cluster, target, err))
			continue
		}
		grants = append(grants, grant)
	}
	if len(grants) == 0 {
		return nil, problems.ErrorOrNil()
	}
	if err := c.StorePeerTokens(ctx, scope, kind.Task(), grants); err != nil {
		return nil, multierror.Append(problems, fmt.Errorf("cannot store the tokens of the %s in %s: %w", kind.Name(), cluster, err))
	}
	return grants, problems.ErrorOrNil()
}
