package rollout

import (
	"context"
	"errors"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// memoryFence holds the term of each cluster's Lease.
type memoryFence struct {
	Fence
	terms map[string]regions.Term
}

func (f memoryFence) Term(_ context.Context, cluster, _ string) (regions.Term, error) {
	return f.terms[cluster], nil
}

func (f memoryFence) SetTerm(_ context.Context, cluster, _ string, term regions.Term) error {
	f.terms[cluster] = term
	return nil
}

// newRecoveryExecution returns a run in which a, b and c remain of seven voters. Of the lost clusters, it fences d.
func newRecoveryExecution(now *time.Time) (*planExecution, memoryFence) {
	voters := regions.LockQuorum{Epoch: 4, Version: 1, Voters: []string{"a", "b", "c", "d", "e", "f", "g"}}
	fence := memoryFence{terms: map[string]regions.Term{}}
	x := &planExecution{plan: &planner.Plan{Recovery: &planner.Recovery{Lost: voters.Voters[3:], Stopped: []string{"d"}}}}
	x.Fence, x.lock = fence, newDeploymentLock(func() time.Time { return *now }, time.Minute)
	for _, name := range voters.Voters[:3] {
		x.plan.Clusters = append(x.plan.Clusters, planner.ClusterView{Name: name, Reachable: true})
	}
	for _, name := range x.clustersToLock() {
		fence.terms[name] = regions.Term{Epoch: 4, Quorum: voters}
		x.lock.recordRenewal(name, *now)
	}
	return x, fence
}

func TestRecoveryNeedsTheLeaseOfEveryRemainingCluster(t *testing.T) {
	t.Parallel()
	now := time.Now()
	x, fence := newRecoveryExecution(&now)
	assert.DeepEqual(t, x.clustersToLock(), []string{"a", "b", "c", "d"})
	before := fence.terms["a"]

	assert.Assert(t, x.establishEpoch(t.Context(), []string{"a", "b", "d"}) != nil)
	assert.DeepEqual(t, fence.terms["a"], before)

	assert.NilError(t, x.establishEpoch(t.Context(), []string{"a", "b", "c"}))
	assert.NilError(t, x.lock.checkHeld())
	for _, name := range []string{"a", "b", "c"} { // other runs still need a majority of all seven
		assert.DeepEqual(t, fence.terms[name], regions.Term{Epoch: 5, Quorum: before.Quorum})
	}
}

func TestRecoveryLosesTheLockWithAnyRemainingLease(t *testing.T) {
	t.Parallel()
	for _, cluster := range []string{"c", "d"} {
		for _, expires := range []bool{false, true} {
			now := time.Now()
			x, _ := newRecoveryExecution(&now)
			assert.NilError(t, x.establishEpoch(t.Context(), x.clustersToLock()))
			now = now.Add(time.Minute)
			for _, name := range x.clustersToLock() {
				if name != cluster || !expires {
					x.lock.recordRenewal(name, now)
				}
			}
			if !expires {
				x.lock.recordLeaseLost(cluster, errors.New("another run holds the Lease"))
			}
			assert.Check(t, (x.lock.checkHeld() == nil) == (cluster == "d"), "Lease in %s, expired: %t", cluster, expires)
		}
	}
}
