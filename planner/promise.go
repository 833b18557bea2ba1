package planner

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/manifest"
	"quorate.dev/quorate/regions"
)

// ExposureNow returns the failures that the database tolerates now. Replicas that are not ready or are unreachable count as down.
func ExposureNow(t *regions.Topology, states []regions.ClusterState) regions.Exposure {
	return ExposureUnder(nil, t, states)
}

// ExposureUnder is like CurrentFaultTolerance, but uses the replication rules that the database reported, if any.
func ExposureUnder(rules []regions.Replication, t *regions.Topology, states []regions.ClusterState) regions.Exposure {
	members := regions.MembersNow(t, states, regions.UnaskedStay)
	members.Layout.Replication = regions.Kinds(rules)
	return members.Exposure()
}

// ExposureShown is like FaultToleranceWithRules, but accounts for membership changes in progress ([regions.Membership.Moved]).
func ExposureShown(
	rules []regions.Replication, t *regions.Topology, states []regions.ClusterState, known regions.Departures,
) regions.Exposure {
	members := regions.MembersNow(t, states, regions.UnaskedStay).Moved(states, known)
	members.Layout.Replication = regions.Kinds(rules)
	return members.Exposure()
}

// promise records which replicas are down before the run, and the resulting fault tolerance. Before the initialisation the survival goal
// does not apply, and the layout is the declared one.
func (d *draft) promise(pic *picture) {
	survive := pic.Topology.Spec.Survive
	p := Promise{
		Failure: survive.Failure, WhileUpdating: survive.WhileUpdating, Basis: basisDeclared,
		InForce: pic.initialised || pic.incomplete(), // an unavailable cluster may have data
	}
	layout := regions.DeclaredLayout(pic.Topology)
	if pic.CheckManifests {
		layout = manifest.WorstLayout(pic.Topology, pic.Desired)
		p.Guaranteed = weakerGuarantee(pic.Topology, layout)
	}
	d.members = regions.Membership{Layout: layout, Down: map[regions.ReplicaID]bool{}}
	if p.InForce {
		d.members = regions.MembersNow(pic.wide, pic.answers, regions.UnaskedStay)
		if slices.ContainsFunc(pic.answers, func(s regions.ClusterState) bool { return len(s.Pods) > 0 }) {
			p.Basis = basisLive
		}
		p.Replication = regions.Kinds(Rules(pic.Input))
		d.members.Layout.Replication = p.Replication
	}
	shown := d.members
	if shown.Layout.Model == regions.ModelQuorumGroup { // a non-voting member does not affect quorum
		shown = shown.Moved(pic.answers, nil)
	}
	shown.Layout = pic.withRecordedGoal(shown.Layout)
	p.AtRest, p.Now = shown.Layout.Exposure(nil), shown.Exposure()
	d.plan.Promise = p
}

// GuaranteeOf returns what the scheduling rules of the built manifests guarantee. It is nil if they guarantee the survival goal.
func GuaranteeOf(t *regions.Topology, desired map[string][]map[string]any) *Guarantee {
	return weakerGuarantee(t, manifest.WorstLayout(t, desired))
}

func weakerGuarantee(t *regions.Topology, worst regions.Layout) *Guarantee {
	var g, declared Guarantee
	if slices.Equal(worst.Members, regions.DeclaredLayout(t).Members) {
		return nil
	}
	g.Failure, g.WhileUpdating = manifest.Guarantee(t, worst)
	if declared.Failure, declared.WhileUpdating = manifest.Guarantee(t, regions.DeclaredLayout(t)); g == declared {
		return nil
	}
	return &g
}

// The values of SurvivalGoal.Basis.
const (
	basisDeclared = "declared"
	basisLive     = "live"
)

// BreaksPromise describes how a fault tolerance falls short of the goal during updates, or returns "" if it meets the goal.
func BreaksPromise(e regions.Exposure, promise regions.Failure) string {
	switch {
	case !e.Available():
		return fmt.Sprintf("the database would lose quorum (quorum margin %d)", e.Slack)
	case promise != "" && promise != regions.FailureNone && !e.Survives[promise]:
		return fmt.Sprintf("the database would not tolerate the loss of one %s (required by survive.whileUpdating)", promise)
	}
	return ""
}

