package regions

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// KnownRun is a run, merged from the histories of all clusters.
type KnownRun struct {
	RunRecord
	// Alive is true if no outcome is recorded and the run still renews its Lease.
	Alive bool
	// Changes are the run's planned changes (see FillRunChanges).
	Changes []Change `json:"-"`
	// Progress has the stage of each change; nil if not recorded.
	Progress map[Change]ChangeProgress `json:"-"`
	// Unconfirmed describes which clusters recorded the run, if a majority does not agree on it (StateQuorum.RecordedRuns).
	Unconfirmed string `json:"-"`

	// Denied is true if a majority of clusters have no such run, so it is treated as never having happened.
	Denied bool `json:"-"`
	// Unheard is true if no majority of clusters recorded its outcome.
	Unheard bool `json:"-"`
}

// Succeeded reports whether a majority of clusters recorded that the run finished and updated all replicas.
func (r KnownRun) Succeeded() bool {
	return r.Unconfirmed == "" && !r.Unheard && r.RunRecord.succeeded()
}

func compareNewestFirst(a, b KnownRun) int {
	return cmp.Or(b.Started.Compare(a.Started), cmp.Compare(b.ID, a.ID))
}

// KnownRuns returns the runs that any cluster recorded, newest first, using the most up-to-date entry for each. On error it still returns
// the readable runs.
func KnownRuns(states []ClusterState, now time.Time) ([]KnownRun, error) {
	var out []KnownRun
	var problems error
	for _, s := range states {
		runs, err := s.Stored.Runs.List()
		if err != nil {
			problems = errors.Join(problems, fmt.Errorf("cluster %s: %w", s.Cluster, err))
		}
		for _, run := range runs {
			out = append(out, KnownRun{RunRecord: run})
		}
	}
	slices.SortStableFunc(out, func(a, b KnownRun) int {
		return cmp.Or(cmp.Compare(a.ID, b.ID), a.CompareFreshness(b.RunRecord))
	})
	out = slices.CompactFunc(out, func(a, b KnownRun) bool { return a.ID == b.ID })
	for i := range out {
		out[i].Alive = out[i].Outcome == "" && slices.ContainsFunc(states, func(s ClusterState) bool {
			return s.Lease.isHeldBy(out[i].ID, now)
		})
	}
	slices.SortStableFunc(out, compareNewestFirst)
	return out, problems
}

// isHeldBy reports whether the run holds the Lease and it has not expired.
func (l *LeaseState) isHeldBy(run string, now time.Time) bool {
	return l != nil && l.Holder == run && !l.IsExpired(now)
}

// State returns the run's outcome, "running" or "dead".
func (r KnownRun) State() string {
	switch {
	case r.Outcome != "":
		return string(r.Outcome)
	case r.Alive:
		return "running"
	}
	return "dead"
}

// Elapsed returns the run's duration so far, or for a dead run until its last write.
func (r KnownRun) Elapsed(now time.Time) time.Duration {
	switch {
	case r.Outcome != "":
		return r.Ended.Sub(r.Started)
	case r.Alive:
		return now.Sub(r.Started)
	}
	return r.Updated.Sub(r.Started)
}
