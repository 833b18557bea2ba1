package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// NodeWaitConditions describes the nodes that a step must wait for, because it would take down a ready replica whose pod could not be
// rescheduled. It returns nil if the plan expects new nodes.
func (p *Plan) NodeWaitConditions(step Step, states []regions.ClusterState) []string {
	if p.ExpectsNodes {
		return nil
	}
	return p.describeUnschedulable(step, states)
}

func (p *Plan) describeUnschedulable(step Step, states []regions.ClusterState) []string {
	var out []string
	for _, id := range p.replicasToReschedule(step) {
		if state := findClusterState(states, id.Cluster); state != nil {
			if missing := describeMissingNode(*state, id, step.Traits().UsesLatestTemplate); missing != "" {
				out = append(out, missing)
			}
		}
	}
	return out
}

// replicasToReschedule returns the replicas whose pods a step terminates and that must run again.
func (p *Plan) replicasToReschedule(step Step) []regions.ReplicaID {
	switch {
	case step.Payload.Fault == FaultDNS, step.Payload.Fault == FaultAPI:
		return nil // the pods keep running
	case step.Traits().Replicas == EffectStops && !p.HasStep(func(t Traits) bool { return t.RestoresReplicas }):
		return nil // the evacuated region may have lost its nodes
	}
	return step.restartedReplicas()
}

// describeMissingNode returns "" unless it is known that no node could schedule a ready replica again. A pod that is updated, or is at or
// above the partition, is recreated from the latest template.
func describeMissingNode(state regions.ClusterState, id regions.ReplicaID, updated bool) string {
	pod, sts := FindPod(state, id), FindStatefulSet(state, id.Pool)
	if pod == nil || !pod.IsUp() {
		return ""
	}
	schedulability := pod.Return
	if updated || sts != nil && id.Ordinal >= sts.Partition {
		schedulability = pod.ReturnUpdated
	}
	if schedulability == nil || schedulability.Node != "" {
		return ""
	}
	return fmt.Sprintf("a node on which %s can be rescheduled (%s)", id, schedulability)
}

const expectNodesHint = "uncordon or add a node. If an autoscaler adds nodes on demand, re-run the command with --expect-nodes"

// checkSchedulability notes the steps that will wait for a node, and refuses a drill whose pods could not be rescheduled.
func checkSchedulability(ps *planState, b *planBuilder) {
	waits := false
	for _, step := range b.plan.Steps {
		for _, missing := range b.plan.describeUnschedulable(step, ps.clusterStates) {
			switch {
			case ps.ExpectNodes:
				b.addNote(fmt.Sprintf("step \"%s\" does not wait for %s, because you passed --expect-nodes", step.Summary, missing))
			case step.Traits().IsPlannedOutage:
				b.addRefusal(Refusal{
					Code: "no-node", Step: step.ID, Hint: expectNodesHint,
					Message: fmt.Sprintf("the drill cannot start, because the pods that it stops might not be rescheduled. Step \"%s\" "+
						"would have to wait for %s", step.Summary, missing),
				})
			default:
				waits = true
				b.addNote(fmt.Sprintf("step \"%s\" will wait for %s", step.Summary, missing))
			}
		}
	}
	if waits {
		b.addNote("to unblock the steps that wait for a node: " + expectNodesHint)
	}
	noteUnlistableNodes(ps, b)
}

func noteUnlistableNodes(ps *planState, b *planBuilder) {
	for _, s := range ps.clusters {
		restarts := func(step Step) bool {
			return slices.ContainsFunc(b.plan.replicasToReschedule(step), func(id regions.ReplicaID) bool {
				return id.Cluster == s.name && ps.isReady(id)
			})
		}
		if slices.Contains(s.state.Forbidden, regions.UnreadNodes) && slices.ContainsFunc(b.plan.Steps, restarts) {
			b.addNote(s.name + ": no permission to list nodes, so pods are restarted without checking that they can be rescheduled")
		}
	}
}
