package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// guardReplaced runs an action on a replica that is being replaced. If that takes the replica down, it is guarded like a restart. A down
// replica that the user named waits for no other, since those may have lost their volumes too.
func (b stepBase) guardReplaced(ctx context.Context, takesDown []regions.ReplicaID, act func(context.Context, view) error) error {
	id := b.step.Payload.Targets[0]
	pod := planner.FindPod(b.observeAll(ctx, []string{id.Cluster}).states[id.Cluster], id)
	if len(takesDown) == 0 || !b.step.Payload.NewDisks && (pod == nil || !pod.Up()) {
		return b.recoveryGuard().run(ctx, nil, act)
	}
	return b.guard().runAfter(ctx, takesDown, restartStep{b}.handOver, act)
}

// replaced marks the replacement as finished if this is its last step. The entry stays until the database has been checked, so that
// re-running the command does not replace the replica again.
func (b stepBase) replaced(ctx context.Context) error {
	later := b.plan.Steps[b.number[b.step.ID]:]
	if slices.ContainsFunc(later, func(s planner.Step) bool {
		return s.Traits().News == regions.ChangeReplaced && slices.Equal(s.Payload.Targets, b.step.Payload.Targets)
	}) {
		return nil
	}
	return b.noteMove(ctx, b.step.Payload.Targets[0], regions.MoveReplaced, func(m *regions.Move) { m.Ended = true })
}

// giveUpStep records a replica's old member and volumes, so that no later run mistakes the new ones for them.
type giveUpStep struct{ stepBase }

func (g giveUpStep) perform(ctx context.Context) error {
	takesDown := g.step.Payload.Targets
	if g.step.Payload.KeepsDisk {
		takesDown = nil
	}
	return g.guardReplaced(ctx, takesDown, func(ctx context.Context, seen view) error {
		id := g.step.Payload.Targets[0]
		former, err := g.former(ctx, seen, id)
		if err != nil {
			return err
		}
		if err := g.intend(g.step.Summary, seen); err != nil {
			return err
		}
		return g.noteMove(ctx, id, regions.MoveReplaced, func(m *regions.Move) {
			if m.Members = joined(m.Members, former); !g.step.Payload.KeepsDisk {
				m.Disks = withDisks(m.Disks, regions.DisksOf(seen.states[id.Cluster], id, moment(g.Now())))
			}
		})
	})
}

// former returns the members to remove. A successful listing also proves that the database has a quorum.
func (g giveUpStep) former(ctx context.Context, seen view, id regions.ReplicaID) ([]string, error) {
	if g.Profile.Members.List == nil {
		return nil, nil
	}
	members, err := g.roster().read(ctx, seen)
	if err != nil {
		return nil, err
	}
	own := members.Of(id)
	if g.step.Payload.KeepsDisk && !g.Topology.ListsMembers() {
		own = slices.DeleteFunc(own, func(m regions.DatabaseMember) bool { return m.Live })
	}
	if dead := nameless(members, seen); len(dead) > 0 {
		g.emit(g.stepEvent(EventNote, g.step, fmt.Sprintf("the database lists dead members that have no address (IDs: %s). If one of "+
			"them belonged to replica %s, remove that member from the database manually", strings.Join(dead, ", "), id)))
	}
	return own.IDs(), nil
}

// newDiskStep retains the recorded volumes and deletes their PVCs, so that the StatefulSet creates empty ones.
type newDiskStep struct{ stepBase }

func (n newDiskStep) target() regions.ReplicaID { return n.step.Payload.Targets[0] }

