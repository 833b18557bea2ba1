package fleet

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// service keeps account, from a loss on, of whether the database has a quorum.
type service struct {
	*Fleet
	known   int              // the count of falls at the last look
	least   regions.Exposure // what could fail at the worst moment
	outage  time.Time        // there has been no quorum since; zero: there is one
	without time.Duration    // how long there was none before that
}

// serve begins an account, unless the database has no data or no quorum yet.
func (f *Fleet) serve() {
	if !f.database.initialised || !f.exposure().Available() {
		return
	}
	f.service = &service{Fleet: f, known: -1, least: f.exposure()}
}

// exposure is what could really fail now: clusters that do not answer count as well, and members without a vote do not.
func (f *Fleet) exposure() regions.Exposure {
	members := regions.MembersNow(f.topology, f.states(), regions.UnaskedStay)
	members.Layout.Replication = regions.Kinds(f.rules)
	members.Layout.Members = slices.DeleteFunc(members.Layout.Members, func(m regions.Member) bool {
		own := f.database.roll.of(m.ID)
		return own != nil && own.learner ||
			own == nil && slices.ContainsFunc(f.database.roll, func(e *entry) bool { return e.replica == m.ID })
	})
	for _, e := range f.database.roll {
		if e.leaving && f.database.lives(e) { // it votes until its copies have moved
			delete(members.Down, e.replica)
		}
	}
	return members.Exposure()
}

// count notes whether there is a quorum, if other replicas are down than at the last count.
func (s *service) count() {
	if s == nil || s.known == s.falls {
		return
	}
	s.known = s.falls
	now := s.exposure()
	if now.Slack < s.least.Slack {
		s.least = now
	}
	switch {
	case !now.Available() && s.outage.IsZero():
		s.logf("there is no quorum")
		s.outage = s.now()
	case now.Available() && !s.outage.IsZero():
		s.logf("there is a quorum")
		s.without += s.since(s.outage)
		s.outage = time.Time{}
	}
}

// withoutQuorum is how long the database had none, from the beginning of the account until now.
func (f *Fleet) withoutQuorum() time.Duration {
	switch {
	case f.service == nil:
		return 0
	case f.outageNow():
		return f.service.without + f.since(f.service.outage)
	}
	return f.service.without
}

// outageNow tells whether a loss has cost the quorum.
func (f *Fleet) outageNow() bool { return f.service != nil && !f.service.outage.IsZero() }
