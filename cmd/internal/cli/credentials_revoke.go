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

// revoke revokes one cluster's tokens in all other clusters, and issues new tokens to clusters that shared a ServiceAccount with it.
func (a credentialsCmd) revoke(ctx context.Context, w *session.Clusters, cluster string) error {
	if !slices.Contains(w.Names(), cluster) {
		return failure.Advise(failure.Invalid(noSuchCluster("--revoke", cluster, w.Deployment)), "specify one of the available clusters")
	}
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return err
	}
	if err := w.WrongClusters(observed); err != nil {
		return err
	}
	credentials := view.NewCredentials(w.Topology.Metadata.Name)
	if a.dryRun {
		for _, s := range planner.States(observed) {
			switch {
			case s.Cluster == cluster:
			case s.Authority != nil && s.Authority.Accounts[cluster] != "":
				credentials.Add(cluster, s.Cluster, view.CredentialDoomed, time.Time{})
			default:
				credentials.Add(cluster, s.Cluster, view.CredentialMissing, time.Time{})
			}
		}
		return errors.Join(a.showCredentials(credentials), session.Silence(observed))
	}
	var problems *multierror.Error
	for _, r := range w.Revoke(ctx, cluster, planner.States(observed)) {
		action := view.CredentialMissing
		switch {
		case r.Err != nil:
			problems, action = multierror.Append(problems, r.Err), view.CredentialFailed
		case r.Ended:
			action = view.CredentialRevoked
		}
		credentials.Add(cluster, r.Cluster, action, time.Time{})
	}
	granted, issueErr := a.replaceShared(ctx, w, cluster)
	for _, cluster := range w.Names() {
		for _, g := range granted[cluster] {
			credentials.Add(cluster, g.Cluster, view.CredentialIssued, g.Expires)
		}
	}
	err = a.showCredentials(credentials)
	again := "re-run the command until it succeeds in every cluster. Tokens that were already revoked stay revoked"
	return errors.Join(err, advise(problems.ErrorOrNil(), again), advise(issueErr, "run `quorate dns credentials` to issue the missing "+
		"tokens"),
		advise(session.Silence(observed), again))
}

// replaceShared replaces the tokens that other clusters lost when a shared ServiceAccount was revoked.
func (a credentialsCmd) replaceShared(ctx context.Context, w *session.Clusters, cluster string) (map[string][]kube.Grant, error) {
	if w.NoEndpoints != nil {
		return nil, w.NoEndpoints
	}
	observed, err := w.Observe(ctx, false)
	if err != nil {
		return nil, err
	}
	due := planner.CredentialsDue(w.Topology, planner.States(observed))
	return w.IssueAll(ctx, slices.DeleteFunc(due, func(d planner.DueCredentials) bool { return d.Cluster == cluster }))
}
