package view

import (
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// DescribeStepFaultTolerance describes the fault tolerance during a step, or returns "" if it is unknown.
func DescribeStepFaultTolerance(step planner.Step) string {
	return Style{}.describeStepFaultTolerance(step, nil)
}

// describeStepFaultTolerance also shows after, the fault tolerance after the step's checks. For a non-disruptive membership change, it
// describes the resulting state.
func (s Style) describeStepFaultTolerance(step planner.Step, after *regions.FaultTolerance) string {
	if step.FaultTolerance == nil || !step.Traits().ChangesMemberCount || step.Disruptive() {
		return s.describeToleratedFailure(step.FaultTolerance, after)
	}
	if !step.FaultTolerance.HasQuorum() {
		return s.colourise(ansiRed, "no quorum after this step")
	}
	if step.FaultTolerance.LargestTolerated() == regions.FailureNone {
		return s.colourise(ansiYellow, "no further failure is tolerated after this step")
	}
	return "the loss of one " + s.largestFailureDomain(*step.FaultTolerance) + " is tolerated after this step" +
		step.FaultTolerance.Condition()
}

// DescribeFinalFaultTolerance describes the fault tolerance after the plan's membership changes, or returns "" if it has none.
func DescribeFinalFaultTolerance(p *planner.Plan) string {
	for _, step := range slices.Backward(p.Steps) {
		if step.Traits().ChangesMemberCount && step.FaultTolerance != nil && !step.Payload.Replaces {
			return step.FaultTolerance.String()
		}
	}
	return ""
}

// describeToleratedFailure names the largest failure that is tolerated during a step, and the one after it if that is larger.
func (s Style) describeToleratedFailure(during, after *regions.FaultTolerance) string {
	if during == nil {
		return ""
	}
	text, more := "fault tolerance: "+s.largestFailureDomain(*during), " (afterwards: "
	if during.Condition() != "" || after != nil && after.Condition() != "" {
		text = "conditional " + text
	}
	if !during.HasQuorum() {
		text, more = s.colourise(ansiRed, "no quorum during this step"), " (fault tolerance after this step: "
	}
	if after == nil || after.LargestTolerated() == regions.FailureNone || during.Survives[after.LargestTolerated()] {
		return text
	}
	return text + more + string(after.LargestTolerated()) + ")"
}

// largestFailureDomain returns region, zone, node or none.
func (s Style) largestFailureDomain(e regions.FaultTolerance) string {
	if e.LargestTolerated() == regions.FailureNone {
		return s.colourise(ansiYellow, "none")
	}
	return string(e.LargestTolerated())
}
