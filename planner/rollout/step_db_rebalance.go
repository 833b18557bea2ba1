package rollout

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/regions"
)

// waitForRebalanceStep waits until the database has spread the voters of all ranges over the regions. It changes nothing.
type waitForRebalanceStep struct{ stepBase }

func newRebalanceAction(base stepBase) stepAction {
	if base.run.Profile.Hooks.Placement == nil {
		return nil
	}
	return waitForRebalanceStep{base}
}

// performStep fails only if rebalancing stalls: the timeout restarts whenever the number of remaining ranges reaches a new low.
func (p waitForRebalanceStep) performStep(ctx context.Context) error {
	s := &rebalanceProgress{waitForRebalanceStep: p, began: p.run.Now(), fewestLeft: math.MaxInt}
	for s.fewestLeft > 0 {
		err := p.waiter().pollUntil(ctx, waitSpec{
			clusters: p.run.activeClusters(), timeout: p.waitTimeout(), pollInterval: memberPollInterval, interruptible: true,
			pending: s.checkProgress,
		})
		_, stalled := errors.AsType[waitTimeoutError](err)
		switch {
		case stalled && p.step.Payload.Optional:
			p.emitNote(err.Error() + ". The region is restored, but the database does not tolerate the loss of a region until " +
				"rebalancing finishes. `quorate status` shows the progress")
			unplaced := regions.RangePlacement{Left: s.fewestLeft, Unknown: s.fewestLeft == math.MaxInt}
			rule := regions.ReplicationRule{Of: unplaced.String(), Voters: p.run.Topology.Spec.Survive.Voters, Placement: &unplaced}
			p.run.rebalancedRules.Store(new(append(slices.Clone(p.step.Payload.Rules), rule)))
			return nil
		case err != nil && ctx.Err() == nil && !p.run.isStopRequested(ctx):
			return fmt.Errorf("%w. Until rebalancing finishes, the database does not tolerate the loss of a region. Check whether full "+
				"disks or the database's placement constraints block rebalancing. Then re-run the command", err)
		case err != nil:
			return err
		}
	}
	p.run.rebalancedRules.Store(&p.step.Payload.Rules)
	return nil
}

type rebalanceProgress struct {
	waitForRebalanceStep
	began, lastChecked time.Time
	fewestLeft         int      // ranges
	missing            []string // the wait messages of the last check
}

// checkProgress backs off over time, because the query reads the location of every range.
func (s *rebalanceProgress) checkProgress(ctx context.Context, _ clusterSnapshot) ([]string, error) {
	if now := s.run.Now(); len(s.missing) > 0 && now.Sub(s.lastChecked) < min(now.Sub(s.began)/10, maxProgressPollInterval) {
		return s.missing, nil
	}
	s.lastChecked = s.run.Now()
	hook := s.run.Profile.Hooks.Placement.Hook
	stdout, err := s.databaseClient().readAndRunQueryHook(ctx, hook)
	var now regions.RangePlacement
	if err == nil {
		now, err = dboutput.ReadPlacement(hook, stdout)
	}
	if err != nil {
		s.missing = []string{fmt.Sprintf("the database to report the placement of its voting replicas (retrying after an error: %v)", err)}
		return s.missing, nil
	}
	s.missing = []string{"the database to rebalance " + now.String()}
	if now.Left < s.fewestLeft {
		s.fewestLeft = now.Left
		return nil, nil
	}
	return s.missing, nil
}
