package planner

import (
	"maps"
	"slices"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
)

// StepCheck evaluates the safety checks of one step of a running plan against the clusters as they are now. It calls the same functions
// as the planner.
type StepCheck struct {
	Plan *Plan
	Step Step
	// TakesDown are the serving replicas that the step's next write takes down.
	TakesDown []regions.ReplicaID
	// Stops are the replicas that it stops, whatever their state.
	Stops []regions.ReplicaID
	// PassedHealthCheck is set if the database's health check has just passed.
	PassedHealthCheck bool
	// Unhealthy are other replicas that count as down although their pods are ready.
	Unhealthy []regions.ReplicaID
	// Departing are the replicas that the run removes.
	Departing regions.DepartingReplicas
	// RestoresService is set if the step repairs a replica that is down, or finishes a change that cannot be abandoned. It then needs no
	// healthy database, and no evidence from it except which replicas are needed.
	RestoresService bool
}

// CheckResult is the result of safety checks. It is safe if it has no refusals, and no unknown result that defers the step.
type CheckResult struct {
	Refusals []Refusal       `json:"refusals,omitempty"`
	Unknown  []UnknownResult `json:"unknown,omitempty"`
}

// Blocking returns the unknown results that keep the step from running.
func (r CheckResult) Blocking() []UnknownResult {
	return lists.Filter(r.Unknown, func(u UnknownResult) bool { return u.Defers })
}

// MayPass reports whether all refusals describe conditions that can end by themselves, such as a replica that is restarting.
func (r CheckResult) MayPass() bool {
	return !slices.ContainsFunc(r.Refusals, func(refusal Refusal) bool {
		return refusal.Code != codeTransient && (refusal.Check == "" || !slices.Contains(findCheck(refusal.Check).waitsOn, refusal.Code))
	})
}

// NeedsGuard reports whether the step may only write once the other replicas and the database are healthy.
func (p *Plan) NeedsGuard(s Step) bool {
	return s.Disruptive() && p.DisruptionOf(s).Class() != disruption.Installation && !findCheck(checkHealth).isExempt(p, s)
}

// checkedStep returns the step with the replicas that its next write disrupts.
func (c StepCheck) checkedStep() Step {
	step := c.Plan.stepToCheck(c.Step)
	if len(c.TakesDown) > 0 {
		step.Disrupts = c.TakesDown
	} else if len(c.Stops) > 0 {
		step.Disrupts = c.Stops
	}
	return step
}

// TargetClusters returns the clusters in which the step stops or starts replicas.
func (c StepCheck) TargetClusters() []string {
	step := c.checkedStep()
	return ClustersOfReplicas(slices.Concat(step.Disrupts, step.Payload.Targets))
}

func (c StepCheck) checks() []checkedSteps {
	step := c.checkedStep()
	return lists.Filter(applicableChecks(c.Plan, []Step{step}), func(check checkedSteps) bool {
		// An overlay starts no pod, and a plan may apply it in order to repair the database.
		return check.beforeStep && !step.Traits().Overlay
	})
}

// HasChecks reports whether any check applies to the step.
func (c StepCheck) HasChecks() bool {
	return (!c.Plan.Lifecycle().IsNew() || c.Plan.Destroys || c.Plan.Recovery != nil) && len(c.checks()) > 0
}

// Evidence returns what has to be queried for the step. in has the topology, the profile, the overlays and the observations.
func (c StepCheck) Evidence(in Input) []evidence.Kind {
	ps := c.planState(in)
	var kinds []evidence.Kind
	for _, check := range c.checks() {
		kinds = append(kinds, check.evidenceFor(ps, c.Plan, check.steps[0])...)
	}
	return lists.Filter(lists.SortedUnique(kinds), func(k evidence.Kind) bool {
		isNeededAnyway := c.Plan.Recovery != nil || k == evidence.Members && c.Step.Payload.Replaces || k == evidence.Participation ||
			k == evidence.Health
		return !c.restoresService(ps) || !k.IsFromDatabase() || isNeededAnyway
	})
}

func (c StepCheck) restoresService(ps *planState) bool {
	return c.RestoresService || len(c.TakesDown) == 0 && ps.restoresService(c.Plan.stepToCheck(c.Step))
}

