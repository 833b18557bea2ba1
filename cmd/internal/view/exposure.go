package view

import (
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// MayFail describes the fault tolerance during a step, or returns "" if it is unknown.
func MayFail(step planner.Step) string { return Style{}.mayFail(step, nil) }

// mayFail also shows after, the fault tolerance after the step's checks. For a non-disruptive membership change, it describes the
// resulting state.
func (s Style) mayFail(step planner.Step, after *regions.Exposure) string {
	if step.Exposure == nil || !step.Traits().Counts || step.Disruptive() {
		return s.survives(step.Exposure, after)
	}
	if !step.Exposure.Available() {
		return s.paint(red, "no quorum after this step")
	}
	return "fault tolerance after this step: " + s.failureDomain(*step.Exposure)
}

// Afterwards describes the fault tolerance after the plan's membership changes, or returns "" if it has none.
func Afterwards(p *planner.Plan) string {
	for _, step := range slices.Backward(p.Steps) {
		if step.Traits().Counts && step.Exposure != nil && !step.Payload.Replaces {
			return step.Exposure.String()
		}
	}
	return ""
}

// survives names the largest failure that is tolerated during a step, and the one after it if that is larger.
func (s Style) survives(during, after *regions.Exposure) string {
	if during == nil {
		return ""
	}
	text, more := "fault tolerance: "+s.failureDomain(*during), " (afterwards: "
	if !during.Available() {
		text, more = s.paint(red, "no quorum during this step"), " (fault tolerance after this step: "
	}
	if after == nil || after.Strongest() == regions.FailureNone || during.Survives[after.Strongest()] {
		return text
	}
	return text + more + string(after.Strongest()) + ")"
}

// failureDomain returns region, zone, node or none.
func (s Style) failureDomain(e regions.Exposure) string {
	if e.Strongest() == regions.FailureNone {
		return s.paint(yellow, "none")
	}
	return string(e.Strongest())
}
