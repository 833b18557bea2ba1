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

// expelStep removes the members of removed clusters from the database without writing to those clusters.
type expelStep struct{ stepBase }

// perform does not wait for database health, which these members degrade. It selects them once, while all remaining replicas serve,
// because a replica that dies later may also lose its address.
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

// recommission reverts a forced removal that a pause has stopped. No cluster records its members, so no later run could. Besides ids, it
// covers the members of the removed clusters, which a killed run may have started to remove.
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
