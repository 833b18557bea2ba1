package fleet

import (
	"context"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

type fencePort struct{ *run }

func (p fencePort) Term(ctx context.Context, cluster, holder string) (regions.Term, error) {
	var term regions.Term
	c := p.clusters[cluster]
	err := p.write(ctx, c, "term", func() error {
		if c.lease.holder != holder {
			return takenLease{c.lease.holder}
		}
		term = c.term
		return nil
	})
	return term, err
}

func (p fencePort) SetTerm(ctx context.Context, cluster, holder string, term regions.Term) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "set-term", func() error {
		if c.lease.holder != holder {
			return takenLease{c.lease.holder}
		}
		if regions.LaterEpoch(c.term.Epoch, term.Epoch) {
			p.violation("run %s took lock epoch %d in %s, which had already seen epoch %d", p.id, term.Epoch, cluster, c.term.Epoch)
		}
		c.term, p.epoch = term, term.Epoch
		p.ballots++
		return nil
	})
}

// Mark does not change the spec, so it triggers no reconciliation.
func (p fencePort) Mark(ctx context.Context, cluster, pool string, epoch int) error {
	c := p.clusters[cluster]
	return p.write(ctx, c, "mark", func() error {
		s := c.sets[pool]
		if s == nil {
			return nil
		}
		if regions.LaterEpoch(s.epoch, epoch) {
			return takenLease{"a newer run"}
		}
		s.epoch = epoch
		s.version = s.touch()
		return nil
	})
}

// electorate returns the lock's voters according to all Leases and state ConfigMaps. A run has to discover them.
func (f *Fleet) electorate() regions.Standing { return regions.StandingNow(f.topology, f.states()) }

// locks checks the invariant of every write: the run holds the Leases of a majority of the lock quorum.
func (r *run) locks(cluster, op string) {
	if now := (moment{r.changes, r.ballots}); r.locked.at == now && r.now().Before(r.locked.until) {
		return // the cached result is still valid
	}
	until := r.now().Add(r.opts.leaseTTL)
	mine := func(name string) bool {
		l := r.clusters[name].lease
		has := l.belongsTo(r.id, r.now())
		if ends := l.renewed.Add(l.ttl); has && ends.Before(until) {
			until = ends
		}
		return has
	}
	if !r.electorate().Without(planner.ClustersOf(r.topology, r.without)).Carries(mine) {
		r.violation("%s in %s by run %s, which did not hold the Leases of a majority of regions", op, cluster, r.id)
		return
	}
	r.locked = grip{moment{r.changes, r.ballots}, until}
}

func (r *run) present() []string {
	var out []string
	for _, name := range r.names() {
		if !r.away[name] {
			out = append(out, name)
		}
	}
	return out
}
