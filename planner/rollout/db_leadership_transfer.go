package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dbclient"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

const (
	// maxLeadershipTransfers bounds the attempts of one step, since leadership may return by itself.
	maxLeadershipTransfers = 3
	// leaderChangeTimeout bounds the wait for a transfer to take effect. An election takes a few seconds.
	leaderChangeTimeout = 30 * time.Second
	leaderPollInterval  = 250 * time.Millisecond
)

// errLeaderQueryFailed means that the query ran but failed, so it is unknown whether the replica is the leader.
var errLeaderQueryFailed = errors.New("the database's status command failed in the pod")

var errNoLeaderCandidate = errors.New("no other replica is healthy enough to become the leader")

// leadershipTransfer moves leadership away from a replica before it is taken down.
type leadershipTransfer struct {
	stepBase
	target   regions.ReplicaID
	excluded []regions.ReplicaID // replicas that are also taken down, and so must not become the leader
}

// ensureNotLeader transfers leadership if the target has it, and fails if it stays there. If the target is sick, the transfer may depend
// on what the step repairs, so a failure only warns: the safety checks have shown that the others can elect a leader.
func (h leadershipTransfer) ensureNotLeader(ctx context.Context, seen clusterSnapshot) error {
	err := h.transferUntilFollower(ctx, seen)
	if err == nil || ctx.Err() != nil || seen.replica(h.target).IsUp() && !h.disruptionGuard().isTargetUnhealthy(ctx) {
		return err
	}
	h.emitNote(fmt.Sprintf("skipping the leadership transfer, because %s is sick: %v", h.target, err))
	return h.run.lock.checkNotLost()
}

func (h leadershipTransfer) transferUntilFollower(ctx context.Context, seen clusterSnapshot) error {
	target := h.target
	for transfers := 0; ; transfers++ {
		status, serves, err := h.queryTargetStatus(ctx, seen)
		switch {
		case err != nil:
			return fmt.Errorf("cannot check whether %s is the leader: %w", target, err)
		case serves && status.NoLeader:
			return pendingError(target.String() + " to report a leader") // it may become the next leader
		case !serves || !status.IsLeader:
			return nil
		case !h.run.Profile.Hooks.LeadershipTransfer.CanTransfer():
			h.emitNote(target.String() + " is the leader, and the profile has no command to transfer " +
				"leadership; the database will elect a new leader")
			return nil
		case transfers == maxLeadershipTransfers:
			return fmt.Errorf("%s was not taken down because it is still the database leader. Leadership was transferred away %d times, "+
				"but returned each time", target, transfers)
		}
		if err := h.transferToBestCandidate(ctx, seen, status); err != nil {
			return fmt.Errorf("%s was not taken down because it is still the database leader: %w", target, err)
		}
		if seen, err = h.waitForRead(ctx, h.run.activeClusters()); err != nil {
			return err
		}
	}
}

// queryTargetStatus returns false if the target has stopped or does not respond to its own client, since it then has no leadership to
// transfer.
func (h leadershipTransfer) queryTargetStatus(ctx context.Context, seen clusterSnapshot) (status dboutput.Leadership, serves bool,
	err error,
) {
	target := h.target
	if !seen.replica(target).RunsDatabase() {
		return dboutput.Leadership{}, false, nil
	}
	status, err = h.databaseClient().queryLeaderStatus(ctx, target)
	if errors.Is(err, errLeaderQueryFailed) {
		h.emitNote(fmt.Sprintf("skipping the leadership transfer: %s is running but does not report whether "+
			"it is the leader: %v", target, err))
		return dboutput.Leadership{}, false, nil
	}
	return status, err == nil, err
}

// transferToBestCandidate tries each of leaderCandidates until one becomes the leader, if the database can name the successor.
func (h leadershipTransfer) transferToBestCandidate(ctx context.Context, seen clusterSnapshot, status dboutput.Leadership) error {
	if h.run.Profile.Hooks.LeadershipTransfer.IsStepDown() {
		return h.stepDown(ctx, seen)
	}
	var failed error
	for _, id := range h.leaderCandidates(ctx, seen) {
		err := h.tryCandidate(ctx, seen, status, id)
		if transferred, waitErr := h.waitForNewLeader(ctx, seen, err == nil); transferred || waitErr != nil {
			return waitErr
		}
		if err == nil {
			err = errors.New("the transfer command succeeded, but the leader did not change")
		}
		if failed == nil {
			failed = fmt.Errorf("cannot transfer leadership to %s: %w", id, err)
		} else {
			failed = fmt.Errorf("%w; cannot transfer leadership to %s: %w", failed, id, err)
		}
	}
	if failed == nil {
		return errNoLeaderCandidate
	}
	return fmt.Errorf("%w. Check the health of these replicas", failed)
}

