package planner

import (
	"cmp"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/evidence"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
)

// EvidenceLog records which of the query results in an Input are known, and why the others are not.
type EvidenceLog = evidence.Log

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
	return fmt.Sprintf("safety check %q could not read %s (%s)", u.Check, u.Evidence.Description(), regions.SafeLine(u.Cause))
}

// Hint returns the way forward.
func (u UnknownResult) Hint() string {
	fix := "fix that cause and re-run the command"
	switch {
	case u.Evidence == evidence.StateKeys:
		fix = "copy the key from an intact cluster, or delete it, and re-run the command"
	case u.Evidence.IsFromDatabase():
		fix = "check the database with `quorate status`, " + fix
	}
	return fix + ". If you have verified that the step is safe, re-run the command with --assume-safe " + u.Check
}

// AssumableChecks returns the names of the checks that can defer a step, which Input.AssumeSafe accepts. The others refuse a plan if
// their queries fail, and have their own ways forward.
func AssumableChecks() []string {
	return []string{
		"capacity", "corruption-alarm", checkQuota, checkDataVersion, "destructive-flags", checkQuorum, "removal-dry-run", checkSplitBrain,
		checkStateKeys, "survival-goal", "voter-placement",
	}
}

func findCheck(name string) safetyCheck {
	table := safetyChecks()
	return table[slices.IndexFunc(table, func(c safetyCheck) bool { return c.name == name })]
}

func (c safetyCheck) isExempt(p *Plan, s Step) bool {
	return slices.ContainsFunc(c.exemptions, func(e exemption) bool { return e.applies(p, s) })
}

func (c safetyCheck) appliesTo(p *Plan, s Step, e effects) bool {
	return c.effects&(e|everyPlan) != 0 && !c.isExempt(p, s)
}

// evaluateCheck evaluates a check once per plan, and labels its refusals.
func (b *planBuilder) evaluateCheck(ps *planState, c safetyCheck, steps []Step) {
	if c.evaluate == nil || slices.Contains(b.evaluatedChecks, c.name) {
		return
	}
	b.evaluatedChecks = append(b.evaluatedChecks, c.name)
	before := slices.Clone(b.plan.Refusals)
	c.evaluate(ps, b, steps)
	for i, r := range b.plan.Refusals {
		if r.Check == "" && !slices.Contains(before, r) {
			b.plan.Refusals[i].Check = c.name
		}
	}
}

// checkPreconditions returns a pass that evaluates the preconditions of steps with these effects before any step is added. An operation
// that omits it still gets them from checkSteps, but plans on from a state that it may not expect.
func checkPreconditions(intended effects) planningPass {
	return func(ps *planState, b *planBuilder) {
		for _, c := range safetyChecks() {
			if c.precondition && c.appliesTo(b.plan, Step{}, intended) {
				b.evaluateCheck(ps, c, nil)
			}
		}
	}
}

// checkNow returns a pass that evaluates checks at this point of the plan, even if it has no steps for them. They must ignore the steps.
func checkNow(names ...string) planningPass {
	return func(ps *planState, b *planBuilder) {
		for _, name := range names {
			b.evaluateCheck(ps, findCheck(name), nil)
		}
	}
}

// checkedSteps is a check and the steps to which it applies.
type checkedSteps struct {
	safetyCheck
	steps []Step
}

// applicableChecks returns the checks that apply to some of the steps, or to every plan.
func applicableChecks(p *Plan, steps []Step) []checkedSteps {
	all := lists.Map(steps, Step.effects)
	var out []checkedSteps
	for _, c := range safetyChecks() {
		checked := checkedSteps{safetyCheck: c}
		for i, s := range steps {
			if c.appliesTo(p, s, all[i]) {
				checked.steps = append(checked.steps, s)
			}
		}
		if len(checked.steps) > 0 || c.appliesTo(p, Step{}, 0) {
			out = append(out, checked)
		}
	}
	return out
}

// checkSteps evaluates every check that applies to the plan's steps, and defers the steps whose result is unknown.
func checkSteps(ps *planState, b *planBuilder) {
	checks := applicableChecks(b.plan, b.plan.Steps)
	for _, c := range checks {
		b.evaluateCheck(ps, c.safetyCheck, c.steps)
	}
	if len(b.plan.Refusals) == 0 {
		deferUnknownSteps(ps, b, checks)
	} else if b.plan.Destroys || b.plan.HasStep(func(t Traits) bool { return t.Calm }) {
		b.plan.Steps, b.plan.Objects = []Step{}, []ObjectChange{} // no part of it can run alone
	}
}

