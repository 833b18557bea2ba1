package rollout

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// expelStep takes the members of leaving clusters out of the database without anything being written there.
type expelStep struct{ stepBase }

// perform does not wait for the database's health, which these members spoil. It decides once which they are, while all replicas that
// stay serve: one of those that dies later may lose its address too.
func (e expelStep) perform(ctx context.Context) error {
	out := removeStep{stepBase: e.stepBase}
	err := e.recoveryGuard().run(ctx, nil, func(ctx context.Context, seen view) error {
		if unwell := reasons(e.excused.without(e.guard().unhealthy(ctx, seen))); len(unwell) > 0 {
			return notYet(waitText(unwell))
		}
		members, err := e.roster().read(ctx, seen)
		if err != nil {
			return err
		}
		out.expelled = planner.Expelled(members, e.step.Payload.Leavers).IDs()
		return e.intend(e.step.Summary+": "+strings.Join(out.expelled, ", "), seen)
	})
	if err == nil {
		e.keepRefusingEvictions(ctx)
		err = out.takeOut(ctx)
	}
	if errors.Is(err, ErrRemovalPaused) {
		return cmp.Or(e.recommission(ctx, out.expelled), err)
	}
	return err
}

// recommission reverts a forced removal that a pause has stopped. No cluster records which members it removes, so no later run could.
// Besides these IDs, it covers the members of the leaving clusters, which a killed run may have started to remove.
func (e expelStep) recommission(ctx context.Context, ids []string) error {
	if e.Profile.Members.TakeBack == nil {
		return nil
	}
	if err := e.intend("recommission the members of "+strings.Join(e.step.Payload.Leavers, ", "), view{}); err != nil {
		return err
	}
	return e.waits().poll(ctx, wait{
		clusters: e.clusters(), deadline: e.timeout(), recheck: memberRecheck,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			seen := e.observeAll(ctx, e.clusters())
			members, err := e.roster().read(ctx, seen)
			leaving := slices.DeleteFunc(members, func(m regions.DatabaseMember) bool {
				return !m.Leaving || !slices.Contains(ids, m.ID) && !slices.Contains(e.step.Payload.Leavers, m.Replica.Cluster)
			}).IDs()
			if err == nil && len(leaving) > 0 {
				err = cmp.Or(e.roster().change(ctx, seen, *e.Profile.Members.TakeBack, nil, leaving),
					error(notYet("members "+strings.Join(leaving, ", ")+" to be recommissioned")))
			}
			return retryChanged(err, e.step.Cluster)
		},
	})
}
