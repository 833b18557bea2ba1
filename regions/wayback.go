package regions

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// WayBack is the run and topology that a rollback restores.
type WayBack struct {
	To   KnownRun // an earlier successful run, or the latest run if that is a rollback
	Text string   // the run's topology
	// Leaves is the digest of the StatefulSets that the rollback reverts. They must not be re-applied automatically.
	Leaves string
	// Doubt describes which clusters recorded the run, if they are not a majority. The user must then confirm the target.
	Doubt string
	// Begun is true if this run resumes an interrupted one that had recorded this target.
	Begun bool
	// Worked is true if a run with the reverted StatefulSets has succeeded before, so they are unlikely to have caused the failure.
	Worked bool
}

var errNoWayBack = errors.New("there is nothing to roll back to: no earlier successful run in the history used different StatefulSets " +
	"or replica counts. To undo another kind of change, revert it in the topology file")

// FindWayBack returns the named run, or else the latest successful run whose StatefulSets or replica counts differ from the last run's.
// After a rollback, finished or not, it returns the same target, so re-running the command does not roll back twice.
func FindWayBack(states []ClusterState, run string, now time.Time) (WayBack, error) {
	return everybody(states).WayBack(states, run, now)
}

// WayBack is like the function of the same name, but uses only runs that a majority recorded, apart from a named run.
func (v Votes) WayBack(states []ClusterState, run string, now time.Time) (WayBack, error) {
	runs, _ := v.Runs(states, now) // corrupt entries are skipped
	resized := sizesOnRecord(states, map[string]map[string]int{})
	if unsure := unsureOf(runs); run == "" && unsure != nil {
		way, same := eitherWay(runs, resized)
		if !same {
			return WayBack{}, unsure
		}
		return way.found(runs, states)
	}
	certain := slices.DeleteFunc(slices.Clone(runs), func(r KnownRun) bool { return r.ID != run && (r.Topology == "" || r.Doubt != "") })
	if len(certain) == 0 {
		return WayBack{}, errNoWayBack
	}
	way, err := wayTo(certain, run, resized)
	switch {
	case errors.Is(err, errNoWayBack):
		return WayBack{}, onlyInDoubt(runs, certain[0])
	case err != nil:
		return WayBack{}, err
	}
	return way.found(certain, states)
}

// onlyInDoubt names a run that would be the target if a majority had recorded it, as when the last run added most of the clusters.
// Otherwise it returns errNoRollbackTarget.
func onlyInDoubt(runs []KnownRun, last KnownRun) error {
	for _, r := range runs {
		if r.Doubt != "" && r.Topology != "" && r.worked() && r.Sets != last.Sets {
			return fmt.Errorf("cannot confirm the rollback target: run %s is the candidate, but %s. Review that run with `quorate "+
				"history RUN --topology` before you select it with `quorate rollback --to RUN`", InLine(r.ID), r.Doubt)
		}
	}
	return errNoWayBack
}

// found fills in Worked and Text.
func (w WayBack) found(runs []KnownRun, states []ClusterState) (WayBack, error) {
	w.Worked = slices.ContainsFunc(runs, func(r KnownRun) bool { return r.Worked() && r.Sets == w.Leaves })
	if w.Text = topologyText(states, w.To.Topology); w.Text == "" {
		return w, fmt.Errorf("the topology of run %s is no longer stored in the state ConfigMap. Choose a more recent run, or restore "+
			"that version of the topology file from version control", w.To.ID)
	}
	return w, nil
}

// wayTo selects the named run, or the last known good one.
func wayTo(runs []KnownRun, run string, resized resizing) (way WayBack, err error) {
	last := runs[0]
	if last.Doubt != "" && len(runs) > 1 {
		last = runs[1]
	}
	way.Leaves = last.Sets
	if run == "" {
		way.Leaves = cmp.Or(last.TakesBack, last.Sets)
		way.To, err = latestWell(runs, resized)
		return way, err
	}
	way.To, err = named(runs, run)
	if way.Doubt = way.To.Doubt; way.Doubt == "" && way.To.Unheard {
		way.Doubt = "its outcome is not recorded in the state ConfigMaps of a majority of clusters"
	}
	return way, err
}

// unsureOf returns an error if the latest run is uncertain. The user must then name the target.
func unsureOf(runs []KnownRun) error {
	known := slices.IndexFunc(runs, func(r KnownRun) bool { return r.Doubt == "" && r.Topology != "" })
	for i, r := range runs {
		if r.Doubt != "" && !r.Denied && r.Topology != "" && (known < 0 || i < known) {
			return fmt.Errorf("cannot confirm that %s is the latest run: %s. Select the rollback target yourself with `quorate rollback "+
				"--to RUN`", InLine(r.ID), r.Doubt)
		}
	}
	return nil
}

// eitherWay handles a single run without a majority, such as a rollback that was killed as it started. It reports whether the target is
// the same with and without that run.
func eitherWay(runs []KnownRun, resized resizing) (way WayBack, same bool) {
	believed := slices.DeleteFunc(slices.Clone(runs), func(r KnownRun) bool { return r.Topology == "" || r.Denied })
	certain := slices.DeleteFunc(slices.Clone(believed), func(r KnownRun) bool { return r.Doubt != "" })
	if len(certain) == 0 || len(believed) != len(certain)+1 {
		return way, false
	}
	for i := range believed {
		believed[i].Doubt = ""
	}
	was, errWas := wayTo(believed, "", resized)
	way, err := wayTo(certain, "", resized)
	return way, err == nil && errWas == nil && was.Leaves == way.Leaves && was.To.Topology == way.To.Topology
}

