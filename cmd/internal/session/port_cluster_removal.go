package session

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

var _ rollout.ClusterCleaner = clusterRemovalPort{}

type clusterRemovalPort struct{ w *Clusters }

func (p clusterRemovalPort) DeleteDNSServer(ctx context.Context, cluster string) ([]string, error) {
	c, name := p.w.ByName[cluster], regions.CASecretName(p.w.Topology.Metadata.Name)
	preserveCA := NewCertificateIssuer(p.w).PreserveCABeforeRemoval
	if slices.Contains(p.w.PartialInput.CleanUp, cluster) {
		preserveCA = NewCertificateIssuer(p.w).PreserveCABeforeCleanUp
	}
	if err := preserveCA(ctx, cluster); err != nil {
		return nil, err
	}
	key := regions.ObjectRef{APIVersion: "v1", Kind: "Secret", Namespace: name, Name: name}
	if err := c.Delete(ctx, key); err != nil {
		return nil, fmt.Errorf("cannot delete the CA key in %s: %w", cluster, err)
	}
	if err := p.w.waitForDeletion(ctx, cluster, key); err != nil {
		return nil, err
	}
	why, err := c.RemoveNamespace(ctx, name)
	if err != nil { // checking that it is empty requires permission to list every resource
		why = kube.WithoutClusterName(err).Error()
	}
	if why == "" {
		return nil, p.w.waitForDeletion(ctx, cluster, namespaceRef(name))
	}
	return []string{fmt.Sprintf("%s: the CA key was deleted. Its namespace %s was not deleted: %s", cluster, name,
		texts.SafeLine(why))}, nil
}

func (p clusterRemovalPort) EndLeases(ctx context.Context, cluster, holder string) (remaining []string, err error) {
	c, scope := p.w.clientAndScope(cluster)
	names := []string{regions.StateConfigMapName(scope.Deployment)}
	if len(p.w.Topology.RFC2136Publishers()) > 0 {
		names = append(names, regions.DNSSyncLeaseName(scope.Deployment))
	}
	for _, name := range names {
		err := c.DeleteLease(ctx, scope.Namespace, name, kube.LeaseRequest{Holder: holder, Duration: leaseTTL}, p.w.Now)
		if held, taken := errors.AsType[*kube.LeaseHeldError](err); taken {
			remaining = append(remaining, fmt.Sprintf("%s: Lease %s was not deleted, because it is held by %s", cluster, name,
				describeLeaseHolder(held)))
		} else if err != nil {
			return remaining, fmt.Errorf("cannot delete Lease %s in %s: %w", name, cluster, err)
		} else if err := p.w.waitForDeletion(ctx, cluster, leaseRef(scope.Namespace, name)); err != nil {
			return remaining, err
		}
	}
	return remaining, nil
}

// EndAccess deletes the ServiceAccount first. The Role grants nothing without it, and may remain if it cannot be deleted.
func (p clusterRemovalPort) EndAccess(ctx context.Context, cluster, removedCluster string) (remaining []string, err error) {
	c, scope := p.w.clientAndScope(cluster)
	for _, object := range regions.PerClusterDNSAccountRBAC(scope.Deployment, scope.Namespace, removedCluster) {
		ref := planner.RefOf(object)
		err := c.Delete(ctx, ref)
		_, forbidden := errors.AsType[*kube.Forbidden](err)
		if _, foreign := errors.AsType[*kube.NotManagedError](err); forbidden || foreign {
			remaining = append(remaining, fmt.Sprintf("%s: %s was not deleted and may still exist: %s", cluster, ref,
				texts.SafeLine(kube.WithoutClusterName(err).Error())))
		} else if err != nil {
			return remaining, fmt.Errorf("cannot delete %s in %s: %w", ref, cluster, err)
		} else if err := p.w.waitForDeletion(ctx, cluster, ref); err != nil {
			return remaining, err
		}
	}
	return remaining, nil
}
