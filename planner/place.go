package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// AwaitedNodes describes the nodes that a step must wait for, because it would take down a ready replica whose pod could not be
// rescheduled. It returns nil if the plan expects new nodes.
func (p *Plan) AwaitedNodes(step Step, states []regions.ClusterState) []string {
	if p.ExpectsNodes {
		return nil
	}
	return p.lackedNodes(step, states)
}

func (p *Plan) lackedNodes(step Step, states []regions.ClusterState) []string {
	var out []string
	for _, id := range p.endsFor(step) {
		if state := stateOf(states, id.Cluster); state != nil {
			if lacked := lackedNode(*state, id, step.Traits().Renews); lacked != "" {
				out = append(out, lacked)
			}
		}
	}
	return out
}

// endsFor returns the replicas whose pods a step terminates and that must run again.
func (p *Plan) endsFor(step Step) []regions.ReplicaID {
	switch {
	case step.Payload.Fault == FaultNames, step.Payload.Fault == FaultAPI:
		return nil // the pods keep running
	case step.Traits().Replicas == Ends && !p.Has(func(t Traits) bool { return t.BringsBack }):
		return nil // the evacuated region may have lost its nodes
	}
	return step.Disrupts
}

// lackedNode returns "" unless it is known that no node could schedule a ready replica again. A pod that is updated, or is at or above
// the partition, is recreated from the latest template.
func lackedNode(state regions.ClusterState, id regions.ReplicaID, updated bool) string {
	pod, set := FindPod(state, id), FindSet(state, id.Pool)
	if pod == nil || !pod.Up() {
		return ""
	}
	place := pod.Return
	if updated || set != nil && id.Ordinal >= set.Partition {
		place = pod.ReturnUpdated
	}
	if place == nil || place.Node != "" {
		return ""
	}
	return fmt.Sprintf("a node on which %s can be rescheduled (%s)", id, place)
}

const expectNodes = "uncordon or add a node. If an autoscaler adds nodes on demand, re-run the command with --expect-nodes"

// awaitNodes notes the steps that will wait for a node, and refuses a drill whose pods could not be rescheduled.
func awaitNodes(pic *picture, d *draft) {
	waits := false
	for _, step := range d.plan.Steps {
		for _, lacked := range d.plan.lackedNodes(step, pic.answers) {
			switch {
			case pic.ExpectNodes:
				d.note(fmt.Sprintf("step \"%s\" does not wait for %s, because you passed --expect-nodes", step.Summary, lacked))
			case step.Traits().Calm:
				d.refuse(Refusal{
					Code: "no-node", Step: step.ID, Hint: expectNodes,
					Message: fmt.Sprintf("the drill cannot start, because the pods that it stops might not be rescheduled. Step \"%s\" "+
						"would have to wait for %s", step.Summary, lacked),
				})
			default:
				waits = true
				d.note(fmt.Sprintf("step \"%s\" will wait for %s", step.Summary, lacked))
			}
		}
	}
	if waits {
		d.note("to unblock the steps that wait for a node: " + expectNodes)
	}
	noteUnseenNodes(pic, d)
}

func noteUnseenNodes(pic *picture, d *draft) {
	for _, s := range pic.sites {
		ends := func(step Step) bool {
			return slices.ContainsFunc(d.plan.endsFor(step), func(id regions.ReplicaID) bool {
				return id.Cluster == s.name && pic.serves(id)
			})
		}
		if slices.Contains(s.state.NotLooked, regions.NotLookedNodes) && slices.ContainsFunc(d.plan.Steps, ends) {
			d.note(s.name + ": no permission to list nodes, so pods are restarted without checking that they can be rescheduled")
		}
	}
}