// WayFrom returns the automatic rollback target of a run that applies the StatefulSets with this digest: the latest successful run with
// different ones, or the target that an interrupted run with the same digest recorded.
func (v Votes) WayFrom(states []ClusterState, sets string, now time.Time) (WayBack, error) {
	runs := v.believed(states, now)
	way, err := WayBack{Leaves: sets}, errNoWayBack
	for _, r := range runs {
		if r.Sets != sets {
			break
		}
		if r.Before != "" && r.Outcome != OutcomeDone {
			way.To, err = named(runs, r.Before)
			way.Begun = err == nil
			break
		}
	}
	if !way.Begun {
		way.To, err = latestWell(append([]KnownRun{{RunRecord: RunRecord{Sets: sets}}}, runs...), sameSizes)
	}
	if err != nil {
		return way, err
	}
	return way.found(runs, states)
}

func named(runs []KnownRun, id string) (KnownRun, error) {
	at := slices.IndexFunc(runs, func(r KnownRun) bool { return r.ID == id })
	switch {
	case at < 0:
		return KnownRun{}, fmt.Errorf("run %q is not in the run history. Check the run ID", id)
	case runs[at].Outcome != OutcomeDone:
		return KnownRun{}, fmt.Errorf("run %s did not succeed, so its topology is not known to work. Choose a run that succeeded", id)
	case runs[at].Untried:
		return KnownRun{}, fmt.Errorf("run %s skipped some replicas because a cluster was unreachable, so its topology is not known to "+
			"work. Choose a run that updated all replicas", id)
	}
	return runs[at], nil
}

// latestWell returns the latest successful run that differs from runs[0] and has not been rolled back since.
func latestWell(runs []KnownRun, resized resizing) (KnownRun, error) {
	last := runs[0]
	if last.TakesBack != "" {
		return last, nil
	}
	left := map[string]bool{}
	var back *KnownRun // set while skipping the runs that a scale-only rollback reverted
	for _, r := range runs {
		if back != nil && r.Sets == back.Sets && resized(r, *back) {
			continue
		}
		if r.Worked() && !left[r.Sets] && (r.Sets != last.Sets || resized(r, last)) {
			return r, nil
		}
		if back = nil; r.OnlyResizesBack() {
			back = &r
			continue
		}
		left[r.TakesBack] = true
	}
	return KnownRun{}, errNoWayBack
}

// LatestTopology returns the stored topology of the latest run that succeeded and updated all replicas, or else of the latest run.
func LatestTopology(states []ClusterState, now time.Time) (WayBack, bool) {
	return everybody(states).LatestTopology(states, now)
}

// LatestTopology is like the function of the same name, but uses only runs that a majority recorded.
func (v Votes) LatestTopology(states []ClusterState, now time.Time) (WayBack, bool) {
	var latest WayBack
	for _, r := range v.believed(states, now) {
		text := topologyText(states, r.Topology)
		if text != "" && (latest.Text == "" || r.Worked()) {
			latest = WayBack{To: r, Text: text}
		}
		if latest.To.Worked() {
			break
		}
	}
	return latest, latest.Text != ""
}

// TopologyOf returns the text of a run's topology, or "" if it is not stored.
func TopologyOf(states []ClusterState, run string, now time.Time) string {
	runs, _ := KnownRuns(states, now) // corrupt entries are skipped
	if at := slices.IndexFunc(runs, func(r KnownRun) bool { return r.ID == run }); at >= 0 {
		return topologyText(states, runs[at].Topology)
	}
	return ""
}

func topologyText(states []ClusterState, id string) string {
	for _, s := range states {
		if text := s.Record.Topologies.Text(id); text != "" {
			return text
		}
	}
	return cleanedText(states, id)
}

// TakenBack returns the rollback that reverted the StatefulSets with this digest, or nil if there is none or they were re-applied since.
func TakenBack(states []ClusterState, sets string, now time.Time) *KnownRun {
	return everybody(states).TakenBack(states, sets, now)
}

// TakenBack is like the function of the same name, but decides by majority. Without a majority either way, it returns the latest rollback
// that any cluster recorded, with Doubt set.
func (v Votes) TakenBack(states []ClusterState, sets string, now time.Time) *KnownRun {
	said := v.of(states, func(r *Record) string {
		runs, _ := r.Runs.List()
		for _, run := range runs {
			switch sets {
			case run.Sets:
				return ""
			case run.TakesBack:
				return run.ID
			}
		}
		return ""
	})
	id, heard := said.most()
	if heard && id == "" {
		return nil
	}
	runs, _ := v.Runs(states, now) // corrupt entries are skipped
	for _, run := range runs {
		if _, told := said.by[run.ID]; !told || heard && run.ID != id {
			continue
		}
		if run.Doubt = ""; !heard {
			run.Doubt = said.told(run.ID)
		}
		return &run
	}
	return nil
}
