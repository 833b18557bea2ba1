package planner

import (
	"fmt"
	"slices"

	"quorate.dev/quorate/regions"
)

// joinAll adds replicas to a database in which each new member must be registered.
func joinAll(pic *picture, d *draft) {
	for r := range toAdd(pic, d, true) {
		step := joinStep(r, fmt.Sprintf("replicas %d → %d; joins as a non-voting learner until it has caught up", r.ordinal, r.ordinal+1))
		if !putOffWhileSilent(pic, d, step) {
			join(pic, d, step)
			checkHealth(pic, d, step.ID)
			soak(d, step.ID, pic.Topology.Spec.Rollout.SoakDuration())
		}
	}
}

// finishJoins completes interrupted joins and returns their number. Members that the database already lists go first, because it admits
// only one at a time.
func finishJoins(pic *picture, d *draft) int {
	joining := pic.joining()
	expected := func(r replica) int { return len(pic.members().Of(r.id())) }
	slices.SortStableFunc(joining, func(a, b replica) int { return expected(b) - expected(a) })
	if len(joining) > 0 {
		closeFounding(pic, d)
	}
	for _, r := range joining {
		join(pic, d, joinStep(r, "the replica is not a voting member yet"))
	}
	return len(joining)
}

func join(pic *picture, d *draft, step Step) {
	step.Exposure = d.regroup(pic, step.Payload.Targets, nil)
	d.link(step)
}

func joinStep(r replica, why string) Step {
	id, replicas := r.id(), r.ordinal+1
	return Step{
		ID: id.Cluster + "/join/" + id.Pod(), Kind: KindJoin, Cluster: id.Cluster, Region: r.pool.site.region,
		Summary: "Add " + id.String(), Why: why,
		Payload: Payload{Pool: id.Pool, Replicas: &replicas, Condition: ConditionReady, Targets: []regions.ReplicaID{id}},
	}
}

// refuseLeftClaims refuses to add a replica that would mount the retained PVC of a removed member.
func refuseLeftClaims(pic *picture, d *draft, s *site) {
	for _, kept := range s.state.Kept {
		if !kept.Left {
			continue
		}
		claim := regions.InLine(kept.Claim)
		if !slices.Contains(s.wanted(), kept.Replica) {
			d.note(fmt.Sprintf("%s: PVC %s of a removed replica still has its original name. If you scale up the StatefulSet manually, "+
				"the new pod reuses the old data", s.name, claim))
			continue
		}
		d.refuse(Refusal{
			Code: "claim-left", Cluster: s.name,
			Message: fmt.Sprintf("cannot add %s: it would reuse PVC %s, which holds the data of a member that was permanently removed "+
				"from %s", kept.Replica, claim, pic.Topology.Metadata.Name),
			Hint: "to let the replica start with an empty volume, delete that PVC first: quorate volumes delete " + ShellWord(s.name+
				"/"+claim),
		})
	}
}
