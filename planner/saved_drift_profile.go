package planner

import (
	"fmt"
	"slices"
)

// usesEarlierCompatibleProfile reports whether the plan was saved with an earlier version of the profile, which the current one only
// extends.
func (s *SavedPlan) usesEarlierCompatibleProfile(in Input) bool {
	return slices.Contains(in.Profile.Formerly, s.Basis.Profile)
}

// hookDrift returns the hook steps that only the current profile adds, and that were therefore not reviewed.
func (s *SavedPlan) hookDrift(fresh *Plan, in Input) []Drift {
	if !s.usesEarlierCompatibleProfile(in) {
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
