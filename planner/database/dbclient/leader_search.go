package dbclient

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/planner/database/leadership"
	"quorate.dev/quorate/regions"
)

// ErrNoLeader means that no replica reported that it is the leader.
var ErrNoLeader = errors.New("no replica reports that it is the leader")

// LeaderSearch describes where FindLeader looks.
type LeaderSearch struct {
	Query    profiles.LeaderQuery
	Replicas []regions.ReplicaID
	// HostOf returns the value of {host}. It is called concurrently, and may block.
	HostOf func(context.Context, regions.ReplicaID) string
	// Suspect is an earlier leader whose command failed. A partitioned leader can claim the role after it has a successor, so any other
	// replica that claims it within suspectWait takes precedence.
	Suspect regions.ReplicaID
}

const suspectWait = 2 * time.Second

// FindLeader queries the replicas concurrently, and returns the first that reports that it is the leader, without waiting for the others.
// An error wraps ErrNoLeader and the failures of the queries. It uses the system clock.
func (c Client) FindLeader(ctx context.Context, s LeaderSearch) (regions.ReplicaID, error) {
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(c.Timeout, s.Query.TimeoutDuration()))
	defer cancel()
	results := make(chan leadership.Report, len(s.Replicas))
	for _, id := range s.Replicas {
		go func() { results <- c.queryLeader(ctx, s.Query, Pod{id, s.HostOf(ctx, id)}) }()
	}
	reports := map[regions.ReplicaID]leadership.Report{}
	for len(reports) < len(s.Replicas) && ctx.Err() == nil {
		select {
		case r := <-results:
			if reports[r.ID] = r; r.IsLeader && r.ID != s.Suspect {
				return r.ID, nil
			} else if r.IsLeader {
				time.AfterFunc(suspectWait, cancel)
			}
		case <-ctx.Done(): // a connection upgrade ignores cancellation
		}
	}
	if reports[s.Suspect].IsLeader {
		return s.Suspect, nil
	}
	return regions.ReplicaID{}, errors.Join(append([]error{ErrNoLeader}, lists.Map(s.Replicas, func(id regions.ReplicaID) error {
		if r, responded := reports[id]; !responded {
			return fmt.Errorf("%s: the leader query timed out", id)
		} else if r.Err != nil {
			return fmt.Errorf("%s: %w", id, r.Err)
		}
		return nil
	})...)...)
}
