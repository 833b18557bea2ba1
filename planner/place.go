package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// AwaitedNodes says which nodes a step has to wait for: it would take down a replica that serves and has to come back, and no
// node could take its pod. A plan that expects new nodes waits for none.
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

// endsFor returns the replicas whose pods a step ends and that have to come back.
func (p *Plan) endsFor(step Step) []regions.ReplicaID {
	switch {
	case step.Payload.Fault == FaultNames, step.Payload.Fault == FaultAPI:
		return nil // they run on
	case step.Traits().Replicas == Ends && !p.Has(func(t Traits) bool { return t.BringsBack }):
		return nil // the region that is evacuated may have lost its nodes
	}
	return step.Disrupts
}

// lackedNode says that no node could take a serving replica back. It is empty if there is one, or if that is not known. A pod
// that is updated, or above the partition, comes back with the newest template.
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

// expectNodes is the hint for that case.
const expectNodes = "uncordon or add a node. If an autoscaler adds nodes on demand, re-run the command with --expect-nodes"

// awaitNodes notes which steps will wait for a node. A drill begins only if all its replicas have one.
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

// noteUnseenNodes notes the clusters in which it is not known whether there are nodes.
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
