package regions

import (
	"slices"
	"strings"
	"time"
)

// everybody gives a vote to every cluster that has a run history.
func everybody(states []ClusterState) Votes {
	var v Votes
	for _, s := range states {
		if s.Record.Runs != "" {
			v.clusters = append(v.clusters, s.Cluster)
		}
	}
	return v
}

// Runs returns the runs, newest first, each as a majority of clusters recorded it. A run without a majority has Doubt set, and must not
// drive decisions. On error it still returns the readable runs.
func (v Votes) Runs(states []ClusterState, now time.Time) ([]KnownRun, error) {
	out, err := KnownRuns(states, now)
	told := map[string][]teller{}
	var asked []string
	for _, s := range states {
		if !slices.Contains(v.clusters, s.Cluster) {
			continue
		}
		if s.Record.Exists {
			asked = append(asked, s.Cluster)
		}
		runs, _ := s.Record.Runs.List() // corrupt entries are already in err
		for _, run := range runs {
			told[run.ID] = append(told[run.ID], teller{s.Cluster, run})
		}
	}
	for i := range out {
		v.believe(&out[i], told[out[i].ID], asked)
	}
	slices.SortStableFunc(out, newestRun)
	return out, err
}

// believed returns the runs that a majority of clusters agree on.
func (v Votes) believed(states []ClusterState, now time.Time) []KnownRun {
	runs, _ := v.Runs(states, now) // corrupt entries are skipped
	return slices.DeleteFunc(runs, func(r KnownRun) bool { return r.Doubt != "" })
}

// teller is one cluster's entry for a run.
type teller struct {
	cluster string
	run     RunRecord
}

// believe sets the run's identity and outcome to what a majority of clusters recorded.
func (v Votes) believe(r *KnownRun, told []teller, asked []string) {
	agree := func(same func(a, b RunRecord) bool) (run RunRecord, by []string) {
		most, _ := commonest(told, func(a, b teller) bool { return same(a.run, b.run) })
		for _, other := range told {
			if same(most.run, other.run) {
				by = append(by, other.cluster)
			}
		}
		return most.run, by
	}
	run, by := agree(sameRun)
	if !v.Most(by) {
		slices.Sort(by)
		r.Denied = v.Most(slices.DeleteFunc(slices.Clone(asked), func(c string) bool { return slices.Contains(by, c) }))
		r.Doubt = "it is not recorded in a majority of clusters"
		if len(by) > 0 {
			r.Doubt = "it is recorded only in " + strings.Join(by, ", ")
		}
		return
	}
	merged := r.RunRecord
	r.RunRecord = run
	r.Told, r.Done, r.Step = merged.Told, merged.Done, merged.Step
	end, by := agree(func(a, b RunRecord) bool {
		return sameRun(a, run) && sameRun(b, run) && a.Outcome == b.Outcome && a.Untried == b.Untried
	})
	if !v.Most(by) { // no majority has recorded the outcome yet
		end, r.Unheard = merged, true
	}
	r.Ended, r.Outcome, r.Reason, r.Silence, r.Untried = end.Ended, end.Outcome, end.Reason, end.Silence, end.Untried
}

// sameRun reports whether two entries describe the same run, ignoring its progress.
func sameRun(a, b RunRecord) bool {
	return a.ID == b.ID && a.Started.Equal(b.Started) && a.Topology == b.Topology && a.Sets == b.Sets && a.TakesBack == b.TakesBack &&
		a.Before == b.Before
}
