package rollout

import (
	"context"
	"fmt"
	"math"
	"time"

	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/regions"
)

// placementStep waits until the database has spread the voters of all ranges over the regions. It changes nothing.
type placementStep struct{ stepBase }

func placementAction(base stepBase) action {
	if base.Profile.Hooks.Placement == nil {
		return nil
	}
	return placementStep{base}
}

// perform fails only if rebalancing stalls: the timeout restarts whenever the number of remaining ranges reaches a new low.
func (p placementStep) perform(ctx context.Context) error {
	s := &spreading{placementStep: p, began: p.Now(), least: math.MaxInt}
	for s.least > 0 {
		err := p.waits().poll(ctx, wait{
			clusters: p.clusters(), deadline: p.timeout(), recheck: memberRecheck, yields: true, stillMissing: s.look,
		})
		switch {
		case err != nil && ctx.Err() == nil && !p.stopping(ctx):
			return fmt.Errorf("%w. Until rebalancing finishes, the database does not tolerate the loss of a region. Check whether full "+
				"disks or the database's placement constraints block rebalancing. Then re-run the command", err)
		case err != nil:
			return err
		}
	}
	p.placed.Store(&p.step.Payload.Rules)
	return nil
}

type spreading struct {
	placementStep
	began, looked time.Time
	least         int      // ranges
	missing       []string // the wait messages of the last check
}

// look backs off over time, because the query reads the location of every range.
func (s *spreading) look(ctx context.Context, _ view) ([]string, error) {
	if now := s.Now(); len(s.missing) > 0 && now.Sub(s.looked) < min(now.Sub(s.began)/10, longestPause) {
		return s.missing, nil
	}
	s.looked = s.Now()
	hook := s.Profile.Hooks.Placement.Hook
	stdout, err := s.database().ask(ctx, s.observeAll(ctx, s.clusters()), hook)
	var now regions.Placing
	if err == nil {
		now, err = answers.ReadPlacing(hook, stdout)
	}
	if err != nil {
		s.missing = []string{fmt.Sprintf("the database to report the placement of its voting replicas (%v)", err)}
		return s.missing, nil
	}
	s.missing = []string{"the database to rebalance " + now.String()}
	if now.Left < s.least {
		s.least = now.Left
		return nil, nil
	}
	return s.missing, nil
}
