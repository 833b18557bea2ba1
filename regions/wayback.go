package regions

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// WayBack says where a rollback leads.
type WayBack struct {
	To   KnownRun // an earlier run that succeeded, or the latest one, if that is a rollback
	Text string   // of the topology that it worked towards
	// Leaves is the digest of the StatefulSets that the rollback leaves behind. They must not run again by themselves.
	Leaves string
	// Doubt says which clusters know of that run if too few do. Then a person has to confirm that it is the right one.
	Doubt string
	// Begun is true if this run continues one that was interrupted and had this way back on record.
	Begun bool
	// Worked is true if a run that wanted the same StatefulSets has succeeded before, so that they are hardly the reason why
	// the latest one failed.
	Worked bool
}

var errNoWayBack = errors.New("there is nothing to roll back to: no earlier successful run in the history used different StatefulSets " +
	"or replica counts. To undo another kind of change, revert it in the topology file")

// FindWayBack looks through the records for the run whose topology is to be restored: the named one, or the latest one that
// succeeded with other StatefulSets or numbers of replicas than the last run wants. After a rollback it finds the same run again,
// whether the rollback ended or not. So repeating the command after a lost connection does not go back twice.
func FindWayBack(states []ClusterState, run string, now time.Time) (WayBack, error) {
	return everybody(states).WayBack(states, run, now)
}

// WayBack is FindWayBack with only those runs that most clusters know of. A run that is named may be an exception.
func (v Votes) WayBack(states []ClusterState, run string, now time.Time) (WayBack, error) {
	runs, _ := v.Runs(states, now) // damaged records are left out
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

// onlyInDoubt returns the error for records without a certain way back. It names a run that would be one if more clusters knew of it, as
// when the last run has added most of them.
func onlyInDoubt(runs []KnownRun, last KnownRun) error {
	for _, r := range runs {
		if r.Doubt != "" && r.Topology != "" && r.worked() && r.Sets != last.Sets {
			return fmt.Errorf("cannot confirm the rollback target: run %s is the candidate, but %s. Review that run with `quorate "+
				"history RUN --topology` before you select it with `quorate rollback --to RUN`", InLine(r.ID), r.Doubt)
		}
	}
	return errNoWayBack
}

// found returns the way back with the remaining fields filled in.
func (w WayBack) found(runs []KnownRun, states []ClusterState) (WayBack, error) {
	w.Worked = slices.ContainsFunc(runs, func(r KnownRun) bool { return r.Worked() && r.Sets == w.Leaves })
	if w.Text = topologyText(states, w.To.Topology); w.Text == "" {
		return w, fmt.Errorf("the topology of run %s is no longer stored in the state ConfigMap. Choose a more recent run, or restore "+
			"that version of the topology file from version control", w.To.ID)
	}
	return w, nil
}

// wayTo returns the way back to a named run, or to the latest one that succeeded.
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

// unsureOf returns an error if nobody can tell what the latest run was, or which one succeeded. Then a person has to name the
// run to go back to.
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

// eitherWay is for one run that too few clusters know of, such as a rollback that was killed as it began. It returns the way
// back if that is the same whether the run happened or not.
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

// WayFrom returns where a run that wants the StatefulSets with this digest goes back to by itself: the latest run that
// succeeded with others. If a run that wanted the same was interrupted, its record names the way.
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

// latestWell returns the latest run that worked with something else than the first one wants, and that no rollback has left since.
func latestWell(runs []KnownRun, resized resizing) (KnownRun, error) {
	last := runs[0]
	if last.TakesBack != "" {
		return last, nil
	}
	left := map[string]bool{}
	var back *KnownRun // a rollback that changed only numbers of replicas, while the runs that it has taken back follow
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

// LatestTopology returns the topology of the latest run that succeeded and updated all replicas, or else of the latest run, as
// far as topologies are still on record.
func LatestTopology(states []ClusterState, now time.Time) (WayBack, bool) {
	return everybody(states).LatestTopology(states, now)
}

// LatestTopology is the same with only those runs that most clusters know of.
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

// TopologyOf returns the text of the topology that a run worked towards; empty if the clusters do not have it.
func TopologyOf(states []ClusterState, run string, now time.Time) string {
	runs, _ := KnownRuns(states, now) // damaged records are left out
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

// TakenBack returns the rollback that left the StatefulSets with this digest, if nobody has run them again since; nil if there is none.
func TakenBack(states []ClusterState, sets string, now time.Time) *KnownRun {
	return everybody(states).TakenBack(states, sets, now)
}

// TakenBack returns that rollback by the word of most clusters. If there is no majority for one or for none, it returns the
// latest that any cluster knows of, with a Doubt.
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
	runs, _ := v.Runs(states, now) // damaged records are left out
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
