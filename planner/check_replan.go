package planner

import (
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
)

// CodePlanChanged is the refusal code of a run whose plan no longer fits the clusters.
const CodePlanChanged = "plan-changed"

// Replan builds the plan for the same request from a new observation. A cluster that the plan skipped as unreachable is still skipped,
// unless it is being removed or was declared lost, because that relies on its staying away. The plan must have a Request.
func Replan(p *Plan, in Input) *Plan {
	in.Observed, in.replanned = slices.Clone(in.Observed), p
	for i, o := range in.Observed {
		if p.SkipsAsUnreachable(o.Cluster) {
			in.Observed[i] = Observation{
				Cluster: o.Cluster, Unreachable: reasonNotContacted, State: regions.ClusterState{Cluster: o.Cluster},
			}
		}
	}
	return p.Request.build(in)
}

// SkipsAsUnreachable reports whether the run treats a cluster as unreachable even if it returns.
func (p *Plan) SkipsAsUnreachable(cluster string) bool {
	return slices.Contains(p.UnreachableClusters(), cluster)
}

// CompareWithApproved returns why a run must not continue with the approved plan, given a fresh one from Replan. Before the first step,
// the fresh plan must also have the same disruptive and irreversible steps. Later it describes only the remainder, and the lock has kept
// other runs out.
func CompareWithApproved(approved, fresh *Plan, beforeFirstStep bool) CheckResult {
	result := CheckResult{Refusals: fresh.Refusals, Unknown: lists.Filter(fresh.Unknown, func(u UnknownResult) bool {
		return u.Defers && slices.ContainsFunc(fresh.Held, func(h DeferredStep) bool {
			return h.Check == u.Check && approved.findStep(h.Step) != nil
		})
	})}
	if len(result.Refusals)+len(result.Unknown) > 0 {
		return result
	}
	changes := approved.describeDeferrals(fresh)
	if isRequest[applyRequest](approved) && approved.Lifecycle().IsNew() && !fresh.Lifecycle().IsNew() && beforeFirstStep {
		changes = append(changes, "the database now exists, so its replicas must not restart at once")
	}
	if beforeFirstStep {
		changes = slices.Concat(changes, approved.describeOtherSteps(fresh), approved.describeOtherConfirmations(fresh),
			lists.Map(approved.overwriteDrift(fresh), Drift.String))
	}
	if len(changes) > 0 {
		result.Refusals = []Refusal{{
			Code: CodePlanChanged, Hint: "re-run the command, and review the new plan",
			Message: "the deployment has changed since the plan was built: " +
				texts.SafeLine(strings.Join(changes[:min(3, len(changes))], "; ")),
		}}
	}
	return result
}

func (p *Plan) findStep(id string) *Step {
	if at := slices.IndexFunc(p.Steps, func(s Step) bool { return s.ID == id }); at >= 0 {
		return &p.Steps[at]
	}
	return nil
}

func (p *Plan) describeDeferrals(fresh *Plan) (out []string) {
	for _, region := range lists.Difference(fresh.EvacuatedRegions(), p.EvacuatedRegions()) {
		out = append(out, "region "+region+" is now evacuated")
	}
	for _, region := range lists.Difference(p.EvacuatedRegions(), fresh.EvacuatedRegions()) {
		out = append(out, "region "+region+" is no longer evacuated")
	}
	for _, h := range fresh.Held {
		if s := p.findStep(h.Step); s != nil && s.needsApproval() {
			out = append(out, "step \""+s.Summary+"\" would now be deferred, because "+h.Reason)
		}
	}
	return out
}

// needsApproval reports whether the step may run only if the approved plan showed it.
func (s Step) needsApproval() bool {
	return s.effects()&(effectTakesDown|effectRemovesMember|effectReleasesVolume|effectIrreversible) != 0
}

// describeOtherSteps ignores steps that another run has completed, which the engine skips.
func (p *Plan) describeOtherSteps(fresh *Plan) (out []string) {
	for _, s := range fresh.Steps {
		switch was := p.findStep(s.ID); {
		case was == nil && p.cannotRunWithout(s, fresh):
			out = append(out, "it now also needs the step \""+s.Summary+"\"")
		case was == nil || !s.needsApproval():
		case !was.covers(s):
			out = append(out, "step \""+was.Summary+"\" would now affect other replicas or data")
		case was.keepsQuorum() && s.FaultTolerance != nil && !s.keepsQuorum() && s.Traits().IsPlannedOutage:
			out = append(out, "step \""+was.Summary+"\" would now cause an outage")
		}
	}
	for _, s := range p.Steps {
		if s.isNeverSkipped() && fresh.findStep(s.ID) == nil && !fresh.defers(s) {
			out = append(out, "step \""+s.Summary+"\" is no longer needed")
		}
	}
	return out
}

