package regions

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/texts"
)

// RollbackTarget is the run and topology that a rollback restores.
type RollbackTarget struct {
	To   KnownRun // an earlier successful run, or the latest run if that is a rollback
	Text string   // the run's topology
	// Reverts is the digest of the StatefulSets that the rollback reverts. They must not be re-applied automatically.
	Reverts string
	// Unconfirmed describes which clusters recorded the run, if they are not a majority. The user must then confirm the target.
	Unconfirmed string
	// Begun is true if this run resumes an interrupted one that had recorded this target.
	Begun bool
	// Worked is true if a run with the reverted StatefulSets has succeeded before, so they are unlikely to have caused the failure.
	Worked bool
}

var errNoRollbackTarget = errors.New("there is nothing to roll back to: no earlier successful run in the history used different " +
	"StatefulSets, database parameters " +
	"or replica counts. To undo another kind of change, revert it in the topology file")

// FindRollbackTarget returns the named run, or else the latest successful run whose StatefulSets or replica counts differ from the last
// run's. After a rollback, finished or not, it returns the same target, so re-running the command does not roll back twice.
func FindRollbackTarget(states []ClusterState, run string, now time.Time, parse ParseFunc) (RollbackTarget, error) {
	return quorumOfAllHistories(states).FindRollbackTarget(states, run, now, parse)
}

// FindRollbackTarget is like the function of the same name, but uses only runs that a majority recorded, apart from a named run.
func (v StateQuorum) FindRollbackTarget(states []ClusterState, run string, now time.Time, parse ParseFunc) (RollbackTarget, error) {
	runs, _ := v.RecordedRuns(states, now) // corrupt entries are skipped
	countsDiffer := compareRecordedCounts(states, map[string]map[string]int{}, parse)
	if unsure := checkLatestRunConfirmed(runs); run == "" && unsure != nil {
		target, same := targetDespiteUnconfirmedRun(runs, countsDiffer)
		if !same {
			return RollbackTarget{}, unsure
		}
		return target.withRecordedTopology(runs, states)
	}
	certain := slices.DeleteFunc(slices.Clone(runs), func(r KnownRun) bool {
		return r.ID != run && (r.Topology == "" || r.Unconfirmed != "")
	})
	if len(certain) == 0 {
		return RollbackTarget{}, errNoRollbackTarget
	}
	target, err := selectRollbackTarget(certain, run, countsDiffer)
	switch {
	case errors.Is(err, errNoRollbackTarget):
		return RollbackTarget{}, unconfirmedTargetError(runs, certain[0])
	case err != nil:
		return RollbackTarget{}, err
	}
	return target.withRecordedTopology(certain, states)
}

// unconfirmedTargetError names a run that would be the target if a majority had recorded it, as when the last run added most of the
// clusters. Otherwise it returns errNoRollbackTarget.
func unconfirmedTargetError(runs []KnownRun, last KnownRun) error {
	for _, r := range runs {
		if r.Unconfirmed != "" && r.Topology != "" && r.succeeded() && r.StatefulSetsDigest != last.StatefulSetsDigest {
			return fmt.Errorf("cannot confirm the rollback target: run %s is the candidate, but %s. Review that run with `quorate "+
				"history RUN --topology` before you select it with `quorate rollback --to RUN`", texts.SafeValue(r.ID), r.Unconfirmed)
		}
	}
	return errNoRollbackTarget
}

// withRecordedTopology fills in Worked and Text.
func (w RollbackTarget) withRecordedTopology(runs []KnownRun, states []ClusterState) (RollbackTarget, error) {
	w.Worked = slices.ContainsFunc(runs, func(r KnownRun) bool { return r.Succeeded() && r.StatefulSetsDigest == w.Reverts })
	if w.Text = recordedTopologyText(states, w.To.Topology); w.Text == "" {
		return w, fmt.Errorf("the topology of run %s is no longer stored in the state ConfigMap. Choose a more recent run, or restore "+
			"that version of the topology file from version control", w.To.ID)
	}
	return w, nil
}

