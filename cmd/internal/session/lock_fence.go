package session

import (
	"context"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

var _ rollout.Fence = fencePort{}

// fencePort stores the fencing tokens of runs in the Leases and on the StatefulSets.
type fencePort struct{ leasesPort }

func (p fencePort) Term(ctx context.Context, cluster, holder string) (regions.Term, error) {
	c, scope := p.w.clientAndScope(cluster)
	state, err := c.RenewLease(ctx, scope.Namespace, p.leaseName(), p.leaseRequest(holder), p.w.Now)
	if err != nil || state.Term == nil {
		return regions.Term{}, err
	}
	return *state.Term, nil
}

func (p fencePort) SetTerm(ctx context.Context, cluster, holder string, term regions.Term) error {
	c, scope := p.w.clientAndScope(cluster)
	request := p.leaseRequest(holder)
	request.Term = &term
	_, err := c.RenewLease(ctx, scope.Namespace, p.leaseName(), request, p.w.Now)
	return err
}

func (p fencePort) Mark(ctx context.Context, cluster, pool string, epoch int) error {
	c, scope := p.w.clientAndScope(cluster)
	return c.FenceStatefulSet(ctx, scope.Namespace, pool, epoch)
}
