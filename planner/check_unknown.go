package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/safety/evidence"
)

// UnknownResult is a safety check that could not be evaluated, because its evidence is not known.
type UnknownResult struct {
	Check    string          `json:"check"`
	Evidence evidence.Kind   `json:"evidence"`
	Status   evidence.Status `json:"status"` // failed | forbidden | unsupported
	Cause    string          `json:"cause"`
	// Defers is set if steps are deferred because of it. Otherwise it is a warning.
	Defers bool `json:"defers,omitempty"`
	// Assumed is set if the user has overridden it with --assume-safe.
	Assumed bool `json:"assumed,omitempty"`
}

// String names the check and the cause.
func (u UnknownResult) String() string {
	if u.isUndecided() {
		return fmt.Sprintf("safety check %q cannot rule out a risk: %s", u.Check, texts.SafeLine(u.Cause))
	}
	const head, tail = 70, 110 // an error of exec quotes the whole command before it gives the cause
	cause := []rune(u.Cause)
	if len(cause) > head+tail {
		cause = slices.Concat(cause[:head], []rune(" … "), cause[len(cause)-tail:])
	}
	return fmt.Sprintf("safety check %q could not read %s (%s)", u.Check, u.Evidence.Description(), texts.SafeLine(string(cause)))
}

// isUndecided reports whether the queries ran, but their results do not decide the check (holdBackUndecided).
func (u UnknownResult) isUndecided() bool {
	return u.Evidence == evidence.Participation && u.Status == evidence.Failed
}

// judgesItsEvidence reports whether a check decides by itself what a failed query means, so that the failure alone defers no step.
func judgesItsEvidence(check string) bool {
	return slices.Contains([]string{checkNeededReplica, checkLastCopy, checkArchiveGap}, check)
}

// Hint returns the way forward.
func (u UnknownResult) Hint() string {
	if u.isUndecided() {
		return "bring the other replicas back first; `quorate status` shows how. If you accept that risk, re-run the command " +
			"with --assume-safe " + u.Check
	}
	fix := "fix that cause and re-run the command"
	switch {
	case u.Evidence == evidence.StateKeys:
		fix = "copy the key from an intact cluster, or delete it, and re-run the command"
	case u.Evidence.IsFromDatabase():
		fix = "check the database with `quorate status`, " + fix
	}
	if !slices.Contains(AssumableChecks(), u.Check) {
		return fix
	}
	return fix + ". If you have verified that the step is safe, re-run the command with --assume-safe " + u.Check
}

// UnobservedResult returns the result of a plan that cannot be built again, because a cluster cannot be read or diffed.
func UnobservedResult(cause string) CheckResult {
	return CheckResult{Unknown: []UnknownResult{
		{Check: checkManifestObjects, Evidence: evidence.Objects, Status: evidence.Failed, Cause: cause, Defers: true},
	}}
}

// AssumableChecks returns the names of the checks that can defer a step, which Input.AssumeSafe accepts. The others refuse a plan if
// their queries fail, and have their own ways forward.
func AssumableChecks() []string {
	return []string{
		checkBackup, "capacity", checkCorruptionAlarm, checkDataHashes, checkQuota, checkDataVersion, "destructive-flags", checkHealth,
		checkLastCopy, checkNeededReplica, checkQuorum, "removal-dry-run", checkSlots, checkSplitBrain, checkStateKeys, "survival-goal",
		"voter-placement",
	}
}

// unknownResults returns the evidence of a check that was queried for a step, but is not known. Evidence that was not queried at all is
// left to the engine, so an Input that was filled without the collector plans as it always did.
func (c safetyCheck) unknownResults(ps *planState, p *Plan, s Step) []UnknownResult {
	var out []UnknownResult
	for _, kind := range c.evidenceFor(ps, p, s) {
		result := ps.Evidence[kind]
		if kind == evidence.StateKeys {
			result = ps.stateKeysResult()
		}
		if result.Status != evidence.Known && result.Status != evidence.NotQueried {
			out = append(out, UnknownResult{
				Check: c.name, Evidence: kind, Status: result.Status, Cause: result.Cause,
				Assumed: result.Status == evidence.Failed && slices.Contains(ps.AssumeSafe, c.name),
			})
		}
	}
	return out
}

// deferUnknownSteps defers each step for which a query failed, and notes what was not checked.
func deferUnknownSteps(ps *planState, b *planBuilder, checks []checkedSteps) {
	if ps.lacksEvidence() {
		repairs := ps.repairSteps(b.plan)
		for _, c := range lists.Filter(checks, func(c checkedSteps) bool { return slices.Contains(AssumableChecks(), c.name) }) {
			c.holdBackUnknownSteps(ps, b, repairs)
		}
	}
	b.removeHeldSteps(ps)
	noteUnverifiedTolerance(ps, b)
	if damaged := ps.stateKeysResult(); damaged.Status == evidence.Failed { // even if no step depends on it
		b.addUnknown(UnknownResult{Check: checkStateKeys, Evidence: evidence.StateKeys, Status: damaged.Status, Cause: damaged.Cause})
	}
	for _, u := range b.plan.Unknown {
		if !ps.ReadOnly || u.Status != evidence.Forbidden { // a read-only plan cannot be applied, and says so
			b.addNote(u.describeForPlan())
		}
	}
}

