package session

import (
	"context"

	"quorate.dev/quorate/planner"
)

// recallFormer rebuilds the pod templates of orphaned pods that have no ControllerRevision, from the latest run's topology. They stay
// unknown if that topology is no longer recorded or its referenced files have changed.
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
	planner.MarkTrust(in) // mark them like the desired templates
	w.Given.Former, w.Given.FormerUntried = planner.TemplatesOf(d.Desired), !way.To.Worked()
}
