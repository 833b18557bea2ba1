package rollout

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/regions"
)

// switchoverStep transfers leadership to the replica that the user selected, or else to the first healthy preferred region.
type switchoverStep struct{ stepBase }

func newSwitchoverAction(b stepBase) stepAction {
	if !b.run.Profile.Hooks.LeadershipTransfer.CanChooseLeader() {
		return nil
	}
	return switchoverStep{b}
}

func (s switchoverStep) performStep(ctx context.Context) error {
	if s.step.Payload.IsRequested {
		_, err := s.moveLeader(ctx, [][]regions.ReplicaID{s.step.Payload.Targets})
		return err
	}
	preferred := s.run.Topology.Spec.PreferredLeaderRegions
	if len(preferred) == 0 {
		return nil
	}
	choice, err := s.moveLeader(ctx, leadership.Candidates(s.run.Topology, preferred...))
	if fatal := cmp.Or(context.Cause(ctx), s.run.lock.checkNotLost()); fatal != nil {
		return fatal
	}
	if err == nil && s.run.Topology.RegionOf(choice.Target.Cluster) != preferred[0] {
		err = rejectionsError(choice)
	}
	if err != nil {
		e := s.run.newStepEvent(EventNote, s.step, fmt.Sprintf("warning: could not move the leader to the preferred region %s: %v. "+
			"Check `quorate status`, then run `quorate switchover %[1]s`", preferred[0], err))
		e.Code = codeLeaderNotPreferred
		s.run.emitEvent(e)
	}
	return nil
}

// codeLeaderNotPreferred is the Event.Code of that warning.
const codeLeaderNotPreferred = "leader-not-preferred"

func rejectionsError(choice leadership.Selection) error {
	return errors.New(cmp.Or(summarisePending(lists.Map(choice.Rejected, leadership.Rejection.String)), "it has no replicas"))
}

// moveLeader transfers leadership to a candidate, unless one has it, and verifies the result.
func (s switchoverStep) moveLeader(ctx context.Context, candidates [][]regions.ReplicaID) (choice leadership.Selection, err error) {
	if err := s.requirePermit(ctx); err != nil { // before the selection, because the checks may wait
		return choice, err
	}
	var seen clusterSnapshot
	err = s.retryDuringElection(ctx, "a replica to report that it is the leader", func(ctx context.Context) bool {
		var unread error
		if seen, unread = s.run.observeAll(ctx, s.run.activeClusters()); unread != nil {
			return false
		}
		selectLeader := s.databaseClient().client().SelectLeader
		if s.isManual() {
			selectLeader = s.databaseClient().client().SelectSuccessor
		}
		choice = selectLeader(ctx, s.run.Profile, seen.sortedStates(), candidates)
		return choice.HasLeader() || choice.HasTarget()
	})
	switch pause := s.run.describePause(seen); {
	case err != nil:
		return choice, err
	case !choice.HasTarget():
		return choice, rejectionsError(choice)
	case choice.Target == choice.Leader:
		s.emitNote(choice.Leader.String() + " is already the leader")
		return choice, nil
	case pause != "":
		return choice, errors.New(pause)
	case s.step.Payload.IsRequested && s.run.isStopRequested(ctx): // the selection is slow if a replica hangs
		return choice, cmp.Or(context.Cause(ctx), ErrStopped)
	}
	if err := s.recordLeaderMove(ctx, seen, choice.Target); err != nil {
		return choice, err
	}
	return choice, s.transferAndVerify(ctx, seen, choice)
}

func (s switchoverStep) transferAndVerify(ctx context.Context, seen clusterSnapshot, choice leadership.Selection) error {
	err := s.runCommand(ctx, seen, choice)
	isLeading := func(ctx context.Context) bool { return s.isLeading(ctx, seen, choice.Target) }
	// The command may time out although leadership has moved, and a takeover may collide with a failover that is still in progress.
	if err == nil || choice.TakesOver || isLeading(ctx) {
		unconfirmed := s.retryDuringElection(ctx, choice.Target.String()+" to become the leader and serve requests", isLeading)
		if unconfirmed == nil {
			s.waitForFencedLeader(ctx, choice)
			return nil
		}
		if err == nil {
			return hintedError{fmt.Errorf("the leader may have changed: %w", unconfirmed), checkLeaderHint}
		}
	}
	if abandoned, is := errors.AsType[abandonedCommandError](err); is {
		e := s.run.newStepEvent(EventNote, s.step, fmt.Sprintf("warning: the command may still be running in %s, and can make %s the "+
			"leader until it exits. Allow %s for that", abandoned.replica, choice.Target, abandoned.timeout))
		e.Code = codeSwitchoverPending
		s.run.emitEvent(e)
		return hintedError{fmt.Errorf("the outcome of the transfer to %s is unknown: %w", choice.Target, err), checkLeaderHint}
	}
	return fmt.Errorf("cannot transfer leadership to %s: %w", choice.Target, err)
}

