package planner

import (
	"fmt"
	"slices"
)

// ofFormerProfile reports whether an earlier version of quorate saved the plan with a profile to which today's only adds.
func (s *Saved) ofFormerProfile(in Input) bool {
	return slices.Contains(in.Profile.Formerly, s.Basis.Profile)
}

// movedCommands names steps that run commands in the database only because today's profile has them: the earlier profile did
// not, so nobody has reviewed them.
func (s *Saved) movedCommands(fresh *Plan, in Input) []Moved {
	if !s.ofFormerProfile(in) {
		return nil
	}
	var out []Moved
	for _, step := range fresh.Steps {
		reviewed := slices.ContainsFunc(s.Steps, func(was Step) bool { return was.ID == step.ID })
		if step.Traits().Hook != "" && !reviewed {
			out = append(out, Moved{
				Code: "profile", Message: fmt.Sprintf("this version of quorate adds a step that is not in the saved plan: %s (%s)",
					step.Summary, step.Why),
			})
		}
	}
	return out
}
