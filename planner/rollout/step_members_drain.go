package rollout

import (
	"context"
	"errors"
	"fmt"
	"math"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// drainMemberStep moves a member's data to the other members. The member keeps its vote.
type drainMemberStep struct{ stepBase }

func newDrainAction(b stepBase) stepAction {
	if b.run.Profile.Members.Drain == nil {
		return nil
	}
	return drainMemberStep{b}
}

// performStep resumes a recorded drain without a health check, which may fail while data moves.
func (d drainMemberStep) performStep(ctx context.Context) error {
	removal := removeMembersStep{stepBase: d.stepBase}
	seen, _, err := d.memberClient().waitForMembers(ctx)
	switch {
	case err != nil:
	case removal.isRemovalRecorded(seen):
		err = d.journalIntent(ctx, d.step.Summary, seen)
	default:
		err = removal.beginWhenSafe(ctx, removal.requirePlannedTolerance)
	}
	if err != nil {
		return err
	}
	d.holdEvictionBlock(ctx)
	progress := &removalProgress{removeMembersStep: removal, began: d.run.Now(), fewestLeft: math.MaxInt}
	progress.advance = progress.advanceDrain
	return withHintIfTimedOut(progress.repeatUntilDone(ctx), "check that the remaining replicas can take the member's data, then re-run "+
		"the command. To cancel the removal, restore the replica count in the topology and run `quorate apply`")
}

// advanceDrain repeats the drain command until the member holds no data.
func (d *removalProgress) advanceDrain(ctx context.Context, seen clusterSnapshot) error {
	members, err := d.memberClient().listMembers(ctx, seen)
	if err != nil {
		return err
	}
	if len(members.ForReplica(d.step.Payload.Targets[0])) > 0 && !replicas.IsStoppedForRemoval(seen.states[d.step.Cluster],
		d.step.Payload.Targets[0]) {
		if err := d.checkPaused(seen); err != nil {
			return err
		}
	}
	remaining, err := d.drainOnce(ctx, seen, members)
	if remaining > 0 {
		d.progressed, d.fewestLeft = remaining < d.fewestLeft, min(remaining, d.fewestLeft)
	}
	d.done = err == nil
	return err
}

// requireDrained returns a pendingError unless the step's target is drained now. It may have received data since the drain step.
func (b stepBase) requireDrained(ctx context.Context, seen clusterSnapshot) error {
	if b.run.Profile.Members.Drain == nil {
		return nil
	}
	members, err := b.memberClient().listMembers(ctx, seen)
	if err != nil {
		return err
	}
	if err := b.journalIntent(ctx, "drain "+b.step.Payload.Targets[0].String(), seen); err != nil {
		return err
	}
	_, err = b.drainOnce(ctx, seen, members)
	return err
}

// drainOnce runs the drain command for the step's target, and returns a pendingError unless its member is drained. remaining is zero if
// the amount of data is unknown. The command is not run again for a member that has stopped, unless it is known to hold data.
func (b stepBase) drainOnce(ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers) (remaining int, err error) {
	id, drain := b.step.Payload.Targets[0], b.run.Profile.Members.Drain
	own := members.ForReplica(id)
	if len(own) == 0 {
		return 0, requireNoUnnamedMember(seen.states[id.Cluster], members, id)
	}
	member := own[len(own)-1]
	if replicas.IsStoppedForRemoval(seen.states[id.Cluster], id) {
		if remaining, err = b.queryRemainingData(ctx, seen, member); remaining == 0 {
			return 0, err
		}
	}
	_, moveErr := b.runDrainCommand(ctx, seen, drain.Move, member)
	if _, retry := errors.AsType[pendingError](moveErr); moveErr != nil && !retry {
		return 0, moveErr
	}
	switch remaining, err = b.queryRemainingData(ctx, seen, member); {
	case err != nil:
		return 0, err
	case remaining > 0 && moveErr == nil:
		return remaining, pendingError(fmt.Sprintf("data to move off %s: %d remaining", id, remaining))
	}
	return remaining, moveErr
}

// requireNoUnnamedMember returns a pendingError if the replica's recorded member has lost its name before it was stopped. The drain
// commands cannot address that member, but the removal would still find it by its ID.
func requireNoUnnamedMember(state regions.ClusterState, members regions.DatabaseMembers, id regions.ReplicaID) error {
	unnamed := replicas.Unidentified(recordedMembers(members, state.Stored.MembershipChangeOf(id)))
	if len(unnamed) == 0 || replicas.IsStoppedForRemoval(state, id) {
		return nil
	}
	return pendingError(fmt.Sprintf("%s to reconnect, because member %s is listed without a name and may still hold data (if the replica "+
		"is lost, remove that member with the database's own tools)", id, unnamed[0].ID))
}

// queryRemainingData returns zero if the profile has no such query.
func (b stepBase) queryRemainingData(ctx context.Context, seen clusterSnapshot, member regions.DatabaseMember) (int, error) {
	drain := b.run.Profile.Members.Drain
	if drain.Remaining == nil {
		return 0, nil
	}
	stdout, err := b.runDrainCommand(ctx, seen, *drain.Remaining, member)
	if err != nil {
		return 0, err
	}
	remaining, err := drain.ParseRemaining(stdout)
	if err != nil {
		return 0, pendingError(fmt.Sprintf("the database to report how much data is left on %s (%v: %s)", member.Replica, err,
			firstLine(stdout)))
	}
	return remaining, nil
}

// runDrainCommand can pass the member's name as an argument, because the name has matched the replica's.
func (b stepBase) runDrainCommand(ctx context.Context, seen clusterSnapshot, hook profiles.Hook, member regions.DatabaseMember) (string,
	error,
) {
	hook = hook.WithPlaceholders(profiles.PlaceholderMemberName, member.Host)
	return b.memberClient().runMemberCommand(ctx, seen, hook, &member.Replica, []string{member.ID})
}

// cancelDrains lets the members whose removal is cancelled receive data again.
func (r cancelRemovalStep) cancelDrains(ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers) error {
	drain := r.run.Profile.Members.Drain
	if drain == nil || drain.Cancel == nil {
		return nil
	}
	for _, id := range r.step.Payload.Targets {
		if change := seen.states[id.Cluster].Stored.MembershipChangeOf(id); change == nil || change.Kind != regions.MemberLeaving {
			continue
		}
		for _, member := range members.ForReplica(id) {
			if _, err := r.runDrainCommand(ctx, seen, *drain.Cancel, member); err != nil {
				return err
			}
		}
	}
	return nil
}