const (
	// codeSwitchoverPending is the Event.Code of the warning about an abandonedCommandError.
	codeSwitchoverPending = "switchover-pending"
	checkLeaderHint       = "the leader may still change, so check `quorate status` before you re-run the command"
)

// abandonedCommandError means that quorate stopped waiting for a command. Closing an exec stream does not stop its process.
type abandonedCommandError struct {
	error
	replica regions.ReplicaID
	timeout time.Duration
}

func (e abandonedCommandError) Unwrap() error { return e.error }

// asAbandonedCommand wraps the error of an exec, unless the command cannot have started.
func asAbandonedCommand(err error, replica regions.ReplicaID, timeout time.Duration) error {
	if errors.Is(err, ErrForbidden) || errors.Is(err, ErrDenied) {
		return err
	}
	return abandonedCommandError{err, replica, timeout}
}

// runCommand runs in the leader's pod, or in the target's for a takeover.
func (s switchoverStep) runCommand(ctx context.Context, seen clusterSnapshot, choice leadership.Selection) error {
	to := choice.Target.String()
	if !choice.TakesOver {
		transfer := leadershipTransfer{stepBase: s.stepBase, target: choice.Leader}
		return transfer.runTransferCommand(ctx, seen, to, choice.Of(choice.Target).Member)
	}
	if err := s.journalIntent(ctx, "let "+to+" take over", seen); err != nil {
		return err
	}
	hook := s.run.Profile.Hooks.LeadershipTransfer.TakeOver.Run
	result, err := s.databaseClient().runHook(ctx, choice.Target, hook)
	if err != nil {
		return asAbandonedCommand(err, choice.Target, hook.TimeoutDuration())
	}
	if !result.Succeeded(hook) {
		return fmt.Errorf("exit code %d: %s", result.ExitCode, lastLine(result.Stderr+result.Stdout))
	}
	return s.journalWrite("leadership of "+to, "")
}

// waitForFencedLeader lets the previous leader's readiness catch up with a takeover, because the run's final fault tolerance is based on
// it. A timeout is no failure.
func (s switchoverStep) waitForFencedLeader(ctx context.Context, choice leadership.Selection) {
	if !choice.TakesOver {
		return
	}
	_ = s.retryDuringElection(ctx, "the previous leader to follow "+choice.Target.String()+" or become unready",
		func(ctx context.Context) bool {
			seen, err := s.run.observeAll(ctx, s.run.activeClusters())
			if err != nil {
				return true
			}
			ready := s.databaseClient().client().SelectLeader(ctx, s.run.Profile, seen.sortedStates(), nil).Replicas
			return !slices.ContainsFunc(ready, func(r leadership.Replica) bool { return r.Role == leadership.Unknown })
		})
}

// isLeading reports whether most replicas follow the target, and a read that needs a quorum succeeds on it.
func (s switchoverStep) isLeading(ctx context.Context, seen clusterSnapshot, target regions.ReplicaID) bool {
	if s.databaseClient().client().SelectLeader(ctx, s.run.Profile, seen.sortedStates(), nil).Leader != target {
		return false
	}
	read := s.run.Profile.Hooks.QuorumRead
	if read == nil {
		return true
	}
	out, err := s.databaseClient().runHook(ctx, target, *read)
	return err == nil && out.ExitCode == 0
}

// retryDuringElection polls until the condition holds. It lets a slow evaluation finish, but starts none after leaderChangeTimeout.
func (s switchoverStep) retryDuringElection(ctx context.Context, what string, holds func(context.Context) bool) error {
	deadline := s.run.Now().Add(leaderChangeTimeout)
	return s.waiter().pollUntil(ctx, waitSpec{
		timeout: s.waitTimeout(), pollInterval: 4 * leaderPollInterval,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			switch {
			case holds(ctx):
				return nil, nil
			case s.run.Now().After(deadline):
				return nil, fmt.Errorf("timed out after %s waiting for %s", leaderChangeTimeout, what)
			}
			return []string{what}, nil
		},
	})
}

// recordLeaderRegionsStep stores spec.preferredLeaderRegions in every cluster.
type recordLeaderRegionsStep struct{ stepBase }

func (s recordLeaderRegionsStep) performStep(ctx context.Context) error {
	preferred := s.run.Topology.Spec.PreferredLeaderRegions
	if err := s.journalIntent(ctx, s.step.Summary, clusterSnapshot{}); err != nil {
		return err
	}
	for _, cluster := range s.run.activeClusters() {
		err := s.run.State.Update(ctx, cluster, func(r *regions.StateConfigMap) error {
			r.LeaderRegions = preferred
			return nil
		})
		if err != nil {
			return fmt.Errorf("cannot record the preferred leader regions in %s: %w", cluster, err)
		}
	}
	return nil
}