// tryCandidate transfers leadership to a replica, provided that it follows the current leader.
func (h leadershipTransfer) tryCandidate(ctx context.Context, seen clusterSnapshot, status dboutput.Leadership,
	id regions.ReplicaID,
) error {
	candidate, err := h.databaseClient().queryLeaderStatus(ctx, id)
	if err != nil {
		return err
	}
	if h.run.Profile.Hooks.LeadershipTransfer.Query.Leader != "" && candidate.Leader != status.Leader {
		return errors.New("that replica does not recognise the current leader")
	}
	return h.runTransferCommand(ctx, seen, id.String(), candidate.Member)
}

// runTransferCommand runs in the leader's pod.
func (h leadershipTransfer) runTransferCommand(ctx context.Context, seen clusterSnapshot, to, member string) error {
	move, target := h.run.Profile.Hooks.LeadershipTransfer.Transfer, h.target
	argv, err := move.CommandFor(h.databaseClient().declaredHost(target), h.run.Profile.SeedPort, member)
	if err != nil {
		return err
	}
	detail := fmt.Sprintf("transfer leadership from %s to %s", target, to)
	if err := h.journalIntent(ctx, detail, seen); err != nil {
		return err
	}
	result, err := h.databaseClient().execInReplica(ctx, target, argv, move.TimeoutDuration())
	if err != nil {
		return asAbandonedCommand(err, target, move.TimeoutDuration())
	}
	if !result.Succeeded(move) {
		return fmt.Errorf("exit code %d: %s", result.ExitCode, lastLine(result.Stderr+result.Stdout))
	}
	h.emitNote(detail)
	return h.journalWrite("leadership of "+to, "")
}

// waitForNewLeader reports whether the target follows another leader. After a successful command it waits for that. After a failed one it
// checks once, since leadership may have moved anyway.
func (h leadershipTransfer) waitForNewLeader(ctx context.Context, seen clusterSnapshot, succeeded bool) (bool, error) {
	transferred, began := false, h.run.Now()
	timeout := min(leaderChangeTimeout, h.waitTimeout())
	err := h.waiter().pollUntil(ctx, waitSpec{
		clusters: []string{h.target.Cluster}, timeout: h.waitTimeout(), pollInterval: leaderPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			status, err := h.databaseClient().queryLeaderStatus(ctx, h.target)
			transferred = err == nil && !status.IsLeader && !status.NoLeader
			if transferred && status.Leader == "" { // the query does not name the leader, so the election may be unfinished
				_, transferred = h.findLeader(ctx, seen, replicasInRolloutOrder(h.run.Topology, seen))
			}
			switch {
			case transferred || !succeeded || h.run.Now().Sub(began) > timeout:
				return nil, nil
			case err != nil && !errors.Is(err, errLeaderQueryFailed):
				return pendingIfRetryable(err, h.target.Cluster)
			}
			return []string{h.target.String() + " to follow a new leader"}, nil
		},
	})
	return transferred, err
}

// leaderCandidates returns the healthy replicas, best first: updated ones in rollout order, so that leadership need not move again, then
// the others in reverse order. The preferred leader regions take precedence over both.
func (h leadershipTransfer) leaderCandidates(ctx context.Context, seen clusterSnapshot) []regions.ReplicaID {
	unhealthy := h.disruptionGuard().unhealthyReplicas(ctx, seen)
	var updated, others []regions.ReplicaID
	for _, id := range replicasInRolloutOrder(h.run.Topology, seen) {
		state := seen.states[id.Cluster]
		pod := planner.FindPod(state, id)
		switch {
		case id == h.target || slices.Contains(h.excluded, id) || unhealthy[id] != "" || pod == nil || !pod.IsUp():
		case describeRevisionMismatch(state, id) == "":
			updated = append(updated, id)
		default:
			others = append(others, id)
		}
	}
	slices.Reverse(others)
	t, all := h.run.Topology, append(updated, others...)
	slices.SortStableFunc(all, func(a, b regions.ReplicaID) int {
		return t.LeaderPreference(t.RegionOf(a.Cluster)) - t.LeaderPreference(t.RegionOf(b.Cluster))
	})
	return all
}

// lastLine returns the last line of a command's output. Clients print log lines before the actual error.
func lastLine(text string) string { return dbclient.LastMessage(text) }
