package rollout

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// removeStep removes members from the database. Their pods keep running until a later step scales them down.
type removeStep struct {
	stepBase
	expelled []string // members to remove that the step names no replica for (forceRemoveMembersStep)
}

func (r removeStep) who() string {
	return cmp.Or(joinReplicas(r.step.Payload.Targets), "the members in "+strings.Join(r.step.Payload.Leavers, ", "))
}

// leaving returns the members that have yet to be removed. A replaced replica keeps its new member.
func (r removeStep) leaving(seen view, members regions.DatabaseMembers) regions.DatabaseMembers {
	ids := r.expelled
	for _, id := range r.step.Payload.Targets {
		ids = joined(ids, given(members, seen.states[id.Cluster].Record.MoveOf(id)).IDs())
		if !r.step.Payload.Replaces {
			ids = joined(ids, members.Of(id).IDs())
		}
	}
	return members.Among(ids)
}

func (r removeStep) perform(ctx context.Context) error {
	seen, members, err := r.roster().now(ctx)
	if err != nil {
		return err
	}
	leaving := r.leaving(seen, members)
	half := len(leaving) == 0 || slices.ContainsFunc(leaving, func(m regions.DatabaseMember) bool { return m.Leaving || m.Learner })
	switch {
	case r.step.Payload.Replaces:
		err = r.guardReplaced(ctx, r.step.Disrupts, func(_ context.Context, seen view) error { return r.intend(r.step.Summary, seen) })
	case len(leaving) == 0 && r.recorded(seen): // already final: a pause must not leave the pod and the PVC of a removed member behind
		err = r.untilFresh(ctx, r.timeout(), r.begin)
	case half:
		err = r.recoveryGuard().run(ctx, nil, r.begin)
	default:
		err = r.guarded(ctx)
	}
	if err != nil {
		return err
	}
	r.keepRefusingEvictions(ctx)
	return r.takeOut(ctx)
}

// recorded reports whether an earlier run started this removal.
func (r removeStep) recorded(seen view) bool {
	return slices.ContainsFunc(r.step.Payload.Targets, func(id regions.ReplicaID) bool {
		move := seen.states[id.Cluster].Record.MoveOf(id)
		return move != nil && move.Kind == regions.MoveLeaves
	})
}

// guarded waits until every affected region is approved, all remaining replicas are up, and the database is healthy.
func (r removeStep) guarded(ctx context.Context) error {
	for _, cluster := range planner.ClustersWith(r.step.Payload.Targets) {
		g := r.guard()
		g.policy.approvalRegion = r.Topology.RegionOf(cluster)
		if err := g.awaitPermission(ctx, nil); err != nil {
			return err
		}
	}
	return r.guard().runAfter(ctx, nil, r.asPlanned, r.begin)
}

// asPlanned returns a pendingError unless the database is healthy and the quorum margin without the targets is as planned. Nothing else
// waits for a member that is removed later, and if one has failed since planning, it should be removed first.
func (r removeStep) asPlanned(ctx context.Context, seen view) error {
	now := regions.MembersNow(r.Topology, seen.all(), regions.UnaskedLeave)
	now.Layout.Members = slices.DeleteFunc(now.Layout.Members, func(m regions.Member) bool {
		return slices.Contains(r.step.Payload.Targets, m.ID)
	})
	down := slices.DeleteFunc(r.excused.all(), func(id regions.ReplicaID) bool {
		return !now.Down[id] || slices.Contains(r.step.Payload.Targets, id)
	})
	if planned := r.step.Exposure; len(down) > 0 && planned != nil && now.Exposure().Slack < planned.Slack {
		return notYet(joinReplicas(down) + " to become ready again. If you want to remove the unavailable replicas first, interrupt the " +
			"run and re-run the command")
	}
	return r.healthy(ctx, seen)
}

// begin points the seed DNS names at remaining replicas, and records which members are being removed.
func (r removeStep) begin(ctx context.Context, seen view) error {
	members, err := r.roster().read(ctx, seen)
	if err != nil {
		return err
	}
	for _, id := range r.step.Payload.Targets {
		if err := r.identified(seen, members, id); err != nil {
			return err
		}
	}
	if err := r.intend(r.step.Summary, seen); err != nil {
		return err
	}
	if err := r.database().record(ctx, func(d *regions.DatabaseRecord) { d.Slots = r.Slots }); err != nil {
		return err
	}
	for _, id := range r.step.Payload.Targets {
		err := r.noteMove(ctx, id, regions.MoveLeaves, func(m *regions.Move) { m.Members = joined(m.Members, members.Of(id).IDs()) })
		if err != nil {
			return err
		}
	}
	return nil
}

// identified fails if a replica may be a member that cannot be identified by name, because it would be terminated while it still holds
// data.
func (r removeStep) identified(seen view, members regions.DatabaseMembers, id regions.ReplicaID) error {
	state := seen.states[id.Cluster]
	if move := state.Record.MoveOf(id); len(members.Of(id)) > 0 || move != nil && len(move.Members) > 0 {
		return nil
	}
	if pod := planner.FindPod(state, id); pod != nil && pod.Up() {
		return fmt.Errorf("replica %s is running, but the database has no member with the expected host name %s. If spec.advertised in "+
			"the topology specifies the wrong host name, correct that field. Otherwise, remove the replica's member from the database "+
			"manually", id, r.database().host(id))
	}
	if dead := nameless(members, seen); len(dead) > 0 {
		return fmt.Errorf("cannot identify the database member of replica %s. It may be one of the dead members that have no address "+
			"(IDs: %s). Remove those members from the database manually", id, strings.Join(dead, ", "))
	}
	return nil
}

