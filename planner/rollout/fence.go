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

// Fence keeps runs apart where Leases alone would not: a process that was delayed, or whose clock is slow, may write
// after its Leases have expired.
type Fence interface {
	// Term reads the term in the Lease of a cluster, which the holder must have.
	Term(ctx context.Context, cluster, holder string) (regions.Term, error)
	// SetTerm writes a term into that Lease.
	SetTerm(ctx context.Context, cluster, holder string, term regions.Term) error
	// Mark gives a StatefulSet the epoch of this run and a new resourceVersion. It fails if a later run has marked the
	// set.
	Mark(ctx context.Context, cluster, pool string, epoch int) error
}

// ErrNoMajority is the error of a run that does not have the Leases of most voting clusters.
var ErrNoMajority = errors.New("to hold the deployment lock, quorate must hold a Lease in a majority of regions")

// convene finds out which clusters decide who runs, and takes the next epoch once this run has the Leases of most of
// them. From then on, what an earlier run decides on an older picture fails.
//
// Runs may die while they tell the clusters, so the order matters, as in Paxos: first most clusters learn the epoch,
// then which electorate stands, then each move to another one (regions.Electorate), which most must know before the
// next. TestNoTwoMajorities checks that order.
func (x *execution) convene(ctx context.Context, having []string) error {
	if x.Fence == nil {
		x.lock.elect(regions.Standing{Electorate: regions.Electorate{Voters: having}}, 0)
		return nil
	}
	return convention{x, having}.convene(ctx)
}

// convention is a run that has the Leases of some clusters, and asks whether they are most of those that decide.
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

// move names the present electorate anew, and then moves step by step to the voters that the topology wants, as long as
// this run has the Leases of most voters of each.
func (c convention) move(ctx context.Context, now regions.Electorate, epoch int) (regions.Electorate, error) {
	for next, done := now, false; !done && c.carried(regions.Standing{Electorate: next}, c.having); {
		now = next
		next, done = now.Toward(regions.Voters(c.Topology))
		err := c.tellTerms(ctx, regions.Standing{Electorate: now}, func(string) regions.Term {
			return regions.Term{Epoch: epoch, Electorate: now}
		})
		if err != nil || len(c.givenUp()) > 0 {
			return now, err // less than a majority may run this once, but not change who decides
		}
	}
	return now, nil
}

// noMajority says of which voters this run has too few Leases, and whether a single cluster alone names them as voters.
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

// readTerms reads the terms in the Leases that this run has, and returns the epoch that the run takes.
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

// deciding is the electorate without the regions that people gave up for this run.
func (c convention) deciding(e regions.Standing) regions.Standing {
	return e.Without(planner.ClustersOf(c.Topology, c.givenUp()))
}

// givenUp returns the regions whose votes the run does without. One that only takes lost clusters out needs a majority like any other, so
// that it can take their votes away: afterwards nobody could name them any more.
func (c convention) givenUp() []string {
	if len(c.plan.Untouched()) > 0 && len(c.plan.Away()) == 0 {
		return nil
	}
	return c.plan.Without
}

func (c convention) carried(e regions.Standing, having []string) bool {
	return c.deciding(e).Carries(func(cluster string) bool { return slices.Contains(having, cluster) })
}

// tellTerms writes a term into each Lease that this run has. It fails unless most of those that decide take it.
func (c convention) tellTerms(ctx context.Context, decide regions.Standing, term func(cluster string) regions.Term) error {
	errs := make([]error, len(c.having))
	group := c.Clock.Group()
	for i, cluster := range c.having {
		group.Go(func() error { errs[i] = c.Fence.SetTerm(ctx, cluster, c.Run, term(cluster)); return nil })
	}
	_ = group.Wait() // each fills its own slot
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

// markSets marks every StatefulSet that the run may touch, before it looks at any.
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

// overtaken ends the run if a StatefulSet has the mark of a later run.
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
