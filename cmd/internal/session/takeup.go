package session

import (
	"context"

	"quorate.dev/quorate/planner"
)

// recallFormer is for pods that run without a StatefulSet, and without the ControllerRevision that would tell from which
// template they were made: the topology of the latest run tells it too. If that is no longer on record, or the files that
// it names have changed, it stays unknown.
func (s *Session) recallFormer(ctx context.Context, w *Clusters, observed []planner.Observation) {
	if !planner.NeedsFormer(w.Input(observed)) {
		return
	}
	way, found := w.votesIn().LatestTopology(planner.States(observed), w.Now())
	if !found {
		return
	}
	d, err := s.former(w, w.withoutValues(way))
	if err != nil {
		w.Log.WarnContext(ctx, "a StatefulSet is missing. `quorate apply` can recreate it, but cannot tell in advance whether its "+
			"running pods need an update, because their pod template is unknown. Cause: "+err.Error())
		return
	}
	in := w.Input(observed)
	in.Desired = d.Desired
	planner.MarkTrust(in) // marked as the templates that are wanted now
	w.Given.Former, w.Given.FormerUntried = planner.TemplatesOf(d.Desired), !way.To.Worked()
}
