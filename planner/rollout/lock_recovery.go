package rollout

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// declaresClustersLost reports whether the run needs the Lease of every remaining cluster, instead of a majority that may no longer
// exist (docs/decisions/membership-and-recovery.md).
func (x *planExecution) declaresClustersLost() bool {
	return x.plan.Recovery != nil && len(x.plan.Recovery.Lost) > 0
}

// clustersToLock includes the lost clusters that the run fences, so that no run on their side starts their replicas meanwhile.
func (x *planExecution) clustersToLock() []string {
	clusters := x.plan.ReachableClusters()
	if x.plan.Recovery != nil {
		clusters = slices.Concat(clusters, x.plan.Recovery.Stopped)
	}
	return lists.SortedUnique(clusters)
}

// runUnanimousElection takes the next epoch if the run holds the Lease of every remaining cluster. It leaves the recorded lock quorum
// unchanged, so other runs still need the lost clusters until resetLockStep has run.
func (c lockElection) runUnanimousElection(ctx context.Context) error {
	remaining := c.plan.ReachableClusters()
	if missing := lists.Difference(remaining, c.heldLeases); len(missing) > 0 {
		return fmt.Errorf("this run needs the deployment lock's Lease in every remaining cluster, but another run holds it in %s. Check "+
			"the Leases with `quorate lock`", strings.Join(missing, ", "))
	}
	terms, epoch, err := c.readTerms(ctx)
	if err != nil {
		return err
	}
	for _, cluster := range remaining {
		if err := c.Fence.SetTerm(ctx, cluster, c.Run, regions.Term{Epoch: epoch, Quorum: terms[cluster].Quorum}); err != nil {
			return fmt.Errorf("cannot acquire the deployment lock in %s: %w", cluster, err)
		}
	}
	c.lock.requireAll(remaining, epoch)
	return c.fenceStatefulSets(ctx, epoch)
}

// requireAll makes the lock depend on each of these Leases.
func (l *deploymentLock) requireAll(clusters []string, epoch int) {
	l.setQuorum(regions.EffectiveLockQuorum{LockQuorum: regions.LockQuorum{Voters: clusters}}, epoch)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.unanimous = true
}

// isHeldBy reports whether the Leases for which has returns true are enough. The caller must hold mu.
func (l *deploymentLock) isHeldBy(has func(cluster string) bool) bool {
	return l.quorum.HasMajority(has) && (!l.unanimous || !slices.ContainsFunc(l.quorum.Voters, func(c string) bool { return !has(c) }))
}

// resetLockStep makes the remaining clusters the lock quorum, without the agreement of the previous voters.
type resetLockStep struct{ stepBase }

func (s resetLockStep) performStep(ctx context.Context) error {
	epoch := s.run.lock.currentEpoch()
	term := regions.Term{Epoch: epoch, Quorum: regions.LockQuorum{Voters: regions.DeclaredLockVoters(s.run.Topology)}.WithEpoch(epoch)}
	return s.pollAllClusters(ctx, s.waitTimeout(), func(ctx context.Context, seen clusterSnapshot) error {
		if err := s.journalIntent(ctx, s.step.Summary, seen); err != nil {
			return err
		}
		for _, cluster := range s.run.activeClusters() {
			if err := s.run.lock.checkHeld(); err != nil {
				return err
			}
			if err := s.run.Fence.SetTerm(ctx, cluster, s.run.Run, term); err != nil {
				return fmt.Errorf("cannot write the lock quorum to the Lease in %s: %w", cluster, err)
			}
		}
		return nil
	})
}
