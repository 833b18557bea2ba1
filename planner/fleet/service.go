package fleet

import (
	"slices"
	"time"

	"quorate.dev/quorate/regions"
)

// service measures how long the database has no quorum.
type service struct {
	*Fleet
	known   int // downChanges at the last update
	least   regions.Exposure
	outage  time.Time     // zero while there is a quorum
	without time.Duration // the total of earlier outages
}

// serve does nothing if the database has no data or no quorum yet.
func (f *Fleet) serve() {
	if !f.database.initialised || !f.exposure().Available() {
		return
	}
	f.service = &service{Fleet: f, known: -1, least: f.exposure()}
}

// exposure includes unreachable clusters, and excludes non-voting members.
func (f *Fleet) exposure() regions.Exposure {
	members := regions.MembersNow(f.topology, f.states(), regions.UnaskedStay)
	members.Layout.Replication = regions.Kinds(f.rules)
	members.Layout.Members = slices.DeleteFunc(members.Layout.Members, func(m regions.Member) bool {
		own := f.database.roll.of(m.ID)
		return own != nil && own.learner ||
			own == nil && slices.ContainsFunc(f.database.roll, func(e *entry) bool { return e.replica == m.ID })
	})
	for _, e := range f.database.roll {
		if e.leaving && f.database.lives(e) { // it votes until its range replicas have moved
			delete(members.Down, e.replica)
		}
	}
	return members.Exposure()
}

// count re-evaluates the quorum if the set of down replicas has changed.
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

// withoutQuorum returns how long the database has had no quorum since tracking started.
func (f *Fleet) withoutQuorum() time.Duration {
	switch {
	case f.service == nil:
		return 0
	case f.outageNow():
		return f.service.without + f.since(f.service.outage)
	}
	return f.service.without
}

func (f *Fleet) outageNow() bool { return f.service != nil && !f.service.outage.IsZero() }
