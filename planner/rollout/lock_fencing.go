package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// Fence separates runs where Leases alone cannot: a delayed process, or one with a slow clock, may write after its Leases have expired.
type Fence interface {
	// Term reads the term from a cluster's Lease, which holder must hold.
	Term(ctx context.Context, cluster, holder string) (regions.Term, error)
	// SetTerm writes a term into that Lease.
	SetTerm(ctx context.Context, cluster, holder string, term regions.Term) error
	// Mark annotates a StatefulSet with the run's epoch, which changes its resourceVersion. It fails if a later run has marked it.
	Mark(ctx context.Context, cluster, pool string, epoch int) error
}

// ErrNoLockQuorum is the error of a run that does not hold the Leases of a majority of the lock quorum.
var ErrNoLockQuorum = errors.New("to hold the deployment lock, quorate must hold a Lease in a majority of regions")

// establishEpoch determines the lock quorum, and takes the next epoch if this run holds a majority of its Leases. From then on, an
// earlier run's writes that are based on older reads fail.
//
// A run may crash between any two writes, so the order matters, as in Paxos: a majority first stores the epoch, then the current quorum,
// then each reconfiguration ([regions.LockQuorum]) before the next. TestLockMajoritiesAlwaysIntersect checks this order.
func (x *planExecution) establishEpoch(ctx context.Context, held []string) error {
	if x.declaresClustersLost() {
		return lockElection{x, held}.runUnanimousElection(ctx)
	}
	return lockElection{x, held}.runElection(ctx)
}

// lockElection checks whether the Leases that a run holds are a majority of the lock quorum.
type lockElection struct {
	*planExecution
	heldLeases []string
}

func (c lockElection) runElection(ctx context.Context) error {
	terms, epoch, err := c.readTerms(ctx)
	if err != nil {
		return err
	}
	recorded := map[string]regions.LockQuorum{}
	for cluster, term := range terms {
		recorded[cluster] = term.Quorum
	}
	quorum := regions.ResolveLockQuorumOrRecorded(c.Topology, recorded, c.RunConfig.Term.Quorum)
	if !c.hasMajority(quorum, c.heldLeases) {
		return c.noQuorumError(quorum)
	}
	if c.isDrain { // it writes no object that an epoch could fence, and leaves the voters to the runs
		c.lock.setQuorum(quorum, 0)
		return nil
	}
	err = c.writeTerms(ctx, quorum, func(cluster string) regions.Term {
		return regions.Term{Epoch: epoch, Quorum: terms[cluster].Quorum}
	})
	if err == nil && !quorum.Open {
		quorum.LockQuorum, err = c.reconfigureQuorum(ctx, quorum.LockQuorum.WithEpoch(epoch), epoch)
	}
	if err != nil {
		return err
	}
	c.lock.setQuorum(c.effectiveQuorum(quorum), epoch)
	return c.fenceStatefulSets(ctx, epoch)
}

// reconfigureQuorum rewrites the current quorum under the new epoch, and then moves it step by step to the topology's voters, as long as
// this run holds a majority of each configuration.
func (c lockElection) reconfigureQuorum(ctx context.Context, current regions.LockQuorum, epoch int) (regions.LockQuorum, error) {
	for next, done := current, false; !done && c.hasMajority(regions.EffectiveLockQuorum{LockQuorum: next}, c.heldLeases); {
		current = next
		next, done = current.NextTransition(regions.DeclaredLockVoters(c.Topology))
		err := c.writeTerms(ctx, regions.EffectiveLockQuorum{LockQuorum: current}, func(string) regions.Term {
			return regions.Term{Epoch: epoch, Quorum: current}
		})
		if err != nil || len(c.excludedRegions()) > 0 {
			return current, err // with excluded regions, a run may proceed but not change the quorum
		}
	}
	return current, nil
}

// noQuorumError names the voters, and says if only one cluster has recorded them.
func (c lockElection) noQuorumError(quorum regions.EffectiveLockQuorum) error {
	voters := c.effectiveQuorum(quorum)
	lacking, alone := voters.UnmetQuorum(c.holdsLease), ""
	if lacking != voters.Second && quorum.By != "" {
		alone = " (as recorded only in " + quorum.By + ")"
	}
	return fmt.Errorf("%w. This run holds the Lease only in %s. The clusters that count towards the majority are %s%s", ErrNoLockQuorum,
		strings.Join(c.heldLeases, ", "), strings.Join(lacking.Voters, ", "), alone)
}

