package rollout

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// admitMemberStep is the join step of a profile with members.startupState. It lets one replica start with an empty volume, waits until
// that replica has caught up and votes, and closes the startup state again. A replaced replica may return as the same member.
type admitMemberStep struct{ joinMemberStep }

func newJoinAction(b stepBase) stepAction {
	if b.run.Profile.Members.StartupState {
		return admitMemberStep{joinMemberStep{b}}
	}
	return joinMemberStep{b}
}

func (a admitMemberStep) performStep(ctx context.Context) error {
	if err := a.beginJoin(ctx); err != nil {
		return err
	}
	if err := a.memberClient().pollMembers(ctx, a.waitTimeout(), a.admitReplica); err != nil {
		return err
	}
	if err := a.statefulSetClient().retryOnFreshStatefulSet(ctx, a.step.Payload.Pool, a.startPod); err != nil {
		return err
	}
	if err := a.waitUntilCaughtUp(ctx); err != nil {
		return err
	}
	// A registered member can restart from its own data. Any other one needs the list of members until it has been added.
	if a.run.Profile.Members.PreAdd != nil {
		if err := a.writeAndVerifyMemberList(ctx, a.run.Topology.ClosedMemberList()); err != nil {
			return err
		}
	}
	if err := a.memberClient().pollMembers(ctx, a.waitTimeout(), a.makeVoter); err != nil {
		return err
	}
	return a.writeAndVerifyMemberList(ctx, a.run.Topology.ClosedMemberList())
}

func (a admitMemberStep) keepsMember() bool {
	return a.step.Payload.Replaces && a.run.Profile.Members.KeepsMemberOnReplace()
}

// admitReplica names the replica in its cluster's startup state, unless it has already started as a voter.
func (a admitMemberStep) admitReplica(ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers) error {
	id, state := a.targetReplica(), seen.states[a.step.Cluster]
	own := members.ForReplica(id)
	if len(own) == 0 {
		return a.admitNewMember(ctx, seen, members)
	}
	switch m, pod := own[0], planner.FindPod(state, id); {
	case a.keepsMember() && pod != nil && pod.IsUp():
		return nil
	case a.keepsMember() && !replicas.HasQuorumWithout(id, members, seen.sortedStates()):
		return pendingError("the other voters to form a quorum, so that " + id.String() + " can start with an empty volume")
	case !a.keepsMember() && a.step.Payload.Replaces && len(recordedMembers(members, state.Stored.MembershipChangeOf(id))) > 0:
		return oldMemberListedError(id)
	case a.keepsMember(), m.Learner, !m.Started:
		return a.writeJoiningState(ctx, seen, members, m.Generation)
	case len(regions.VolumesToRetain(state, id, a.run.Now())) == 0:
		return memberWithoutVolumeError(id, m)
	}
	return nil
}

// admitNewMember registers the replica if the profile does that before the start, and otherwise admits it under a new generation.
func (a admitMemberStep) admitNewMember(ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers) error {
	id := a.targetReplica()
	if unidentified := replicas.Unidentified(members); a.step.Payload.Replaces && len(unidentified) > 0 {
		return stalePlanError("the database now lists members without a name (IDs: " + strings.Join(unidentified.IDs(), ", ") +
			"), and one of them may belong to " + id.String())
	}
	if a.run.Profile.Members.PreAdd != nil {
		return a.registerMember(ctx, seen)
	}
	return a.writeJoiningState(ctx, seen, members, "")
}

// writeJoiningState uses a new generation if none is given. A generation is the time of the admission, so it differs from all earlier
// ones without a counter, which would be lost with its cluster.
func (a admitMemberStep) writeJoiningState(ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers, generation string,
) error {
	if generation == "" {
		generation = strconv.FormatInt(a.run.Now().Unix(), 10)
	}
	id := a.targetReplica()
	var listed []regions.ReplicaID
	for _, m := range members {
		if !m.Removed && m.Replica != (regions.ReplicaID{}) {
			listed = append(listed, m.Replica)
		}
	}
	entries := kustomize.StartupListEntries(a.run.Topology, a.run.Profile, listed)
	state := regions.JoiningState(id, a.databaseClient().declaredHost(id), generation, entries)
	return a.writeMemberList(ctx, seen, a.run.Topology.WithInitialState(state))
}

func (a admitMemberStep) waitUntilCaughtUp(ctx context.Context) error {
	if err := a.waitUntilPodReachable(ctx); err != nil {
		return err
	}
	id, failures := a.targetReplica(), newStartFailureTracker(a.waitTimeout(), a.run.Now)
	return a.pollAllClusters(ctx, max(a.waitTimeout(), learnerCatchUpTimeout), func(ctx context.Context, seen clusterSnapshot) error {
		if err := failures.checkPodStart(seen.states[id.Cluster], id); err != nil {
			return err
		}
		if why := a.describeLag(ctx, seen.states[id.Cluster]); why != "" {
			return pendingError(id.String() + " to catch up with the other members (" + why + ")")
		}
		return nil
	})
}

// describeLag returns why the replica does not count as caught up, or "".
func (a admitMemberStep) describeLag(ctx context.Context, state regions.ClusterState) string {
	id, hook := a.targetReplica(), a.run.Profile.Members.CaughtUp
	if hook == nil {
		return planner.ReadinessBlocker(state, id, planner.ConditionReady)
	}
	if why := planner.ReadinessBlocker(state, id, planner.ConditionRunning); why != "" {
		return why
	}
	result, err := a.databaseClient().runHook(ctx, id, *hook)
	switch {
	case err != nil:
		return describeClusterError(err)
	case !result.Succeeded(*hook):
		return fmt.Sprintf("members.caughtUp failed with exit code %d: %s", result.ExitCode, describeCommandFailure(result))
	case hook.Value == "" && hook.ValueField == "":
		return ""
	}
	if _, err := hook.Extract(result.Stdout); err != nil {
		return "the output of members.caughtUp does not match yet"
	}
	return ""
}

// makeVoter returns a pendingError until the database lists the replica as a voter, and runs the profile's command for that, if any.
func (a admitMemberStep) makeVoter(ctx context.Context, seen clusterSnapshot, members regions.DatabaseMembers) error {
	id, cfg := a.targetReplica(), a.run.Profile.Members
	own := members.ForReplica(id)
	switch {
	case len(own) > 0 && !own[0].Learner && own[0].Started:
		return nil
	case len(own) == 0 && cfg.PreAdd != nil:
		return stalePlanError("another client removed member " + id.String() + " from the database")
	case cfg.PostAdd == nil, len(own) > 0 && !own[0].Learner:
		return pendingError("the database to list " + id.String() + " as a voting member")
	}
	if why := a.describeLag(ctx, seen.states[id.Cluster]); why != "" { // it may have restarted since
		return pendingError(id.String() + " to catch up with the other members (" + why + ")")
	}
	peers := a.replicasForPromotion(ctx, seen, members)
	if _, err := a.memberClient().runMemberCommandIn(ctx, peers, *cfg.PostAdd, &id, own.IDs()); err != nil {
		return err
	}
	return pendingError(id.String() + " to become a voting member")
}