func (n newDiskStep) perform(ctx context.Context) error {
	aside := keeping{stepBase: n.stepBase}
	err := n.guardReplaced(ctx, n.step.Disrupts, func(ctx context.Context, seen view) error {
		state := seen.states[n.step.Cluster]
		move := state.Record.MoveOf(n.target())
		if move == nil {
			return outdated("the replacement of " + n.target().String() + " is no longer recorded in the state ConfigMap, so quorate " +
				"cannot identify the volume to replace")
		}
		if state.MemberList.Founds() {
			return outdated("the member list in " + state.Cluster + " is still in bootstrap mode, so a replica with an empty volume " +
				"could bootstrap a second database")
		}
		aside.disks = ofReplica(state, n.target(), move.Disks)
		if err := n.requireQuorumToDiscard(seen, aside.disks); err != nil {
			return err
		}
		if err := n.intend(n.step.Summary, seen); err != nil {
			return err
		}
		if err := n.noteVolumes(ctx, state, aside.disks); err != nil {
			return err
		}
		if err := aside.giveUp(ctx); err != nil {
			return err
		}
		return n.endPod(ctx, state, aside)
	})
	if errors.Is(err, ErrDenied) {
		return ifDenied(err, n.nextIfDenied(ctx, aside.disks))
	}
	if err != nil {
		return err
	}
	err = n.untilFresh(ctx, n.timeout(), func(ctx context.Context, seen view) error {
		state := seen.states[n.step.Cluster]
		if pod := planner.FindPod(state, n.target()); pod != nil && pod.Node != "" { // an unscheduled pod does not block PVC deletion
			if err := n.endPod(ctx, state, aside); err != nil {
				return err
			}
		}
		return aside.gone(state)
	})
	if err != nil {
		return err
	}
	return aside.keep(ctx)
}

// nextIfDenied says how to finish the replacement, and how to cancel it if the replica still serves with its member and all of its PVCs.
func (n newDiskStep) nextIfDenied(ctx context.Context, disks []regions.GivenUp) string {
	finish := "allow the denied request, then run `quorate replace " + n.target().String() + "`"
	state := n.observeAll(ctx, []string{n.step.Cluster}).states[n.step.Cluster]
	deleted := func(disk regions.GivenUp) bool { claim := disk.In(state); return claim == nil || claim.Terminating }
	if pod := planner.FindPod(state, n.target()); n.Topology.RunsListMembers() || pod == nil || !pod.Up() ||
		slices.ContainsFunc(disks, deleted) {
		return finish
	}
	return "to cancel the replacement, run `quorate apply`. To finish the replacement, " + finish
}

// noteVolumes updates disks and the state ConfigMap with the PVs that were bound after the PVCs were recorded.
func (n newDiskStep) noteVolumes(ctx context.Context, state regions.ClusterState, disks []regions.GivenUp) error {
	late := false
	for i, disk := range disks {
		if claim := disk.In(state); claim != nil && claim.Volume != disk.Volume {
			disks[i].Volume, late = claim.Volume, true
		}
	}
	if !late {
		return nil
	}
	return n.noteMove(ctx, n.target(), regions.MoveReplaced, func(m *regions.Move) { m.Disks = withDisks(m.Disks, disks) })
}

// endPod does nothing if the pod already has a new volume.
func (n newDiskStep) endPod(ctx context.Context, state regions.ClusterState, aside keeping) error {
	pod := planner.FindPod(state, n.target())
	hasNew := aside.gone(state) == nil && len(regions.DisksOf(state, n.target(), n.Now())) > 0
	if pod == nil || pod.Terminating || hasNew {
		return nil
	}
	return n.pools().deletePod(ctx, *pod)
}

func (n newDiskStep) verify(ctx context.Context) error {
	if until := n.step.Payload.Condition; until != "" {
		if err := n.waits().await(ctx, n.waits().forReplicas(n.step.Payload.Targets, until, nil)); err != nil {
			return err
		}
	}
	return n.replaced(ctx)
}

// forgetEnded removes the membership changes that were only waiting for the health check.
func forgetEnded(r *regions.Record) {
	for _, m := range r.Moves {
		if m.Ended {
			r.EndMove(m.Replica)
		}
	}
}
