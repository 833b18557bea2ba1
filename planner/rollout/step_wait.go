package rollout

import (
	"context"
	"fmt"
	"time"

	"quorate.dev/quorate/planner"
)

// waitStep waits until its targets are running, or are ready and have their DNS records.
type waitStep struct{ stepBase }

func (w waitStep) perform(context.Context) error { return nil }

func (w waitStep) verify(ctx context.Context) error {
	until := w.waits().forReplicas(w.step.Payload.Targets, w.step.Payload.Condition, nil)
	until.yields = true
	return w.waits().await(ctx, until)
}

// namesStep waits until every target's DNS name resolves to exactly its pod's addresses.
type namesStep struct{ stepBase }

func (n namesStep) perform(context.Context) error { return nil }

func (n namesStep) verify(ctx context.Context) error {
	return n.waits().await(ctx, wait{
		clusters: planner.ClustersWith(n.step.Payload.Targets), deadline: n.timeout(), recheck: nameRecheck,
		stillMissing: func(ctx context.Context, v view) ([]string, error) {
			return n.names().missing(ctx, v, n.step.Payload.Targets), nil
		},
	})
}

// calmRecheck is the minimum time between two reads while all replicas are healthy. Watches report changes, and a restart between two
// reads shows in the pod's ready time.
const calmRecheck = 2 * time.Second

// soakStep waits until all replicas have stayed ready for the whole duration. The timer starts at the first healthy read, and restarts
// after an unhealthy read or a pod restart. In that case, database health is checked again at the end.
type soakStep struct{ stepBase }

func (s soakStep) perform(context.Context) error { return nil }

func (s soakStep) verify(ctx context.Context) error {
	duration, err := time.ParseDuration(s.step.Payload.Duration)
	if err != nil {
		return fmt.Errorf("the plan has an invalid soak duration %q: %w. If you applied a saved plan, the file is corrupt: save a new "+
			"plan. Otherwise, report this bug in quorate", s.step.Payload.Duration, err)
	}
	watch, recheck := &stability{}, max(duration/10, calmRecheck)
	if s.nextRemoval() != nil { // a pause has to release the lock soon, however long the soak is
		recheck = min(recheck, permissionRecheck)
	}
	err = s.waits().poll(ctx, wait{
		clusters: s.clusters(), deadline: duration + s.timeout(), recheck: recheck, yields: true,
		due: func() time.Duration { return watch.left(s.Now(), duration) },
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			// Always re-read, because a stale snapshot would look like a restart.
			v := s.observeAll(ctx, s.clusters())
			if err := s.stopIfPaused(v); err != nil {
				return nil, err
			}
			if missing := append(v.silent(s.clusters()), reasons(s.excused.without(downReasons(v)))...); len(missing) > 0 {
				watch.disturb()
				return missing, nil
			}
			if watch.lasted(s.Now(), s.excused.restarts(v)) < duration {
				return []string{"all replicas to stay ready for " + duration.String()}, nil
			}
			return nil, nil
		},
	})
	if err != nil || !watch.disturbed || !s.gate().exists() {
		return err
	}
	return s.gate().awaitHealthy(ctx)
}
