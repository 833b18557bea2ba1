package rollout

import (
	"context"
	"strconv"
	"time"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// startupProgressInterval is the time between two runs of hooks.startupProgress in one replica, and the delay of the first.
const startupProgressInterval = 10 * time.Second

// startupProgress follows replicas that are running but not ready, because they copy or replay data.
type startupProgress struct {
	stepBase
	replicas map[regions.ReplicaID]*replicaProgress
	advanced bool
}

type replicaProgress struct {
	queriedAt time.Time
	highest   int64 // a copy that fails and starts again has not advanced
	text      string
}

// describe returns a suffix for the wait message of a replica that is not ready.
func (s *startupProgress) describe(ctx context.Context, r replicas.Replica) string {
	hook := s.run.Profile.Hooks.StartupProgress
	if hook == nil || r.Process != replicas.Unready {
		return ""
	}
	if s.replicas[r.ID] == nil {
		s.replicas[r.ID] = &replicaProgress{queriedAt: s.run.Now()}
	}
	p := s.replicas[r.ID]
	if s.run.Now().Sub(p.queriedAt) < startupProgressInterval {
		return p.text
	}
	result, err := s.databaseClient().runHook(ctx, r.ID, *hook)
	if p.queriedAt = s.run.Now(); err != nil || result.ExitCode != 0 {
		return p.text
	}
	value, _ := hook.Extract(result.Stdout) // without a value, there is no progress
	if n, err := strconv.ParseInt(value, 10, 64); err == nil {
		s.advanced, p.highest = s.advanced || n > p.highest, max(p.highest, n)
		p.text = " (" + firstLine(result.Stdout) + ")"
	}
	return p.text
}

// hasAdvanced reports whether any replica has made progress since the previous call.
func (s *startupProgress) hasAdvanced() bool {
	advanced := s.advanced
	s.advanced = false
	return advanced
}
