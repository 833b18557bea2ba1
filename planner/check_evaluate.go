package planner

import (
	"cmp"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/planner/safety/evidence"
)

func findCheck(name string) safetyCheck {
	table := safetyChecks()
	return table[slices.IndexFunc(table, func(c safetyCheck) bool { return c.name == name })]
}

func (c safetyCheck) isExempt(p *Plan, s Step) bool {
	return slices.ContainsFunc(c.exemptions, func(e exemption) bool { return e.applies(p, s) }) ||
		p.DisruptionOf(s).Class().Skips(disruption.Check(c.name))
}

func (c safetyCheck) appliesTo(p *Plan, s Step, e effects) bool {
	return c.effects&(e|everyPlan) != 0 && !c.isExempt(p, s)
}

// evaluateCheck evaluates a check once per plan.
func (b *planBuilder) evaluateCheck(ps *planState, c safetyCheck, steps []Step) {
	if c.evaluate == nil || slices.Contains(b.evaluatedChecks, c.name) {
		return
	}
	b.evaluatedChecks = append(b.evaluatedChecks, c.name)
	defer b.attributeTo(c.name)()
	c.evaluate(ps, b, steps)
}

// attributeTo returns a function that labels the refusals and deferred steps added since this call. A check's function uses it if an
// operation also calls it directly, in order to plan around the result.
func (b *planBuilder) attributeTo(check string) func() {
	refused, deferred := slices.Clone(b.plan.Refusals), len(b.plan.Held)
	return func() {
		for i, r := range b.plan.Refusals {
			if r.Check == "" && !slices.Contains(refused, r) {
				b.plan.Refusals[i].Check = check
			}
		}
		for i := deferred; i < len(b.plan.Held); i++ {
			b.plan.Held[i].Check = cmp.Or(b.plan.Held[i].Check, check)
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

// AppliedCheck is a safety check that applies to a plan.
type AppliedCheck struct {
	Name string
	// Steps are the IDs of the steps that it protects, and Evidence is what it needs for them.
	Steps    []string
	Evidence []evidence.Kind
	// BeforeStep is set if the engine evaluates it before each of these steps, even without a rollout.Replanner.
	BeforeStep bool
}

// AppliedChecks returns the safety checks of a plan that was built from the input, in the order of evaluation.
func AppliedChecks(in Input, p *Plan) []AppliedCheck { return stateOfPlan(in, p).appliedChecks(p) }

func stateOfPlan(in Input, p *Plan) *planState {
	if p.Recovery != nil {
		return newRecoveryState(in)
	}
	return newPlanState(in)
}

func (ps *planState) appliedChecks(p *Plan) []AppliedCheck {
	return lists.Map(applicableChecks(p, p.Steps), func(c checkedSteps) AppliedCheck {
		out := AppliedCheck{Name: c.name, BeforeStep: c.beforeStep, Steps: lists.Map(c.steps, func(s Step) string { return s.ID })}
		if c.effects == everyPlan {
			c.steps = append(slices.Clip(c.steps), Step{})
		}
		out.Evidence = lists.SortedUnique(lists.FlatMap(c.steps, func(s Step) []evidence.Kind { return c.evidenceFor(ps, p, s) }))
		return out
	})
}

// CheckNames returns the names of all safety checks.
func CheckNames() []string {
	return lists.Map(safetyChecks(), func(c safetyCheck) string { return c.name })
}

// checkSteps evaluates every check that applies to the plan's steps, and defers the steps whose result is unknown.
func checkSteps(ps *planState, b *planBuilder) {
	checks := applicableChecks(b.plan, b.plan.Steps)
	for _, c := range checks {
		b.evaluateCheck(ps, c.safetyCheck, c.steps)
	}
	if len(b.plan.Refusals) == 0 {
		deferUnknownSteps(ps, b, checks)
	} else if b.plan.Destroys || b.plan.HasStep(func(t Traits) bool { return t.IsPlannedOutage }) {
		b.plan.Steps, b.plan.Objects = []Step{}, []ObjectChange{} // no part of it can run alone
	}
}

// checkOptionalStep evaluates the checks of a step that the plan can do without. It returns why the step must be left out, or "".
func (b *planBuilder) checkOptionalStep(ps *planState, s Step) string {
	plan := *b.plan
	plan.Refusals, plan.Notes, plan.Held = nil, nil, nil
	trial := &planBuilder{plan: &plan, members: b.members, heldBack: map[string]DeferredStep{}}
	for _, c := range applicableChecks(&plan, []Step{s}) {
		if c.effects != everyPlan { // checkSteps has evaluated those
			trial.evaluateCheck(ps, c.safetyCheck, c.steps)
		}
		if len(plan.Refusals) > 0 {
			return plan.Refusals[0].Message
		}
		for _, u := range c.unknownResults(ps, &plan, s) {
			if u.Status == evidence.Failed && !u.Assumed {
				return u.String()
			}
		}
	}
	return ""
}

// evidenceFor returns what a check needs for a step. A database that does not exist yet has nothing to report.
func (c safetyCheck) evidenceFor(ps *planState, p *Plan, s Step) []evidence.Kind {
	if c.evidence == nil || ps.Offline {
		return nil
	}
	return lists.Filter(c.evidence(ps, p, s), func(k evidence.Kind) bool {
		return ps.stage.IsInstalled() || ps.restoring || !k.IsFromDatabase()
	})
}

// MissingEvidence returns what has to be queried before the plan is complete: what its request is planned from, and what the checks of
// its steps need.
func MissingEvidence(in Input, p *Plan) []evidence.Kind {
	if in.Offline || p.Request == nil {
		return nil
	}
	ps := stateOfPlan(in, p)
	kinds := p.Request.evidence(ps)
	for _, c := range ps.appliedChecks(p) {
		kinds = append(kinds, c.Evidence...)
	}
	return lists.Filter(lists.SortedUnique(kinds), func(k evidence.Kind) bool {
		return k != evidence.StateKeys && in.Evidence[k].Status == evidence.NotQueried
	})
}
