package planner

import (
	"fmt"

	"quorate.dev/quorate/regions"
)

const codeMoving = "members-moving"

// refuseMoving refuses to take replicas down while a member is being added, removed or replaced.
func refuseMoving(pic *picture, d *draft) {
	if moves := regions.Moving(pic.answers...); len(moves) > 0 {
		d.refuse(movingRefusal(moves[0]))
	}
}

func movingRefusal(m regions.Move) Refusal {
	what, command := "is being decommissioned", "quorate apply"
	switch m.Kind {
	case regions.MoveJoins:
		what = "is joining the database"
	case regions.MoveReplaced:
		what, command = "is being replaced", replaceCommand(m.Replica)
	default:
	}
	return Refusal{
		Code: codeMoving, Cluster: m.Replica.Cluster,
		Message: fmt.Sprintf("%s %s; no other replica can be changed until that finishes", regions.InLine(m.Replica.String()), what),
		Hint:    "finish the membership change first: " + command,
	}
}

// stayOut defers every step that needs all replicas, if some are waiting for `quorate replace`.
func stayOut(pic *picture, d *draft) {
	for _, p := range pic.pools() {
		for ordinal := range p.want {
			why, id := p.out[ordinal], p.id(ordinal)
			if why == "" {
				continue
			}
			d.waits[id], d.plan.ToReplace = true, append(d.plan.ToReplace, id)
			d.putOff(Step{ID: id.Cluster + "/join/" + id.Pod(), Cluster: id.Cluster, Summary: "Recover " + id.String()}, why)
			d.note(fmt.Sprintf("%s cannot rejoin the database: %s. Run `quorate replace %s`, then re-run this command", id, why, id))
		}
	}
}
