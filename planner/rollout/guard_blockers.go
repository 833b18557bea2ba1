package rollout

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety/disruption"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// blockersInSnapshot returns what the safety checks must know about the action, and why the targets may not be taken down. The targets
// and all down replicas count against maxUnavailable. A new replica is added only while none is down.
func (g disruptionGuard) blockersInSnapshot(ctx context.Context, v clusterSnapshot, targets []regions.ReplicaID) (
	check planner.StepCheck, missing []string,
) {
	check, facts := g.newStepCheck(), g.observeFacts(v, targets)
	if !facts.Class().Skips(disruption.AwaitControllers) {
		if missing = append(describeUnobservedSpecs(v, g.step), g.run.describeDeletedStatefulSets(v)...); len(missing) > 0 {
			return check, missing
		}
	}
	var others map[regions.ReplicaID]string
	switch class := facts.Class(); {
	case class == disruption.Installation:
		return check, nil
	case class == disruption.SickRepair:
		missing = g.describeUnverifiedStarts(v, targets)
	case class.Skips(disruption.AwaitReplicas):
	case facts.Planned:
		check.TakesDown, check.RestoresService = targets, class.Skips(disruption.AwaitTolerance)
		return check, g.plannedOutageBlockers(ctx, v)
	default:
		others = g.run.expectedDown.filterProblems(g.unhealthyReplicas(ctx, v))
		maps.DeleteFunc(others, func(id regions.ReplicaID, _ string) bool { return slices.Contains(targets, id) })
		facts.OthersStayDown = g.doOthersStayDown(v, others, targets)
	}
	class := facts.Class()
	switch starting := describeStartingTargets(v, targets); {
	case !class.Skips(disruption.AwaitReplicas) && g.exceedsBudget(len(others), len(targets)):
		return check, sortedReasons(others)
	case class.Skips(disruption.AwaitTolerance):
		check.RestoresService, check.Stops, check.Unhealthy = true, targets, lists.Difference(replicasPendingUpdate(v), targets)
	case len(starting) > 0:
		return check, starting
	default:
		check.TakesDown, check.Unhealthy = targets, slices.Collect(maps.Keys(others))
	}
	if !class.Skips(disruption.AwaitNodes) {
		missing = append(missing, g.run.plan.NodeWaitConditions(g.step, v.sortedStates())...)
	}
	return check, missing
}

// exceedsBudget lets no other replica be down beside a batch, which was judged without it. Nor can a count of one quorum group's voters
// show that a database's other groups keep their quorum.
func (g disruptionGuard) exceedsBudget(others, targets int) bool {
	hasOtherGroups := g.run.Profile.Hooks.Groups != nil && g.run.Topology.Spec.Survive.Model != regions.ModelRanges
	return others+targets > g.run.Topology.Spec.Rollout.MaxUnavailable || others > 0 && (targets == 0 || g.step.IsBatch() || hasOtherGroups)
}

// describeStartingTargets lists the targets that are down but will recover by themselves.
func describeStartingTargets(v clusterSnapshot, targets []regions.ReplicaID) (out []string) {
	down := downReplicaReasons(v)
	for _, id := range targets {
		if down[id] != "" && !v.replica(id).IsStuck() {
			out = append(out, down[id])
		}
	}
	return out
}

// describeUnverifiedStarts gives the other replicas time to rejoin after a restart, if no query can show whether they have.
func (g disruptionGuard) describeUnverifiedStarts(v clusterSnapshot, targets []regions.ReplicaID) (out []string) {
	if !slices.Contains(g.run.plan.AssumedSafe, string(disruption.NeededReplica)) {
		return nil
	}
	for _, r := range replicas.Members(v.sortedStates()...) {
		if !slices.Contains(targets, r.ID) && g.run.Now().Sub(r.ReadinessChanged()) < min(replicas.StartupGrace, g.waitTimeout()/2) {
			out = append(out, r.ID.String()+" to have time to rejoin the database, because a quorum may need it")
		}
	}
	return out
}

// plannedOutageBlockers lists the unhealthy replicas before a drill or an evacuation. A resumed evacuation does not wait for its own.
func (g disruptionGuard) plannedOutageBlockers(ctx context.Context, v clusterSnapshot) []string {
	unhealthy := g.unhealthyReplicas(ctx, v)
	for _, id := range g.step.Payload.Targets {
		if unhealthy[id] != "" && g.step.Traits().Replicas == planner.EffectStops {
			delete(unhealthy, id)
			g.run.expectedDown.addUntilStepEnds(id, g.step)
		}
	}
	return append(sortedReasons(unhealthy), g.run.plan.NodeWaitConditions(g.step, v.sortedStates())...)
}

// describeUnobservedSpecs lists the StatefulSets whose controller has not observed the latest generation, so that its next action is
// unknown. Those of read replicas matter only to their own steps.
func describeUnobservedSpecs(v clusterSnapshot, step planner.Step) []string {
	var out []string
	for _, state := range v.sortedStates() {
		for _, sts := range state.StatefulSets {
			matters := sts.Name != state.ReadPool || step.Payload.ReadReplica && step.Cluster == state.Cluster
			if sts.ObservedGeneration < sts.Generation && matters {
				out = append(out, fmt.Sprintf("the StatefulSet controller in %s to observe the latest generation of %s", state.Cluster,
					sts.Name))
			}
		}
	}
	return out
}

// sortedReasons returns the reasons ordered by replica ID.
func sortedReasons(unhealthy map[regions.ReplicaID]string) []string {
	ids := slices.SortedFunc(maps.Keys(unhealthy), func(a, c regions.ReplicaID) int { return strings.Compare(a.String(), c.String()) })
	out := make([]string, len(ids))
	for i, id := range ids {
		out[i] = unhealthy[id]
	}
	return out
}
