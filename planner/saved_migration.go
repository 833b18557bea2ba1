package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// migrated returns the plan as this version would have saved it. It runs after decoding, because the earlier digests can only be
// recognised with the topology and its overlays. The receiver is not modified.
func (s *SavedPlan) migrated(in Input) *SavedPlan {
	out := *s
	switch {
	case in.Profile.MatchesDigest(s.Baseline.Profile):
		out.Baseline.Profile = in.Profile.Digest()
	case slices.Contains(in.Profile.CompatibleDigests, s.Baseline.Profile):
		out.Baseline.Profile, out.predatesHooks = in.Profile.Digest(), true
	}
	out.Baseline.Clusters = slices.Clone(s.Baseline.Clusters)
	for i, c := range out.Baseline.Clusters {
		out.Baseline.Clusters[i].Objects = withQuantitiesByValue(c.Objects, in.Desired[c.Name])
	}
	return &out
}

// withQuantitiesByValue converts the digests that cover an object's quantities as they were written.
func withQuantitiesByValue(saved []RenderedDigest, desired []map[string]any) []RenderedDigest {
	out := slices.Clone(saved)
	for _, object := range desired {
		object = withoutSecretValues(object)
		if i := slices.Index(out, RenderedDigest{RefOf(object), digestOf(object)}); i >= 0 {
			out[i].Digest = digestOf(regions.QuantitiesForDigest(object))
		}
	}
	return out
}

// hookDrift returns the hook steps that only the current profile adds, and that were therefore not reviewed.
func (s *SavedPlan) hookDrift(fresh *Plan) []Drift {
	if !s.predatesHooks {
		return nil
	}
	var out []Drift
	for _, step := range fresh.Steps {
		reviewed := slices.ContainsFunc(s.Steps, func(was Step) bool { return was.ID == step.ID })
		if step.Traits().Hook != "" && !reviewed {
			out = append(out, Drift{
				Code: "profile", Message: fmt.Sprintf("this version of quorate adds a step that is not in the saved plan: %s (%s)",
					step.Summary, step.Why),
			})
		}
	}
	return out
}