// holdBackUnknownSteps leaves the decision to the engine if the plan restores service, because the failure may be a symptom of the outage.
func (c checkedSteps) holdBackUnknownSteps(ps *planState, b *planBuilder, repairs map[string]bool) {
	isRepeated := c.name != checkStateKeys && c.name != checkQuota // before the step, or by replanning
	if c.name == checkStateKeys && ps.mayBeEvacuated() && b.plan.Goal.Now.HasQuorum() {
		repairs = nil
	}
	for _, s := range c.steps {
		isLeftToEngine := len(repairs) > 0 && (isRepeated || repairs[s.ID] || s.Traits().Overlay)
		isLeftToEngine = isLeftToEngine || judgesItsEvidence(c.name)
		for _, u := range c.unknownResults(ps, b.plan, s) {
			if u.Defers = u.Status == evidence.Failed && !u.Assumed && !isLeftToEngine; u.Defers {
				b.holdBack(s, DeferredStep{Reason: u.String(), Until: u.Evidence.Description() + " can be read", Check: u.Check})
			}
			b.addUnknown(u)
		}
	}
}

// repairSteps returns the IDs of the steps that restore service. The steps that revert a drill do not count, because they need not run.
func (ps *planState) repairSteps(p *Plan) map[string]bool {
	ids := map[string]bool{}
	for _, s := range p.Steps {
		if s.effects()&effectPlannedOutage != 0 {
			break
		}
		if ps.restoresService(s) {
			ids[s.ID] = true
		}
	}
	return ids
}

// lacksEvidence is a shortcut for the usual case, in which every query succeeded.
func (ps *planState) lacksEvidence() bool {
	for _, result := range ps.Evidence {
		if result.Status != evidence.Known {
			return true
		}
	}
	return ps.stateKeysResult().Status != evidence.Known
}

func (b *planBuilder) addUnknown(u UnknownResult) {
	at := slices.IndexFunc(b.plan.Unknown, func(o UnknownResult) bool { return o.Check == u.Check && o.Evidence == u.Evidence })
	if at < 0 {
		b.plan.Unknown = append(b.plan.Unknown, u)
	} else if u.Defers {
		b.plan.Unknown[at] = u
	}
}

func (u UnknownResult) describeForPlan() string {
	switch {
	case u.Defers && u.isUndecided():
		return u.String() + ". The step is deferred. To run it, " + u.Hint()
	case u.Defers:
		return u.String() + ", so the steps that depend on it are deferred. To run them, " + u.Hint()
	case u.Assumed:
		return u.String() + ". The steps run without this check, because you passed --assume-safe " + u.Check
	case u.Status == evidence.Unsupported:
		return u.String() + ". The steps run without this check"
	case u.Evidence == evidence.StateKeys:
		return u.String() + ". Until you repair it, quorate only restores service. To repair it, " + u.Hint()
	}
	return u.String() + ". The run repeats the check before it takes a healthy replica down"
}

// holdBack marks a step for removeHeldSteps. why needs no fields that describe the step.
func (b *planBuilder) holdBack(s Step, why DeferredStep) {
	if _, held := b.heldBack[s.ID]; !held {
		b.heldBack[s.ID] = why
	}
}

// removeHeldSteps defers the steps that a check held back, and all that depend on them. What remains is a run that stopped before those
// steps, from which every command can resume. A removal is approved and recorded as a whole, and the preparations of a command other than
// an apply serve no purpose alone, so such a plan keeps only the steps that restore service.
func (b *planBuilder) removeHeldSteps(ps *planState) {
	steps := b.plan.Steps
	first := slices.IndexFunc(steps, func(s Step) bool { return b.heldBack[s.ID].Reason != "" })
	if first < 0 {
		return
	}
	isHeldRemoval := func(s Step) bool { return b.heldBack[s.ID].Reason != "" && s.effects()&effectRemovesMember != 0 }
	cause := b.heldBack[steps[first].ID]
	whole := !isApply(b.plan, Step{}) || b.plan.Removal != nil || slices.ContainsFunc(steps, isHeldRemoval) ||
		cause.Check == checkStateKeys
	needed := withDependencies(ps.repairSteps(b.plan), steps)
	b.plan.Steps = []Step{}
	for _, s := range steps {
		why := b.heldBack[s.ID]
		for _, need := range s.Needs {
			why = cmp.Or(why, b.heldBack[need])
		}
		if whole && !needed[s.ID] {
			why = cmp.Or(why, cause)
		}
		if why.Reason == "" {
			b.plan.Steps = append(b.plan.Steps, s)
			continue
		}
		b.heldBack[s.ID] = why
		if why.Step, why.Cluster, why.Summary = s.ID, s.Cluster, s.Summary; s.IsBatch() {
			for _, id := range s.Disrupts {
				why.Step, why.Summary = updateStepID(id), "Update "+id.String()
				b.plan.Held = append(b.plan.Held, why)
			}
		} else if !s.Traits().IsAuxiliary {
			b.plan.Held = append(b.plan.Held, why)
		}
	}
	dropUnneededAuxiliarySteps(ps, b)
	if whole {
		b.plan.Removal = nil
	}
	b.dropUnappliedObjects()
}

// withDependencies adds to a set of step IDs the steps that they depend on.
func withDependencies(ids map[string]bool, steps []Step) map[string]bool {
	for _, s := range slices.Backward(steps) {
		for _, need := range s.Needs {
			ids[need] = ids[need] || ids[s.ID]
		}
	}
	return ids
}

// dropUnappliedObjects removes the object changes that no remaining step makes.
func (b *planBuilder) dropUnappliedObjects() {
	b.plan.Objects = slices.DeleteFunc(b.plan.Objects, func(o ObjectChange) bool {
		return !slices.ContainsFunc(b.plan.Steps, func(s Step) bool {
			applies := s.Traits().Overlay && o.Action != ActionDelete
			return s.Cluster == o.Cluster && (applies || slices.Contains(s.Payload.Objects, o.Object))
		})
	})
}