func (c lockElection) holdsLease(cluster string) bool { return slices.Contains(c.heldLeases, cluster) }

// readTerms reads the terms from the held Leases, and returns the epoch for this run.
func (c lockElection) readTerms(ctx context.Context) (map[string]regions.Term, int, error) {
	terms := make([]regions.Term, len(c.heldLeases))
	group, ctx := c.Clock.GroupWithContext(ctx)
	for i, cluster := range c.heldLeases {
		group.Go(func() (err error) {
			terms[i], err = c.Fence.Term(ctx, cluster, c.Run)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, 0, fmt.Errorf("cannot read the members of the lock quorum: %w", err)
	}
	known, epochs := map[string]regions.Term{}, []int{}
	for i, cluster := range c.heldLeases {
		known[cluster] = terms[i]
		epochs = append(epochs, terms[i].Epoch)
	}
	return known, max(c.RunConfig.Term.Epoch, regions.LatestEpoch(epochs)) + 1, nil
}

// effectiveQuorum returns the quorum without the regions that the user excluded.
func (c lockElection) effectiveQuorum(e regions.EffectiveLockQuorum) regions.EffectiveLockQuorum {
	return e.WithoutClusters(planner.ClustersInRegions(c.Topology, c.excludedRegions()))
}

// excludedRegions returns the regions whose votes the run ignores. A run that only removes lost clusters needs a regular majority so that
// it can revoke their votes, because they cannot be named afterwards.
func (c lockElection) excludedRegions() []string {
	if len(c.plan.UntouchedRemovedClusters()) > 0 && len(c.plan.UnavailableClusters()) == 0 {
		return nil
	}
	return c.plan.ExcludedRegions
}

func (c lockElection) hasMajority(e regions.EffectiveLockQuorum, held []string) bool {
	return c.effectiveQuorum(e).HasMajority(func(cluster string) bool { return slices.Contains(held, cluster) })
}

// writeTerms writes a term into each held Lease. It fails unless a majority of the quorum accepts it.
func (c lockElection) writeTerms(ctx context.Context, quorum regions.EffectiveLockQuorum, term func(cluster string) regions.Term) error {
	errs := make([]error, len(c.heldLeases))
	group := c.Clock.Group()
	for i, cluster := range c.heldLeases {
		group.Go(func() error { errs[i] = c.Fence.SetTerm(ctx, cluster, c.Run, term(cluster)); return nil })
	}
	_ = group.Wait() // errors are in errs
	var accepted []string
	for i, cluster := range c.heldLeases {
		if errs[i] == nil {
			accepted = append(accepted, cluster)
		}
	}
	if !c.hasMajority(quorum, accepted) {
		return fmt.Errorf("cannot acquire the deployment lock in a majority of regions: %w", errors.Join(errs...))
	}
	return nil
}

// fenceStatefulSets marks every StatefulSet that the run may change, before it reads any.
func (c lockElection) fenceStatefulSets(ctx context.Context, epoch int) error {
	if !slices.ContainsFunc(c.plan.Steps, touchesStatefulSets) {
		return nil
	}
	group, ctx := c.Clock.GroupWithContext(ctx)
	group.SetLimit(maxParallelWrites * len(c.activeClusters()))
	for _, cluster := range c.activeClusters() {
		declared, _ := c.Topology.ClusterByName(cluster)
		for _, pool := range c.Topology.Pools(declared) {
			group.Go(func() error {
				if err := c.Fence.Mark(ctx, cluster, pool.Name, epoch); err != nil {
					return fmt.Errorf("cannot annotate StatefulSet %s in %s as locked by this run: %w", pool.Name, cluster, err)
				}
				return nil
			})
		}
	}
	return group.Wait()
}

func touchesStatefulSets(s planner.Step) bool {
	return s.Payload.Pool != "" || slices.ContainsFunc(s.Payload.Objects,
		func(ref regions.ObjectRef) bool { return ref.IsBuiltinKind("StatefulSet") })
}

// failIfFenced gives up the lock if a StatefulSet has the epoch of a later run.
func (l *deploymentLock) failIfFenced(v clusterSnapshot) {
	if l.currentEpoch() == 0 {
		return
	}
	for _, state := range v.sortedStates() {
		for _, sts := range state.StatefulSets {
			if regions.IsLaterEpoch(sts.Epoch, l.currentEpoch()) {
				l.markLost(fmt.Errorf("a newer run of quorate has taken over StatefulSet %s in %s", sts.Name, state.Cluster))
				return
			}
		}
	}
}