// selectRollbackTarget selects the named run, or the last known good one.
func selectRollbackTarget(runs []KnownRun, run string, countsDiffer replicaCountsDiffer) (target RollbackTarget, err error) {
	last := runs[0]
	if last.Unconfirmed != "" && len(runs) > 1 {
		last = runs[1]
	}
	target.Reverts = last.StatefulSetsDigest
	if run == "" {
		target.Reverts = cmp.Or(last.Reverts, last.StatefulSetsDigest)
		target.To, err = lastKnownGoodRun(runs, countsDiffer)
		return target, err
	}
	target.To, err = findSuccessfulRun(runs, run)
	if target.Unconfirmed = target.To.Unconfirmed; target.Unconfirmed == "" && target.To.Unheard {
		target.Unconfirmed = "its outcome is not recorded in the state ConfigMaps of a majority of clusters"
	}
	return target, err
}

// checkLatestRunConfirmed returns an error if the latest run is uncertain. The user must then name the target.
func checkLatestRunConfirmed(runs []KnownRun) error {
	known := slices.IndexFunc(runs, func(r KnownRun) bool { return r.Unconfirmed == "" && r.Topology != "" })
	for i, r := range runs {
		if r.Unconfirmed != "" && !r.Denied && r.Topology != "" && (known < 0 || i < known) {
			return fmt.Errorf("cannot confirm that %s is the latest run: %s. Select the rollback target yourself with `quorate rollback "+
				"--to RUN`", texts.SafeValue(r.ID), r.Unconfirmed)
		}
	}
	return nil
}

// targetDespiteUnconfirmedRun handles a single run without a majority, such as a rollback that was killed as it started. It reports
// whether the target is the same with and without that run.
func targetDespiteUnconfirmedRun(runs []KnownRun, countsDiffer replicaCountsDiffer) (target RollbackTarget, same bool) {
	possible := slices.DeleteFunc(slices.Clone(runs), func(r KnownRun) bool { return r.Topology == "" || r.Denied })
	certain := slices.DeleteFunc(slices.Clone(possible), func(r KnownRun) bool { return r.Unconfirmed != "" })
	if len(certain) == 0 || len(possible) != len(certain)+1 {
		return target, false
	}
	for i := range possible {
		possible[i].Unconfirmed = ""
	}
	was, errWas := selectRollbackTarget(possible, "", countsDiffer)
	target, err := selectRollbackTarget(certain, "", countsDiffer)
	return target, err == nil && errWas == nil && was.Reverts == target.Reverts && was.To.Topology == target.To.Topology
}

// AutoRollbackTarget returns the automatic rollback target of a run that applies the StatefulSets with this digest: the latest successful
// run with different ones, or the target that an interrupted run with the same digest recorded.
func (v StateQuorum) AutoRollbackTarget(states []ClusterState, stsDigest string, now time.Time) (RollbackTarget, error) {
	runs := v.confirmedRuns(states, now)
	target, err := RollbackTarget{Reverts: stsDigest}, errNoRollbackTarget
	for _, r := range runs {
		if r.StatefulSetsDigest != stsDigest {
			break
		}
		if r.Before != "" && r.Outcome != OutcomeDone {
			target.To, err = findSuccessfulRun(runs, r.Before)
			target.Begun = err == nil
			break
		}
	}
	if !target.Begun {
		target.To, err = lastKnownGoodRun(append([]KnownRun{{RunRecord: RunRecord{StatefulSetsDigest: stsDigest}}}, runs...),
			ignoreReplicaCounts)
	}
	if err != nil {
		return target, err
	}
	return target.withRecordedTopology(runs, states)
}

