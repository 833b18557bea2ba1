package session

import (
	"context"

	"quorate.dev/quorate/planner"
)

// recoverPreviousTemplates rebuilds the pod templates of orphaned pods that have no ControllerRevision, from the latest run's topology.
// They stay unknown if that topology is no longer recorded or its referenced files have changed.
func (s *Session) recoverPreviousTemplates(ctx context.Context, w *Clusters, observed []planner.Observation) {
	if !planner.NeedsPreviousTemplates(w.PlanInput(observed)) {
		return
	}
	target, found := w.votingClusters().LatestTopology(planner.ReachableStates(observed), w.Now())
	if !found {
		return
	}
	d, err := s.buildPreviousDeployment(w, w.restoreSecretValuesIfPresent(target))
	if err != nil {
		w.Log.WarnContext(ctx, "a StatefulSet is missing. `quorate apply` can recreate it, but cannot tell in advance whether its "+
			"running pods need an update, because their pod template is unknown. Cause: "+err.Error())
		return
	}
	in := w.PlanInput(observed)
	in.Desired = d.Desired
	planner.SetTrustAnnotation(in) // mark them like the desired templates
	w.PartialInput.PreviousTemplates, w.PartialInput.PreviousWasIncomplete = planner.PodTemplatesOf(d.Desired), !target.To.Succeeded()
}
