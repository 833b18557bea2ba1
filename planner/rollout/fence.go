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

// ErrNoMajority is the error of a run that does not hold the Leases of a majority of the lock quorum.
var ErrNoMajority = errors.New("to hold the deployment lock, quorate must hold a Lease in a majority of regions")

// convene determines the lock quorum, and takes the next epoch if this run holds a majority of its Leases. From then on, an earlier run's
// writes that are based on older reads fail.
//
// A run may crash between any two writes, so the order matters, as in Paxos: a majority first stores the epoch, then the current quorum,
// then each reconfiguration ([regions.Electorate]) before the next. TestNoTwoMajorities checks this order.
func (x *execution) convene(ctx context.Context, having []string) error {
	if x.Fence == nil {
		x.lock.elect(regions.Standing{Electorate: regions.Electorate{Voters: having}}, 0)
		return nil
	}
	return convention{x, having}.convene(ctx)
}

// convention checks whether the Leases that a run holds are a majority of the lock quorum.
type convention struct {
	*execution
	having []string
}

func (c convention) convene(ctx context.Context) error {
	terms, epoch, err := c.readTerms(ctx)
	if err != nil {
		return err
	}
	told := map[string]regions.Electorate{}
	for cluster, term := range terms {
		told[cluster] = term.Electorate
	}
	standing := regions.StandsOr(c.Topology, told, c.Work.Term.Electorate)
	if !c.carried(standing, c.having) {
		return c.noMajority(standing)
	}
	err = c.tellTerms(ctx, standing, func(cluster string) regions.Term {
		return regions.Term{Epoch: epoch, Electorate: terms[cluster].Electorate}
	})
	if err == nil && !standing.Open {
		standing.Electorate, err = c.move(ctx, standing.Electorate.Named(epoch), epoch)
	}
	if err != nil {
		return err
	}
	c.lock.elect(c.deciding(standing), epoch)
	return c.markSets(ctx, epoch)
}

// move rewrites the current quorum under the new epoch, and then moves it step by step to the topology's voters, as long as this run
// holds a majority of each configuration.
func (c convention) move(ctx context.Context, now regions.Electorate, epoch int) (regions.Electorate, error) {
	for next, done := now, false; !done && c.carried(regions.Standing{Electorate: next}, c.having); {
		now = next
		next, done = now.Toward(regions.Voters(c.Topology))
		err := c.tellTerms(ctx, regions.Standing{Electorate: now}, func(string) regions.Term {
			return regions.Term{Epoch: epoch, Electorate: now}
		})
		if err != nil || len(c.givenUp()) > 0 {
			return now, err // with excluded regions, a run may proceed but not change the quorum
		}
	}
	return now, nil
}

// noMajority names the voters, and says if only one cluster has recorded them.
func (c convention) noMajority(standing regions.Standing) error {
	decides := c.deciding(standing)
	lacking, alone := decides.Lacking(c.has), ""
	if lacking != decides.Beside && standing.By != "" {
		alone = " (as recorded only in " + standing.By + ")"
	}
	return fmt.Errorf("%w. This run holds the Lease only in %s. The clusters that count towards the majority are %s%s", ErrNoMajority,
		strings.Join(c.having, ", "), strings.Join(lacking.Voters, ", "), alone)
}

func (c convention) has(cluster string) bool { return slices.Contains(c.having, cluster) }

// readTerms reads the terms from the held Leases, and returns the epoch for this run.
func (c convention) readTerms(ctx context.Context) (map[string]regions.Term, int, error) {
	terms := make([]regions.Term, len(c.having))
	group, ctx := c.Clock.GroupWithContext(ctx)
	for i, cluster := range c.having {
		group.Go(func() (err error) {
			terms[i], err = c.Fence.Term(ctx, cluster, c.Run)
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, 0, fmt.Errorf("cannot read the members of the lock quorum: %w", err)
	}
	known, epochs := map[string]regions.Term{}, []int{}
	for i, cluster := range c.having {
		known[cluster] = terms[i]
		epochs = append(epochs, terms[i].Epoch)
	}
	return known, max(c.Work.Term.Epoch, regions.LatestEpoch(epochs)) + 1, nil
}

// deciding returns the quorum without the regions that the user excluded.
func (c convention) deciding(e regions.Standing) regions.Standing {
	return e.Without(planner.ClustersOf(c.Topology, c.givenUp()))
}

// givenUp returns the regions whose votes the run ignores. A run that only removes lost clusters needs a regular majority so that it can
// revoke their votes, because they cannot be named afterwards.
func (c convention) givenUp() []string {
	if len(c.plan.Untouched()) > 0 && len(c.plan.Away()) == 0 {
		return nil
	}
	return c.plan.Without
}

func (c convention) carried(e regions.Standing, having []string) bool {
	return c.deciding(e).Carries(func(cluster string) bool { return slices.Contains(having, cluster) })
}

// tellTerms writes a term into each held Lease. It fails unless a majority of the quorum accepts it.
func (c convention) tellTerms(ctx context.Context, decide regions.Standing, term func(cluster string) regions.Term) error {
	errs := make([]error, len(c.having))
	group := c.Clock.Group()
	for i, cluster := range c.having {
		group.Go(func() error { errs[i] = c.Fence.SetTerm(ctx, cluster, c.Run, term(cluster)); return nil })
	}
	_ = group.Wait() // errors are in errs
	var took []string
	for i, cluster := range c.having {
		if errs[i] == nil {
			took = append(took, cluster)
		}
	}
	if !c.carried(decide, took) {
		return fmt.Errorf("cannot acquire the deployment lock in a majority of regions: %w", errors.Join(errs...))
	}
	return nil
}

// markSets marks every StatefulSet that the run may change, before it reads any.
func (c convention) markSets(ctx context.Context, epoch int) error {
	if !slices.ContainsFunc(c.plan.Steps, touchesSets) {
		return nil
	}
	group, ctx := c.Clock.GroupWithContext(ctx)
	group.SetLimit(applyParallel * len(c.clusters()))
	for _, cluster := range c.clusters() {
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

func touchesSets(s planner.Step) bool {
	return s.Payload.Pool != "" || slices.ContainsFunc(s.Payload.Objects, func(ref regions.ObjectRef) bool { return ref.Is("StatefulSet") })
}

// overtaken gives up the lock if a StatefulSet has the epoch of a later run.
func (l *lock) overtaken(v view) {
	if l.epoch() == 0 {
		return
	}
	for _, state := range v.all() {
		for _, set := range state.StatefulSets {
			if regions.LaterEpoch(set.Epoch, l.epoch()) {
				l.end(fmt.Errorf("a newer run of quorate has taken over StatefulSet %s in %s", set.Name, state.Cluster))
				return
			}
		}
	}
}