// Evaluate returns the result of the step's checks. in must have the results of the queries that Evidence returned.
func (c StepCheck) Evaluate(in Input) CheckResult {
	ps, plan := c.planState(in), *c.Plan
	plan.Refusals, plan.Notes, plan.Held, plan.Unknown = nil, nil, nil, nil
	if plan.Recovery != nil {
		plan.Recovery = new(*plan.Recovery)
	}
	b := &planBuilder{plan: &plan, members: c.liveMembers(ps), running: &c, heldBack: map[string]DeferredStep{}}
	var result CheckResult
	for _, check := range c.checks() {
		step := check.steps[0]
		b.evaluateCheck(ps, check.safetyCheck, check.steps)
		for _, u := range check.unknownResults(ps, c.Plan, step) {
			// Every released role that may take a replica down includes pods/exec.
			isMissing := u.Status == evidence.Failed || u.Status == evidence.Forbidden && u.Evidence.IsFromDatabase()
			u.Assumed = isMissing && slices.Contains(c.Plan.AssumedSafe, u.Check)
			u.Defers = isMissing && !u.Assumed && !c.restoresService(ps) && !judgesItsEvidence(u.Check)
			result.Unknown = append(result.Unknown, u)
		}
	}
	result.Refusals, result.Unknown = plan.Refusals, append(plan.Unknown, result.Unknown...)
	return result
}

// planState returns the state at this point of the run: the overlays are applied, and the plan decides which regions are skipped.
func (c StepCheck) planState(in Input) *planState {
	in.ExcludedRegions, in.CheckManifests = c.Plan.ExcludedRegions, true
	for _, region := range in.Topology.Spec.Regions {
		if !slices.Contains(c.Plan.EvacuatedRegions(), region.Name) {
			in.Returns = append(slices.Clip(in.Returns), region.Name)
		}
	}
	if c.Plan.Recovery != nil {
		return newRecoveryState(in)
	}
	ps := newPlanState(in)
	ps.running = &c
	for _, p := range ps.everyPool() {
		if p.live != nil && !c.Step.Traits().KeepsTemplate && !c.Step.Traits().IsPlannedOutage {
			p.template = NewestTemplate(*p.live)
		}
	}
	return ps
}

// liveMembers counts a replica that was scaled away, or is about to be, as a member that is down, unless this run has removed it.
func (c StepCheck) liveMembers(ps *planState) regions.Membership {
	members := regions.ObservedMembership(ps.fullTopology, ps.clusterStates, regions.SurplusCountsAsMember)
	for _, state := range ps.clusterStates {
		for _, pod := range state.MemberPods() {
			if pod.Orphaned == nil && !slices.Contains(ExpectedReplicas(state), pod.ID) {
				members.Down[pod.ID] = true
			}
		}
	}
	for _, id := range c.Unhealthy {
		members.Down[id] = true
	}
	removed := maps.Clone(c.Departing)
	maps.DeleteFunc(removed, func(_ regions.ReplicaID, isDone bool) bool { return !isDone })
	members.Layout.Members = slices.DeleteFunc(slices.Clone(members.Layout.Members), func(m regions.Member) bool {
		return removed[m.ID] || c.isForceRemoved(ps, m.ID.Cluster)
	})
	members.Layout.Replication = c.liveReplicationRules(ps)
	return members
}

// isForceRemoved reports whether the cluster is being removed, and no step that is still to run removes its members.
func (c StepCheck) isForceRemoved(ps *planState, cluster string) bool {
	if !regions.IsClusterBeingRemoved(ps.fullTopology, cluster) {
		return false
	}
	remaining := c.Plan.Steps[max(0, slices.IndexFunc(c.Plan.Steps, func(s Step) bool { return s.ID == c.Step.ID })):]
	return !slices.ContainsFunc(remaining, func(s Step) bool {
		return slices.Contains(s.Payload.RemovedClusters, cluster) || slices.Contains(ClustersOfReplicas(s.Payload.Targets), cluster)
	})
}

// liveReplicationRules returns the rules that the database has just reported, and those of the plan for what was not queried again.
func (c StepCheck) liveReplicationRules(ps *planState) []regions.ReplicationRule {
	in, planned := ps.Input, c.Plan.Goal.Replication
	if !in.Evidence.IsKnown(evidence.Replication) {
		in.Replication = regions.RulesAfterRebalancing(planned)
	}
	if at := slices.IndexFunc(planned, func(r regions.ReplicationRule) bool { return r.Placement != nil }); at >= 0 && in.Placement == nil {
		in.Placement = planned[at].Placement
	}
	return regions.DistinctRules(EffectiveReplicationRules(in))
}
