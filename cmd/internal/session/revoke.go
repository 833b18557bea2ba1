package session

import (
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/hashicorp/go-multierror"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// Revoked is what became of one cluster's credentials in another one.
type Revoked struct {
	Cluster string // in which they were valid
	// Ended: the ServiceAccount that only this name server uses existed, and was deleted, which ends all of its tokens.
	Ended bool
	Err   error
}

// Revoke ends the credentials that the name server of one cluster has in the others that answered. It may be repeated. The
// account that all clusters once shared is made anew, since that name server may have a token of it as well. Other name
// servers with a token of it are then due a new one.
func (w *Clusters) Revoke(ctx context.Context, owner string, states []regions.ClusterState) []Revoked {
	states = slices.DeleteFunc(slices.Clone(states), func(s regions.ClusterState) bool { return s.Cluster == owner })
	out := make([]Revoked, len(states))
	var group sync.WaitGroup
	for i, s := range states {
		group.Go(func() {
			out[i] = Revoked{Cluster: s.Cluster, Ended: s.Authority != nil && s.Authority.Accounts[owner] != ""}
			if err := w.revokeIn(ctx, s.Cluster, owner); err != nil {
				out[i].Err = fmt.Errorf("cannot revoke the credentials of %s in %s: %w", owner, s.Cluster, err)
			}
		})
	}
	group.Wait()
	return out
}

func (w *Clusters) revokeIn(ctx context.Context, cluster, owner string) error {
	c, deployment := w.ByName[cluster], w.Topology.Metadata.Name
	account := regions.ObjectRef{APIVersion: "v1", Kind: "ServiceAccount", Namespace: w.Scopes[cluster].Namespace}
	own, shared := account, account
	own.Name, shared.Name = regions.NameServerAccount(deployment, owner), regions.NameServerName(deployment)
	var problems *multierror.Error
	problems = multierror.Append(problems, c.Delete(ctx, own))
	if err := c.Delete(ctx, shared); err != nil {
		return multierror.Append(problems, err)
	}
	if err := w.awaitDeleted(ctx, cluster, own, shared); err != nil {
		return multierror.Append(problems, err)
	}
	for _, object := range w.Desired[cluster] {
		if metadata, _ := object["metadata"].(map[string]any); object["kind"] == shared.Kind && metadata["name"] == shared.Name {
			_, err := c.Apply(ctx, object, kube.ApplyOptions{Manager: kube.ManagerQuorate})
			problems = multierror.Append(problems, err)
		}
	}
	return problems.ErrorOrNil()
}
