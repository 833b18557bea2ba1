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
	c, scope := p.w.at(cluster)
	state, err := c.RenewLease(ctx, scope.Namespace, p.name(), p.request(holder), p.w.Now)
	if err != nil || state.Term == nil {
		return regions.Term{}, err
	}
	return *state.Term, nil
}

func (p fencePort) SetTerm(ctx context.Context, cluster, holder string, term regions.Term) error {
	c, scope := p.w.at(cluster)
	request := p.request(holder)
	request.Term = &term
	_, err := c.RenewLease(ctx, scope.Namespace, p.name(), request, p.w.Now)
	return err
}

func (p fencePort) Mark(ctx context.Context, cluster, pool string, epoch int) error {
	c, scope := p.w.at(cluster)
	return c.MarkStatefulSet(ctx, scope.Namespace, pool, epoch)
}
