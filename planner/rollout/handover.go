package rollout

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

const (
	// handovers bounds the attempts of one step, since leadership may return by itself.
	handovers = 3
	// handoverSettles bounds the wait for a transfer to take effect. An election takes a few seconds.
	handoverSettles = 30 * time.Second
	handoverRecheck = 250 * time.Millisecond
)

// membership is what a replica reports about itself and the leader.
type membership struct {
	member string // its own member ID
	leader string // the leader's member ID; empty if it knows of no leader
}

func (s membership) leads() bool { return s.member == s.leader }

// errNoAnswer means that the query ran but failed, so it is unknown whether the replica is the leader.
var errNoAnswer = errors.New("the leader query failed")

// handover moves leadership away from a replica before it is taken down.
type handover struct {
	stepBase
	target  regions.ReplicaID
	leaving []regions.ReplicaID // replicas that are also taken down, and so must not become the leader
}

// moveAway transfers leadership if the target has it, and fails if it stays there. It does nothing if the target is not serving.
func (h handover) moveAway(ctx context.Context, seen view) error {
	target := h.target
	for moved := 0; ; moved++ {
		own, serves, err := h.targetMembership(ctx, seen)
		switch {
		case err != nil:
			return fmt.Errorf("cannot check whether %s is the leader: %w", target, err)
		case serves && own.leader == "":
			return notYet(target.String() + " to report a leader") // it may become the next leader
		case !serves || !own.leads():
			return nil
		case moved == handovers:
			return fmt.Errorf("%s was not taken down because it is still the database leader. Leadership was transferred away %d times, "+
				"but returned each time", target, moved)
		}
		if err := h.moveLeadership(ctx, seen, own); err != nil {
			return fmt.Errorf("%s was not taken down because it is still the database leader: %w", target, err)
		}
		seen = h.observeAll(ctx, h.clusters())
	}
}

// targetMembership returns false if the target is down or does not respond to its own client, since it then has no leadership to
// transfer.
func (h handover) targetMembership(ctx context.Context, seen view) (own membership, serves bool, err error) {
	target := h.target
	if pod := planner.FindPod(seen.states[target.Cluster], target); pod == nil || !pod.Up() {
		return membership{}, false, nil
	}
	own, err = h.database().readMembership(ctx, target)
	if errors.Is(err, errNoAnswer) {
		h.emit(h.stepEvent(EventNote, h.step, fmt.Sprintf("skipping the leadership transfer: %s is running but does not report whether "+
			"it is the leader: %v", target, err)))
		return membership{}, false, nil
	}
	return own, err == nil, err
}

// moveLeadership tries each of leaderCandidates until one becomes the leader.
func (h handover) moveLeadership(ctx context.Context, seen view, own membership) error {
	var failed error
	for _, id := range h.successors(ctx, seen) {
		err := h.offer(ctx, seen, own, id)
		if away, unclear := h.away(ctx, err == nil); away || unclear != nil {
			return unclear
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
		return errors.New("no other replica is healthy enough to become the leader")
	}
	return fmt.Errorf("%w. Check the health of these replicas", failed)
}

// offer transfers leadership to a replica, provided that it follows the current leader.
func (h handover) offer(ctx context.Context, seen view, own membership, id regions.ReplicaID) error {
	next, err := h.database().readMembership(ctx, id)
	if err != nil {
		return err
	}
	if next.leader != own.member {
		return errors.New("that replica does not recognise the current leader")
	}
	return h.moveTo(ctx, seen, id, next.member)
}

// moveTo runs in the leader's container.
func (h handover) moveTo(ctx context.Context, seen view, to regions.ReplicaID, member string) error {
	move, target := h.Profile.Hooks.Handover.Move, h.target
	argv, err := move.CommandFor(h.database().host(target), h.Profile.SeedPort, member)
	if err != nil {
		return err
	}
	detail := fmt.Sprintf("transfer leadership from %s to %s", target, to)
	if err := h.intend(detail, seen); err != nil {
		return err
	}
	result, err := h.database().exec(ctx, target, argv, move.TimeoutDuration())
	if err != nil {
		return err
	}
	if !result.Succeeded(move) {
		return fmt.Errorf("exit code %d: %s", result.ExitCode, lastLine(result.Stderr+result.Stdout))
	}
	h.emit(h.stepEvent(EventNote, h.step, detail))
	return h.wrote("leadership of "+to.String(), "")
}

// away reports whether the target follows another leader. After a successful command it waits for that. After a failed one it checks
// once, since leadership may have moved anyway.
func (h handover) away(ctx context.Context, moved bool) (bool, error) {
	away, began := false, h.Now()
	settles := min(handoverSettles, h.timeout())
	err := h.waits().poll(ctx, wait{
		clusters: []string{h.target.Cluster}, deadline: h.timeout(), recheck: handoverRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			own, err := h.database().readMembership(ctx, h.target)
			away = err == nil && own.leader != "" && !own.leads()
			switch {
			case away || !moved || h.Now().Sub(began) > settles:
				return nil, nil
			case err != nil && !errors.Is(err, errNoAnswer):
				return retryChanged(err, h.target.Cluster)
			}
			return []string{h.target.String() + " to follow a new leader"}, nil
		},
	})
	return away, err
}

// successors returns the healthy replicas, best first: updated ones in rollout order, so that leadership need not move again, then the
// others in reverse order.
func (h handover) successors(ctx context.Context, seen view) []regions.ReplicaID {
	unhealthy := h.guard().unhealthy(ctx, seen)
	var updated, others []regions.ReplicaID
	for _, id := range inOrder(h.Topology, seen) {
		state := seen.states[id.Cluster]
		pod := planner.FindPod(state, id)
		switch {
		case id == h.target || slices.Contains(h.leaving, id) || unhealthy[id] != "" || pod == nil || !pod.Up():
		case onRevision(state, id) == "":
			updated = append(updated, id)
		default:
			others = append(others, id)
		}
	}
	slices.Reverse(others)
	return append(updated, others...)
}

// lastLine returns the last line of a command's output. Clients print log lines before the actual error.
func lastLine(text string) string {
	text = strings.TrimSpace(text)
	return regions.OneLine(text[strings.LastIndexByte(text, '\n')+1:])
}
