package rollout

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// catchUp is how long a running new member may take to receive the data, unless rollout.timeout is longer.
const catchUp = time.Hour

// joinStep adds a replica as a learner, and opens the member list for that replica only. It closes the list before the promotion, so that
// the member never votes with an empty volume.
type joinStep struct{ stepBase }

func (j joinStep) target() regions.ReplicaID { return j.step.Payload.Targets[0] }

func (j joinStep) perform(ctx context.Context) error {
	_, members, err := j.roster().withAlarms().now(ctx)
	if err != nil {
		return err
	}
	if err := j.failIfCorrupt(members); err != nil { // the new member could copy corrupt data
		return err
	}
	g, prepare := j.guard(), j.healthy
	if len(members.Of(j.target())) > 0 || j.step.Payload.Replaces {
		g, prepare = j.recoveryGuard(), nil
	}
	if err := g.runAfter(ctx, nil, prepare, j.begin); err != nil {
		return err
	}
	if err := j.roster().until(ctx, j.timeout(), j.admit); err != nil {
		return err
	}
	if err := j.pools().onFresh(ctx, j.step.Payload.Pool, j.start); err != nil {
		return err
	}
	if err := j.started(ctx); err != nil {
		return err
	}
	if err := j.writeList(ctx, regions.ClosedList()); err != nil {
		return err
	}
	return j.roster().until(ctx, max(j.timeout(), catchUp), j.promote)
}

func (j joinStep) begin(ctx context.Context, seen view) error {
	id := j.target()
	if planner.StartsStatic(j.Profile, seen.states[id.Cluster], id) {
		return outdated("cannot add " + id.String() + ": its StatefulSet still uses a static member list, and must be updated to " +
			"dynamic membership first")
	}
	if err := j.intend(j.step.Summary, seen); err != nil || j.step.Payload.Replaces {
		return err
	}
	return j.noteMove(ctx, id, regions.MoveJoins, func(*regions.Move) {})
}

// admit registers the replica with the database, and keeps the member list open until it has started. An existing member with the
// replica's address is accepted only if it is an unstarted learner, or has started and has a volume.
func (j joinStep) admit(ctx context.Context, seen view, members regions.DatabaseMembers) error {
	id, state := j.target(), seen.states[j.step.Cluster]
	own := members.Of(id)
	if len(own) == 0 {
		if err := j.roster().change(ctx, seen, *j.Profile.Members.PreAdd, &id, nil); err != nil {
			return err
		}
		return notYet(id.String() + " to appear in the database's member list")
	}
	switch m := own[0]; {
	case j.step.Payload.Replaces && len(given(members, state.Record.MoveOf(id))) > 0:
		return outdated("cannot add the replacement for " + id.String() + ": the member that it replaces is still in the database's " +
			"member list")
	case m.Learner && !m.Started:
		return j.putList(ctx, seen, regions.JoiningList(id, members))
	case !m.Started || len(regions.DisksOf(state, id, j.Now())) == 0:
		return needsReplace{fmt.Errorf("%s is already database member %s, but has no volume with that member's data", id, m.ID), id}
	}
	return nil
}

// start scales the StatefulSet up. It deletes a pod that crashed on the closed member list, whose backoff could last minutes.
func (j joinStep) start(ctx context.Context, seen view, set *regions.StatefulSetState) error {
	state, want := seen.states[j.step.Cluster], *j.step.Payload.Replicas
	if set.Replicas < want-1 {
		return outdated(fmt.Sprintf("StatefulSet %s/%s now has only %d replicas, so this step would add several replicas at once",
			j.step.Cluster, set.Name, set.Replicas))
	}
	if set.Replicas < want {
		return j.pools().setRollout(ctx, j.observeAll(ctx, j.clusters()), set, want, max(set.Partition, want))
	}
	pod := planner.FindPod(state, j.target())
	if pod == nil || pod.Terminating || !pod.KeepsEnding() || !state.MemberList.Open() {
		return nil
	}
	if err := j.intend("delete Pod/"+pod.ID.Pod(), j.observeAll(ctx, j.clusters())); err != nil {
		return err
	}
	return j.pools().deletePod(ctx, *pod)
}

func (j joinStep) started(ctx context.Context) error {
	id := j.target()
	if err := j.waits().await(ctx, j.waits().forReplicas(j.step.Payload.Targets, planner.ConditionRunning, nil)); err != nil {
		return err
	}
	failures := newStartFailures(j.timeout(), j.Now)
	return j.roster().until(ctx, max(j.timeout(), catchUp), func(ctx context.Context, seen view, members regions.DatabaseMembers) error {
		own := members.Of(id)
		switch {
		case len(own) == 0:
			return outdated("another client removed member " + id.String() + " from the database")
		case own[0].Started:
			return nil
		}
		if err := failures.judge(seen.states[id.Cluster], id); err != nil {
			return err
		}
		if err := j.presentable(ctx, seen, false); err != nil {
			return err
		}
		return notYet("the new member " + id.String() + " to receive the database's data")
	})
}

func (j joinStep) promote(ctx context.Context, seen view, members regions.DatabaseMembers) error {
	id := j.target()
	own := members.Of(id)
	switch {
	case len(own) == 0:
		return outdated("another client removed member " + id.String() + " from the database")
	case !own[0].Learner:
		return nil
	case planner.Blocker(seen.states[id.Cluster], id, planner.ConditionRunning) != "":
		return notYet(planner.Blocker(seen.states[id.Cluster], id, planner.ConditionRunning))
	}
	if err := j.presentable(ctx, seen, true); err != nil {
		return err
	}
	if _, err := j.roster().runIn(ctx, j.promoters(ctx, seen, members), *j.Profile.Members.PostAdd, &id, own.IDs()[:1]); err != nil {
		return err
	}
	return notYet(id.String() + " to be promoted to a voting member")
}

// promoters returns the replicas in which to run the promotion: the leader, if it can be found and queried. A follower forwards the
// request without the user of the client certificate, so the leader rejects it once authentication is enabled.
func (j joinStep) promoters(ctx context.Context, seen view, members regions.DatabaseMembers) []regions.ReplicaID {
	witnesses := j.roster().witnesses(seen)
	if j.Profile.Hooks.Handover == nil {
		return witnesses
	}
	for _, id := range witnesses {
		reported, err := j.database().readMembership(ctx, id)
		leader := members.Among([]string{reported.leader})
		if err != nil || len(leader) == 0 {
			continue
		}
		leaderID := leader[0].Replica
		if pod := planner.FindPod(seen.states[leaderID.Cluster], leaderID); pod == nil || !pod.Running() {
			continue
		}
		if own, err := j.database().readMembership(ctx, leaderID); err == nil && own.leads() {
			return []regions.ReplicaID{leaderID}
		}
	}
	return witnesses
}

func (j joinStep) verify(ctx context.Context) error {
	if err := j.waits().await(ctx, j.waits().forReplicas(j.step.Payload.Targets, planner.ConditionReady, nil)); err != nil {
		return err
	}
	if j.step.Payload.Replaces {
		return j.replaced(ctx)
	}
	return j.endMove(ctx, j.target(), nothingElse)
}

// needsReplace is the error of a replica that only `quorate replace` brings back.
type needsReplace struct {
	error
	replica regions.ReplicaID
}
