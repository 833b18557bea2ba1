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

// RevocationResult is the result of revoking a DNS server's credentials in one cluster.
type RevocationResult struct {
	Cluster string // where the credentials were valid
	// AccountDeleted means that the DNS server's own ServiceAccount existed, so deleting it invalidates all its tokens.
	AccountDeleted bool
	Err            error
}

// RevokeDNSCredentials revokes the credentials of owner's DNS server in the other reachable clusters. It is idempotent. It also recreates
// the legacy shared ServiceAccount, for which that server may hold a token; other servers that use it then need new tokens.
func (w *Clusters) RevokeDNSCredentials(ctx context.Context, owner string, states []regions.ClusterState) []RevocationResult {
	states = slices.DeleteFunc(slices.Clone(states), func(s regions.ClusterState) bool { return s.Cluster == owner })
	out := make([]RevocationResult, len(states))
	var group sync.WaitGroup
	for i, s := range states {
		group.Go(func() {
			out[i] = RevocationResult{Cluster: s.Cluster, AccountDeleted: s.DNSServer != nil && s.DNSServer.Accounts[owner] != ""}
			if err := w.revokeInCluster(ctx, s.Cluster, owner); err != nil {
				out[i].Err = fmt.Errorf("cannot revoke the credentials of %s in %s: %w", owner, s.Cluster, err)
			}
		})
	}
	group.Wait()
	return out
}

func (w *Clusters) revokeInCluster(ctx context.Context, cluster, owner string) error {
	c, deployment := w.ByName[cluster], w.Topology.Metadata.Name
	account := regions.ObjectRef{APIVersion: "v1", Kind: "ServiceAccount", Namespace: w.Scopes[cluster].Namespace}
	own, shared := account, account
	own.Name, shared.Name = regions.PerClusterDNSAccount(deployment, owner), regions.DNSServerName(deployment)
	var problems *multierror.Error
	problems = multierror.Append(problems, c.Delete(ctx, own))
	if err := c.Delete(ctx, shared); err != nil {
		return multierror.Append(problems, err)
	}
	if err := w.waitForDeletion(ctx, cluster, own, shared); err != nil {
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