// keepsPromise reports whether a step stays in the plan. A step that violates the survival goal refuses the plan; while a cluster is
// unavailable, the step is deferred instead. Restarting a replica that is already down is always allowed, because that is how it is
// repaired.
func (d *draft) keepsPromise(s Step) bool {
	free := !slices.ContainsFunc(s.Disrupts, func(id regions.ReplicaID) bool { return !d.members.Down[id] })
	// If the membership change is refused, the goal would be evaluated for replicas that will never exist.
	moot := slices.ContainsFunc(d.plan.Refusals, func(r Refusal) bool { return r.Code == codeMembersChanged })
	if free || moot || !d.plan.Promise.InForce {
		return true
	}
	silent := strings.Join(d.plan.Away(), ", ")
	unknown := d.members.Layout.Model == regions.ModelNone
	reason := BreaksPromise(*s.Exposure, d.plan.PromisedMeanwhile())
	switch {
	case unknown && silent != "":
		d.putOff(s, "cannot determine whether the database stays available during this step. The state of the replicas in "+silent+
			" is unknown, so they count as down")
		return false
	case unknown, reason == "":
		return true
	case silent != "":
		d.putOff(s, reason+", because the replicas in "+silent+" count as down"+d.weakestText())
		return false
	}
	d.refuse(Refusal{
		Code: "breaks-promise", Cluster: s.Cluster, Step: s.ID,
		Message: s.Summary + ": " + reason + d.weakestText(), Hint: d.promiseHint(*s.Exposure),
	})
	return true
}

func (d *draft) promiseHint(e regions.Exposure) string {
	weakest, found := d.members.Layout.Weakest()
	switch {
	case !e.Available():
		return "add replicas or regions, and wait for them to become ready before restarting this replica"
	case found && weakest.Placing != nil:
		return "run `quorate apply` first, which waits until the data is replicated across regions; `quorate status` shows the progress"
	case found && weakest.OneRegion:
		return "configure the database to replicate " + weakest.Of + " across regions, or lower survive.whileUpdating in the topology"
	case found:
		return "in the database, raise the number of voters of " + weakest.Of + " to match survive.voters. Alternatively, lower " +
			"survive.whileUpdating in the topology"
	case d.grows:
		return "add the new replicas first, in a separate `quorate apply` without the other changes. Alternatively, lower " +
			"survive.whileUpdating in the topology"
	}
	return "lower survive.whileUpdating in the topology, or add replicas or regions"
}

// weakestText names the database's weakest replication rule, if it is weaker than the topology declares.
func (d *draft) weakestText() string {
	weakest, found := d.members.Layout.Weakest()
	switch {
	case !found:
		return ""
	case weakest.Placing != nil:
		return " (the database has " + weakest.Of + ")"
	case weakest.OneRegion:
		return fmt.Sprintf(". The database keeps all %d voters of %s in one region", weakest.Voters, weakest.Of)
	}
	return fmt.Sprintf(". The database has %d voters of %s, but survive.voters is %d", weakest.Voters, weakest.Of, d.members.Layout.Voters)
}

// notePromise adds a note if the goal is not met even with every replica ready.
func notePromise(pic *picture, d *draft) {
	switch p := d.plan.Promise; {
	case p.Basis != basisLive || p.Failure == "" || p.Failure == regions.FailureNone || p.AtRest.Survives[p.Failure]:
	case pic.spreading && d.members.Layout.Exposure(nil).Survives[p.Failure]:
		d.note(fmt.Sprintf("the database does not tolerate the loss of one %s yet (required by survive.failure); it will at the end of "+
			"this plan", p.Failure))
	default:
		d.note(fmt.Sprintf("with the current replica placement, the database does not tolerate the loss of one %s (required by "+
			"survive.failure), even when all replicas are ready%s", p.Failure, d.weakestText()))
	}
}
