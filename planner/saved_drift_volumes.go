package planner

import "slices"

// allowingRecreation relaxes the baseline of a StatefulSet that the saved plan recreates. A run may have crashed while the StatefulSet,
// and its last pod, were missing.
func (b PoolBaseline) allowingRecreation(current *pool) PoolBaseline {
	if current.live == nil || current.live.UID != b.UID {
		b.UID, b.Want, b.Replicas = "", max(b.Want, b.Replicas), min(b.Want, b.Replicas, current.liveReplicas())
	}
	return b
}

// createsObject reports whether the saved plan creates or recreates an object.
func (s *SavedPlan) createsObject(current ObjectChange) bool {
	was := s.findObjectChange(current.Cluster, current.Object)
	return was != nil && was.Action == ActionCreate || current.Object.IsBuiltinKind("StatefulSet") &&
		s.recreatesStatefulSet(current.Cluster, current.Object.Name)
}

// volumeDrift reports volume changes, which are irreversible, in clusters where the saved plan has none.
func (s *SavedPlan) volumeDrift(fresh *Plan) []Drift {
	var out []Drift
	for _, step := range fresh.Steps {
		reported := slices.ContainsFunc(out, func(m Drift) bool { return m.Cluster == step.Cluster })
		if step.Traits().Resizes && !s.ResizesVolumesIn(step.Cluster) && !reported {
			out = append(out, Drift{"volume", step.Cluster, "step \"" + step.Summary + "\" is now needed, but is not in the saved plan"})
		}
	}
	return out
}
