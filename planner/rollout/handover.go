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
	// handovers bounds how often one step moves leadership away from its target, since it may come back by itself.
	handovers = 3
	// handoverSettles bounds the wait until moved leadership shows; an election takes a few seconds.
	handoverSettles = 30 * time.Second
	handoverRecheck = 250 * time.Millisecond
)

// membership is what a replica says about itself.
type membership struct {
	member string // its own ID in the database
	leader string // the member that it follows; empty: it knows of none
}

func (s membership) leads() bool { return s.member == s.leader }

// errNoAnswer: the replica's command ran and did not succeed; it is not known whether it leads.
var errNoAnswer = errors.New("the leader query failed")

// handover moves leadership away from a replica before it is taken down.
type handover struct {
	stepBase
	target  regions.ReplicaID
	leaving []regions.ReplicaID // replicas that are taken down with it, so none of them may lead next
}

// moveAway makes sure that the target does not lead, and fails if leadership stays there. If the target does not serve,
// there is nothing to move.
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

// targetMembership asks the target. If it does not serve, or does not answer its own client, it has no leadership that
// could be moved.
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

// moveLeadership makes another healthy member the leader: preferably one that is updated already, so that leadership
// need not move again, otherwise the one whose turn comes last. If one does not take it, the next is tried.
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

// offer moves leadership to a replica, if it follows the leader.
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

// moveTo runs the command that moves leadership, in the leader's container.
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

// away tells whether the target follows another leader. After a move that succeeded it waits a while for that to show.
// After one that failed it asks once, since leadership may have moved all the same.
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

// successors lists the replicas that may lead next, the best first: healthy updated ones in the order of the rollout,
// then other healthy ones in the reverse order.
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

// lastLine returns the last line that a command printed: clients log other things before they say what matters.
func lastLine(text string) string {
	text = strings.TrimSpace(text)
	return regions.OneLine(text[strings.LastIndexByte(text, '\n')+1:])
}
