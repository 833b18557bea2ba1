package regions

import (
	"slices"
	"strings"
	"time"
)

// quorumOfAllHistories gives a vote to every cluster that has a run history.
func quorumOfAllHistories(states []ClusterState) StateQuorum {
	var v StateQuorum
	for _, s := range states {
		if s.Stored.Runs != "" {
			v.clusters = append(v.clusters, s.Cluster)
		}
	}
	return v
}

// RecordedRuns returns the runs, newest first, each as a majority of clusters recorded it. A run without a majority has Unconfirmed set,
// and must not drive decisions. On error it still returns the readable runs.
func (v StateQuorum) RecordedRuns(states []ClusterState, now time.Time) ([]KnownRun, error) {
	out, err := KnownRuns(states, now)
	reports := map[string][]clusterRunReport{}
	var responders []string
	for _, s := range states {
		if !slices.Contains(v.clusters, s.Cluster) {
			continue
		}
		if s.Stored.Exists {
			responders = append(responders, s.Cluster)
		}
		runs, _ := s.Stored.Runs.List() // corrupt entries are already in err
		for _, run := range runs {
			reports[run.ID] = append(reports[run.ID], clusterRunReport{s.Cluster, run})
		}
	}
	for i := range out {
		v.resolveRunByMajority(&out[i], reports[out[i].ID], responders)
	}
	slices.SortStableFunc(out, compareNewestFirst)
	return out, err
}

// confirmedRuns returns the runs that a majority of clusters agree on.
func (v StateQuorum) confirmedRuns(states []ClusterState, now time.Time) []KnownRun {
	runs, _ := v.RecordedRuns(states, now) // corrupt entries are skipped
	return slices.DeleteFunc(runs, func(r KnownRun) bool { return r.Unconfirmed != "" })
}

// clusterRunReport is one cluster's entry for a run.
type clusterRunReport struct {
	cluster string
	run     RunRecord
}

// resolveRunByMajority sets the run's identity and outcome to what a majority of clusters recorded.
func (v StateQuorum) resolveRunByMajority(r *KnownRun, reports []clusterRunReport, responders []string) {
	agree := func(same func(a, b RunRecord) bool) (run RunRecord, by []string) {
		most, _ := mostCommon(reports, func(a, b clusterRunReport) bool { return same(a.run, b.run) })
		for _, other := range reports {
			if same(most.run, other.run) {
				by = append(by, other.cluster)
			}
		}
		return most.run, by
	}
	run, by := agree(isSameRun)
	if !v.IsMajority(by) {
		slices.Sort(by)
		r.Denied = v.IsMajority(slices.DeleteFunc(slices.Clone(responders), func(c string) bool { return slices.Contains(by, c) }))
		r.Unconfirmed = "it is not recorded in a majority of clusters"
		if len(by) > 0 {
			r.Unconfirmed = "it is recorded only in " + strings.Join(by, ", ")
		}
		return
	}
	merged := r.RunRecord
	r.RunRecord = run
	r.Updated, r.Done, r.Step = merged.Updated, merged.Done, merged.Step
	end, by := agree(func(a, b RunRecord) bool {
		return isSameRun(a, run) && isSameRun(b, run) && a.Outcome == b.Outcome && a.IsIncomplete == b.IsIncomplete
	})
	if !v.IsMajority(by) { // no majority has recorded the outcome yet
		end, r.Unheard = merged, true
	}
	r.Ended, r.Outcome, r.Reason, r.WasUnreachable, r.IsIncomplete = end.Ended, end.Outcome, end.Reason, end.WasUnreachable,
		end.IsIncomplete
}

// isSameRun reports whether two entries describe the same run, ignoring its progress.
func isSameRun(a, b RunRecord) bool {
	return a.ID == b.ID && a.Started.Equal(b.Started) && a.Topology == b.Topology && a.StatefulSetsDigest == b.StatefulSetsDigest &&
		a.Reverts == b.Reverts &&
		a.Before == b.Before
}
