package rollout

import (
	"context"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// runRemoveCommand runs the profile's removal command for the members and returns its output. Once all of them are leaving, it skips the
// database's checks: those have passed, and would fail whenever a remaining replica restarts.
func (r removeMembersStep) runRemoveCommand(ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers) (string, error) {
	hook, checks := *r.run.Profile.Members.RemoveCommand(), r.run.Profile.Members.Checks
	if checks != nil && !slices.ContainsFunc(members, func(m regions.DatabaseMember) bool { return !m.Removing }) {
		output, err := r.memberClient().runMemberCommand(ctx, seen, hook.WithArgument(checks.Skip), nil, members.IDs())
		if err == nil || !checks.IsUnsupported(err.Error()) {
			return output, err
		}
	}
	output, err := r.memberClient().runMemberCommand(ctx, seen, hook, nil, members.IDs())
	if err != nil && checks.IsBlocked(err.Error()) { // the plan has ruled out most permanent causes
		return "", pendingError("the database's decommission pre-checks to pass (" + err.Error() + "). If they keep failing, " +
			checks.Hint)
	}
	return output, err
}

// restartDrainedMembers deletes the pods of recommissioned members that are still draining, because they never become ready by
// themselves. It only restarts a member without data, which no quorum depends on, and only if the pod comes back unchanged.
func (r cancelRemovalStep) restartDrainedMembers(ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers) error {
	hook := r.run.Profile.Members.Draining
	var unready []regions.ReplicaID
	for _, id := range r.step.Payload.Targets {
		state := seen.states[id.Cluster]
		restartable := planner.RevisionChangeOnRestart(state, id) == "" && r.refuseVolumeLoss(seen, []regions.ReplicaID{id}) == nil
		if restartable && seen.replica(id).Process == replicas.Unready {
			unready = append(unready, id)
		}
	}
	if hook == nil || len(unready) == 0 {
		return nil
	}
	output, err := r.memberClient().runMemberCommand(ctx, seen, *hook, nil, nil)
	if err != nil {
		return err
	}
	for _, m := range members.WithIDs(hook.ExtractAll(output)) {
		if !m.Live || m.DataCopies > 0 || !slices.Contains(unready, m.Replica) {
			continue
		}
		if err := r.restartPod(ctx, seen, m.Replica); err != nil {
			return err
		}
	}
	return nil
}

// restartPod journals the deletion of the pod for its own cluster, and then the step again, which may span several.
func (r cancelRemovalStep) restartPod(ctx context.Context, seen clusterSnapshot, id regions.ReplicaID) error {
	local := r.statefulSetClient()
	local.step.Cluster = id.Cluster
	if err := local.journalIntent(ctx, "delete Pod/"+id.Pod(), seen); err != nil {
		return err
	}
	r.emitNote("restarting " + id.String() + ": its decommission was cancelled, but the replica is still draining")
	if err := local.deletePod(ctx, *planner.FindPod(seen.states[id.Cluster], id)); err != nil {
		return err
	}
	return r.journalIntent(ctx, r.step.Summary, clusterSnapshot{})
}