// evidenceFor returns what a check needs for a step. A database that does not exist yet has nothing to report.
func (c safetyCheck) evidenceFor(ps *planState, p *Plan, s Step) []evidence.Kind {
	if c.evidence == nil || ps.Offline {
		return nil
	}
	return lists.Filter(c.evidence(ps, p, s), func(k evidence.Kind) bool { return ps.initialised || ps.restoring || !k.IsFromDatabase() })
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

// deferUnknownSteps defers each step for which a query failed, and notes what was not checked. While an earlier step restores service,
// the failure may be its symptom, so the decision is left to the engine.
func deferUnknownSteps(ps *planState, b *planBuilder, checks []checkedSteps) {
	firstRepair := slices.IndexFunc(b.plan.Steps, ps.restoresService)
	for _, c := range checks {
		if c.evidence == nil || !slices.Contains(AssumableChecks(), c.name) || !ps.lacksEvidence() {
			continue
		}
		for _, s := range c.steps {
			for _, u := range c.unknownResults(ps, b.plan, s) {
				isLeftToEngine := firstRepair >= 0 && (c.name != checkStateKeys || ps.restoresService(s) || s.Traits().Overlay)
				if u.Defers = u.Status == evidence.Failed && !u.Assumed && !isLeftToEngine; u.Defers {
					b.holdBack(s, DeferredStep{Reason: u.String(), Until: u.Evidence.Description() + " can be read", Check: u.Check})
				}
				b.addUnknown(u)
			}
		}
	}
	b.removeHeldSteps(ps)
	noteUnverifiedTolerance(ps, b)
	for _, u := range b.plan.Unknown {
		b.addNote(u.describeForPlan())
	}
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
	case u.Defers:
		return u.String() + ", so the steps that depend on it are deferred. To run them, " + u.Hint()
	case u.Assumed:
		return u.String() + ". The steps run without this check, because you passed --assume-safe " + u.Check
	case u.Status == evidence.Unsupported:
		return u.String() + ". The steps run without this check"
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
	needed := map[string]bool{}
	for _, s := range slices.Backward(steps) {
		if needed[s.ID] || ps.restoresService(s) {
			for _, id := range append(slices.Clone(s.Needs), s.ID) {
				needed[id] = true
			}
		}
	}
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
		if why.Step, why.Cluster, why.Summary = s.ID, s.Cluster, s.Summary; !s.Traits().Serves {
			b.plan.Held = append(b.plan.Held, why)
		}
	}
	dropUnneededAuxiliarySteps(ps, b)
	if whole {
		b.plan.Removal = nil
	}
	b.plan.Objects = slices.DeleteFunc(b.plan.Objects, func(o ObjectChange) bool {
		return !slices.ContainsFunc(b.plan.Steps, func(s Step) bool {
			applies := s.Traits().Overlay && o.Action != ActionDelete
			return s.Cluster == o.Cluster && (applies || slices.Contains(s.Payload.Objects, o.Object))
		})
	})
}

// MissingEvidence returns what has to be queried before the plan is complete: what its request is planned from, and what the checks of
// its steps need.
func MissingEvidence(in Input, p *Plan) []evidence.Kind {
	if in.Offline || p.Request == nil {
		return nil
	}
	ps := newPlanState(in)
	if isApply(p, Step{}) {
		ps = ps.withMembershipChanges()
	}
	ps.restoring = p.Recovery != nil
	kinds := p.Request.evidence(ps)
	for _, c := range applicableChecks(p, p.Steps) {
		steps := c.steps
		if c.effects == everyPlan {
			steps = append(slices.Clip(steps), Step{})
		}
		for _, s := range steps {
			kinds = append(kinds, c.evidenceFor(ps, p, s)...)
		}
	}
	return lists.Filter(lists.SortedUnique(kinds), func(k evidence.Kind) bool {
		return k != evidence.StateKeys && in.Evidence[k].Status == evidence.NotQueried
	})
}