// isNeverSkipped reports whether the engine cannot tell that the step has become obsolete. It would repeat a replacement, and wait in vain
// for a finalization whose upgrade was rolled back.
func (s Step) isNeverSkipped() bool {
	return s.Payload.Replaces && s.StopsOnPause() || s.Payload.IsRequested && s.effects()&effectFinalizes != 0
}

func (s Step) keepsQuorum() bool { return s.FaultTolerance != nil && s.FaultTolerance.HasQuorum() }

func (p *Plan) defers(s Step) bool {
	return slices.ContainsFunc(p.Held, func(h DeferredStep) bool { return h.Step == s.ID })
}

// cannotRunWithout reports whether a step that only the fresh plan has makes p stale. A step that the user saw as deferred does not. Nor
// does a new repair, because the guard waits for the replicas that are down, or an update that p has in one of its batches.
func (p *Plan) cannotRunWithout(s Step, fresh *Plan) bool {
	changesMembers := func(s Step) bool { return s.Traits().Replicas == EffectAdds && !s.Payload.Missing || removesMember(s) }
	isRepair := s.Traits().Final == "" && fresh.DisruptionOf(s).Down
	return !p.defers(s) && !isRepair && !p.updatesInBatch(s) &&
		(s.needsApproval() || s.Traits().Replicas == EffectAdds && slices.ContainsFunc(p.Steps, changesMembers))
}

// covers reports whether approving s also approves a later version of the same step.
func (s Step) covers(now Step) bool {
	isApprovedVolume := func(v VolumeToDelete) bool {
		return slices.ContainsFunc(s.Payload.Discards, func(was VolumeToDelete) bool { return was.UID == v.UID && was.Volume == v.Volume })
	}
	return len(lists.Difference(now.Disrupts, s.Disrupts))+len(lists.Difference(now.Payload.Targets, s.Payload.Targets)) == 0 &&
		len(lists.Filter(now.Payload.Discards, isApprovedVolume)) == len(now.Payload.Discards) && now.Payload.Version == s.Payload.Version
}

// describeOtherConfirmations lists what the user would now be prompted for, or what the command would do before the run.
func (p *Plan) describeOtherConfirmations(fresh *Plan) (out []string) {
	if fresh.Removal != nil && p.Removal != nil {
		for _, cluster := range lists.Difference(fresh.Removal.Unconfirmed, p.Removal.Unconfirmed) {
			out = append(out, "scale-in protection now applies to "+cluster)
		}
	}
	for _, l := range fresh.RemovedClusters {
		if slices.ContainsFunc(p.RemovedClusters, func(was RemovedClusterView) bool { return was.Name == l.Name && was.Untouched != "" }) &&
			l.Untouched == "" {
			out = append(out, "cluster "+l.Name+" is reachable again")
		}
	}
	if p.Recovery != nil && fresh.Recovery != nil {
		request, _ := fresh.Request.(RecoveryRequest)
		out = append(out, describeOtherRecovery(p.Recovery, fresh.Recovery, request.RequireSnapshot)...)
	}
	return out
}

func describeOtherRecovery(was, now *Recovery, savesSnapshot bool) (out []string) {
	for _, cluster := range lists.Difference(now.Unfenced, was.Unfenced) {
		out = append(out, "cluster "+cluster+" can no longer be fenced")
	}
	if savesSnapshot && now.Serving != (regions.ReplicaID{}) && now.Serving != was.Serving {
		out = append(out, now.Serving.String()+" now has the most recent data of the other side, and no snapshot of it is saved")
	}
	if was.ReplacesData != now.ReplacesData || !was.Overwrites && now.Overwrites {
		out = append(out, "the data to replace is no longer the same")
	}
	return out
}

// irreversibleDrift returns the irreversible steps that are not in the saved plan, such as a finalization whose time has come.
func (s *SavedPlan) irreversibleDrift(fresh *Plan) []Drift {
	var out []Drift
	for _, step := range fresh.Steps {
		if step.Traits().Final != "" && s.findStep(step.ID) == nil {
			out = append(out, Drift{
				"irreversible", step.Cluster, "step \"" + step.Summary + "\" cannot be undone, and is not in the saved plan",
			})
		}
	}
	return out
}