// takeOut repeats the profile's command until the members are gone. The timeout restarts whenever the data that they hold reaches a new
// low.
func (r removeStep) takeOut(ctx context.Context) error {
	d := &departure{removeStep: r, began: r.Now(), least: math.MaxInt}
	for !d.gone {
		d.moved = false
		err := r.waits().poll(ctx, wait{
			clusters: r.clusters(), deadline: r.timeout(), recheck: memberRecheck, yields: true, stillMissing: d.look,
		})
		if err != nil {
			return err
		}
	}
	return r.wrote("members", "")
}

type departure struct {
	removeStep
	began, looked time.Time
	least         int      // data replicas on the members
	missing       []string // the wait messages of the last check
	moved, gone   bool
}

// longestPause bounds the backoff while polling a slow removal or rebalance.
const longestPause = 15 * time.Second

func (d *departure) look(ctx context.Context, _ view) ([]string, error) {
	if now := d.Now(); len(d.missing) > 0 && now.Sub(d.looked) < min(now.Sub(d.began)/10, longestPause) {
		return d.missing, nil
	}
	d.looked = d.Now()
	seen := d.observeAll(ctx, d.clusters())
	// An unreachable cluster must not delay a pause. advanceRemoval sends no command then.
	if d.missing = seen.silent(d.clusters()); len(d.missing) > 0 && d.interrupted(seen) == nil {
		return d.missing, nil
	}
	var err error
	if d.missing, err = retryChanged(d.push(ctx, seen), d.step.Cluster); d.moved && err == nil {
		return nil, nil
	}
	return d.missing, err
}

// interrupted returns the error with which a pause stops the removal. The old member of a replaced replica is removed regardless.
func (d *departure) interrupted(seen view) error {
	if d.finishesReplacement() {
		return nil
	}
	return d.stopIfPaused(seen)
}

// push repeats the removal command, unless the members are gone.
func (d *departure) push(ctx context.Context, seen view) error {
	members, err := d.roster().read(ctx, seen)
	if err != nil {
		return err
	}
	leaving, holds := d.leaving(seen, members), 0
	if d.gone = len(leaving) == 0; d.gone {
		return nil
	}
	for _, m := range leaving {
		holds += m.Holds
	}
	if err := d.interrupted(seen); err != nil {
		return err
	}
	if err := d.handOver(ctx, seen); err != nil {
		return err
	}
	if !d.Profile.Members.Together {
		leaving = leaving[:1]
	}
	said, err := d.decommission(ctx, seen, leaving)
	if err != nil {
		return err
	}
	if counted, told := d.Profile.Members.CopiesLeft(said); told { // the member list may have no count for a member that is down
		holds = counted
	}
	d.moved, d.least = holds < d.least, min(holds, d.least)
	if holds > 0 {
		return notYet(fmt.Sprintf("data to move off %s: %d data replicas remaining", d.who(), holds))
	}
	return notYet("the database to report " + d.who() + " as removed")
}

// handOver ensures that no target is the leader, and that no member that is removed later becomes it. That takes time, so it checks for a
// pause again.
func (d *departure) handOver(ctx context.Context, seen view) error {
	if d.Profile.Hooks.Handover == nil {
		return nil
	}
	for _, id := range d.step.Payload.Targets {
		if err := (handover{stepBase: d.stepBase, target: id, leaving: d.excused.all()}).moveAway(ctx, seen); err != nil {
			return err
		}
	}
	return d.interrupted(d.observeAll(ctx, d.clusters()))
}

func (r removeStep) verify(ctx context.Context) error {
	err := r.untilFresh(ctx, r.timeout(), func(ctx context.Context, seen view) error {
		for _, cluster := range planner.ClustersWith(r.step.Payload.Targets) {
			members, err := r.roster().readElsewhere(ctx, seen, r.Topology.RegionOf(cluster))
			if err != nil {
				return err
			}
			if len(r.leaving(seen, members)) > 0 {
				return notYet("another region to confirm the removal of " + joinReplicas(r.step.Payload.Targets))
			}
		}
		return nil
	})
	if err != nil || !r.step.Payload.Replaces {
		return err
	}
	return r.replaced(ctx)
}

func (r recallStep) takeBack(ctx context.Context, seen view, members regions.DatabaseMembers) error {
	var leaving regions.DatabaseMembers
	for _, id := range r.step.Payload.Targets {
		move := seen.states[id.Cluster].Record.MoveOf(id)
		own := given(members, move)
		if move != nil && (move.Kind == regions.MoveLeaves || len(own) == 0) {
			own = members.Of(id) // the database is the source of truth, whatever IDs are recorded
		}
		state := seen.states[id.Cluster]
		exists := planner.FindPod(state, id) != nil || len(regions.DisksOf(state, id, r.Now())) > 0
		if move != nil && len(own) == 0 && exists && move.Kind != regions.MoveJoins {
			return outdated(id.String() + " has already been removed from the database")
		}
		leaving = append(leaving, slices.DeleteFunc(own, func(m regions.DatabaseMember) bool { return !m.Leaving })...)
	}
	switch {
	case len(leaving) == 0:
		return r.restartDrained(ctx, seen, members)
	case r.Profile.Members.TakeBack == nil:
		return fmt.Errorf("profile \"%s\" does not support cancelling the removal of a member. Finish the removal first", r.Profile.Name)
	}
	if err := r.roster().change(ctx, seen, *r.Profile.Members.TakeBack, nil, leaving.IDs()); err != nil {
		return err
	}
	return notYet("the database to recommission " + joinReplicas(r.step.Payload.Targets))
}
