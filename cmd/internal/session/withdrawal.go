package session

import (
	"context"
	"errors"
	"fmt"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

var _ rollout.Withdrawal = withdrawalPort{}

type withdrawalPort struct{ w *Clusters }

func (p withdrawalPort) EndAuthority(ctx context.Context, cluster string) ([]string, error) {
	c, name := p.w.ByName[cluster], regions.CAName(p.w.Topology.Metadata.Name)
	if err := CertificatesOf(p.w).KeepWithout(ctx, cluster); err != nil {
		return nil, err
	}
	key := regions.ObjectRef{APIVersion: "v1", Kind: "Secret", Namespace: name, Name: name}
	if err := c.Delete(ctx, key); err != nil {
		return nil, fmt.Errorf("cannot delete the CA key in %s: %w", cluster, err)
	}
	if err := p.w.awaitDeleted(ctx, cluster, key); err != nil {
		return nil, err
	}
	why, err := c.RemoveNamespace(ctx, name)
	if err != nil { // checking that it is empty requires permission to list every resource
		why = kube.Unnamed(err).Error()
	}
	if why == "" {
		return nil, p.w.awaitDeleted(ctx, cluster, namespaceRef(name))
	}
	return []string{fmt.Sprintf("%s: the CA key was deleted. Its namespace %s was not deleted: %s", cluster, name,
		regions.OneLine(why))}, nil
}

func (p withdrawalPort) EndLeases(ctx context.Context, cluster, holder string) (stays []string, err error) {
	c, scope := p.w.at(cluster)
	names := []string{regions.RecordName(scope.Deployment)}
	if len(p.w.Topology.Updated()) > 0 {
		names = append(names, regions.WriterName(scope.Deployment))
	}
	for _, name := range names {
		err := c.EndLease(ctx, scope.Namespace, name, kube.LeaseRequest{Holder: holder, Duration: leaseTTL}, p.w.Now)
		if held, taken := errors.AsType[*kube.Held](err); taken {
			stays = append(stays, fmt.Sprintf("%s: Lease %s was not deleted, because it is held by %s", cluster, name, who(held)))
		} else if err != nil {
			return stays, fmt.Errorf("cannot delete Lease %s in %s: %w", name, cluster, err)
		} else if err := p.w.awaitDeleted(ctx, cluster, leaseRef(scope.Namespace, name)); err != nil {
			return stays, err
		}
	}
	return stays, nil
}

// EndAccess deletes the ServiceAccount first. The Role grants nothing without it, and may remain if it cannot be deleted.
func (p withdrawalPort) EndAccess(ctx context.Context, cluster, leaver string) (stays []string, err error) {
	c, scope := p.w.at(cluster)
	for _, object := range regions.HolderObjects(scope.Deployment, scope.Namespace, leaver) {
		ref := planner.RefOf(object)
		err := c.Delete(ctx, ref)
		_, forbidden := errors.AsType[*kube.Forbidden](err)
		if _, foreign := errors.AsType[*kube.NotOurs](err); forbidden || foreign {
			stays = append(stays, fmt.Sprintf("%s: %s was not deleted and may still exist: %s", cluster, ref,
				regions.OneLine(kube.Unnamed(err).Error())))
		} else if err != nil {
			return stays, fmt.Errorf("cannot delete %s in %s: %w", ref, cluster, err)
		} else if err := p.w.awaitDeleted(ctx, cluster, ref); err != nil {
			return stays, err
		}
	}
	return stays, nil
}