func findSuccessfulRun(runs []KnownRun, id string) (KnownRun, error) {
	at := slices.IndexFunc(runs, func(r KnownRun) bool { return r.ID == id })
	switch {
	case at < 0:
		return KnownRun{}, fmt.Errorf("run %q is not in the run history. Check the run ID", id)
	case runs[at].Outcome != OutcomeDone:
		return KnownRun{}, fmt.Errorf("run %s did not succeed, so its topology is not known to work. Choose a run that succeeded", id)
	case runs[at].IsIncomplete:
		return KnownRun{}, fmt.Errorf("run %s skipped some replicas because a cluster was unreachable, so its topology is not known to "+
			"work. Choose a run that updated all replicas", id)
	}
	return runs[at], nil
}

// lastKnownGoodRun returns the latest successful run that differs from runs[0] and has not been rolled back since.
func lastKnownGoodRun(runs []KnownRun, countsDiffer replicaCountsDiffer) (KnownRun, error) {
	last := runs[0]
	if last.Reverts != "" {
		return last, nil
	}
	reverted := map[string]bool{}
	var scaleRollback *KnownRun // set while skipping the runs that a scale-only rollback reverted
	for _, r := range runs {
		if scaleRollback != nil && r.StatefulSetsDigest == scaleRollback.StatefulSetsDigest && countsDiffer(r, *scaleRollback) {
			continue
		}
		if r.Succeeded() && !reverted[r.StatefulSetsDigest] && (r.StatefulSetsDigest != last.StatefulSetsDigest || countsDiffer(r, last)) {
			return r, nil
		}
		if scaleRollback = nil; r.IsScaleOnlyRollback() {
			scaleRollback = &r
			continue
		}
		reverted[r.Reverts] = true
	}
	return KnownRun{}, errNoRollbackTarget
}

// LatestTopology returns the stored topology of the latest run that succeeded and updated all replicas, or else of the latest run.
func LatestTopology(states []ClusterState, now time.Time) (RollbackTarget, bool) {
	return quorumOfAllHistories(states).LatestTopology(states, now)
}

// LatestTopology is like the function of the same name, but uses only runs that a majority recorded.
func (v StateQuorum) LatestTopology(states []ClusterState, now time.Time) (RollbackTarget, bool) {
	var latest RollbackTarget
	for _, r := range v.confirmedRuns(states, now) {
		text := recordedTopologyText(states, r.Topology)
		if text != "" && (latest.Text == "" || r.Succeeded()) {
			latest = RollbackTarget{To: r, Text: text}
		}
		if latest.To.Succeeded() {
			break
		}
	}
	return latest, latest.Text != ""
}

// TopologyOfRun returns the text of a run's topology, or "" if it is not stored.
func TopologyOfRun(states []ClusterState, run string, now time.Time) string {
	runs, _ := KnownRuns(states, now) // corrupt entries are skipped
	if at := slices.IndexFunc(runs, func(r KnownRun) bool { return r.ID == run }); at >= 0 {
		return recordedTopologyText(states, runs[at].Topology)
	}
	return ""
}

func recordedTopologyText(states []ClusterState, id string) string {
	for _, s := range states {
		if text := s.Stored.Topologies.TextByID(id); text != "" {
			return text
		}
	}
	return majorityRedactedText(states, id)
}

// FindRollbackOf is like the function of the same name, but decides by majority. Without a majority either way, it returns the latest
// rollback that any cluster recorded, with Unconfirmed set.
func (v StateQuorum) FindRollbackOf(states []ClusterState, stsDigest string, now time.Time) *KnownRun {
	votes := v.countVotes(states, func(r *StateConfigMap) string {
		runs, _ := r.Runs.List()
		for _, run := range runs {
			switch stsDigest {
			case run.StatefulSetsDigest:
				return ""
			case run.Reverts:
				return run.ID
			}
		}
		return ""
	})
	id, hasMajority := votes.majorityValue()
	if hasMajority && id == "" {
		return nil
	}
	runs, _ := v.RecordedRuns(states, now) // corrupt entries are skipped
	for _, run := range runs {
		if _, recorded := votes.clustersByValue[run.ID]; !recorded || hasMajority && run.ID != id {
			continue
		}
		if run.Unconfirmed = ""; !hasMajority {
			run.Unconfirmed = votes.describeSplit(run.ID)
		}
		return &run
	}
	return nil
}
