package planner

import "slices"

// remade relaxes the baseline of a StatefulSet that the saved plan recreates. A run may have crashed while the StatefulSet, and its last
// pod, were missing.
func (b PoolBasis) remade(now *pool) PoolBasis {
	if now.live == nil || now.live.UID != b.UID {
		b.UID, b.Want, b.Replicas = "", max(b.Want, b.Replicas), min(b.Want, b.Replicas, now.replicas())
	}
	return b
}

// creates reports whether the saved plan creates or recreates an object.
func (s *Saved) creates(now ObjectChange) bool {
	was := s.change(now.Cluster, now.Object)
	return was != nil && was.Action == ActionCreate || now.Object.Is("StatefulSet") && s.remakes(now.Cluster, now.Object.Name)
}

// movedVolumes reports volume changes, which are irreversible, in clusters where the saved plan has none.
func (s *Saved) movedVolumes(fresh *Plan) []Moved {
	var out []Moved
	for _, step := range fresh.Steps {
		told := slices.ContainsFunc(out, func(m Moved) bool { return m.Cluster == step.Cluster })
		if step.Traits().Resizes && !s.Resizes(step.Cluster) && !told {
			out = append(out, Moved{"volume", step.Cluster, "step \"" + step.Summary + "\" is now needed, but is not in the saved plan"})
		}
	}
	return out
}
