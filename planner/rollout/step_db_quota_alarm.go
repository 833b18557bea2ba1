package rollout

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/database/dboutput"
)

// disarmQuotaAlarmStep makes a database that exceeded its quota accept writes again, once every member has enough space.
type disarmQuotaAlarmStep struct {
	stepBase
	space profiles.QuotaHooks
}

func newDisarmAlarmAction(b stepBase) stepAction {
	if b.step.Payload.Replaces && b.run.Profile.Members.Recovery != nil {
		return disarmCorruptionStep{b}
	}
	if b.run.Profile.Hooks.Quota == nil || b.run.Profile.Hooks.HealthCheck == nil {
		return nil
	}
	return disarmQuotaAlarmStep{b, *b.run.Profile.Hooks.Quota}
}

func (s disarmQuotaAlarmStep) isAlreadyDone(ctx context.Context) (bool, string) {
	v, err := s.run.observeAll(ctx, s.run.activeClusters())
	if err != nil {
		return false, ""
	}
	members, missing := s.queryMemberSizes(ctx, v)
	return len(missing) == 0 && !slices.ContainsFunc(members, dboutput.HasQuotaAlarm), "the alarm is not active"
}

// queryMemberSizes queries one replica of every cluster, and lists the members whose size is unknown.
func (s disarmQuotaAlarmStep) queryMemberSizes(ctx context.Context, v clusterSnapshot) (members []dboutput.QuotaUsage, missing []string) {
	states := v.sortedStates()
	reported := make([][]dboutput.QuotaUsage, len(states))
	group := s.run.Clock.Group()
	for i, state := range states {
		if id, found := firstReadyReplica(state); found {
			group.Go(func() error {
				// unparsable output reports no members
				reported[i], _ = dboutput.ReadQuotaUsage(s.space, s.quorumChecker().runReadOnlyHook(ctx, id, s.space.Show).Stdout)
				return nil
			})
		}
	}
	_ = group.Wait() // the goroutines return no errors
	members, missing = planner.WithConfiguredQuotas(s.run.Topology, s.run.Profile, dboutput.MajorityQuotaUsage(reported), states...),
		v.describeUnreachable(s.run.activeClusters())
	for _, host := range s.healthChecker().expectedHosts(v) {
		if !slices.ContainsFunc(members, func(m dboutput.QuotaUsage) bool { return m.Host == host }) {
			missing = append(missing, "member "+host+" to report its database size")
		}
	}
	return members, missing
}

// performStep checks health last, because the command clears every alarm and so there must be no other.
func (s disarmQuotaAlarmStep) performStep(ctx context.Context) error {
	return s.waiter().pollUntil(ctx, waitSpec{
		clusters: s.run.activeClusters(), timeout: s.waitTimeout(), pollInterval: guardPollInterval, interruptible: true,
		pending: func(ctx context.Context, _ clusterSnapshot) ([]string, error) {
			v, err := s.run.observeAll(ctx, s.run.activeClusters())
			if err != nil {
				return nil, err
			}
			members, missing := s.queryMemberSizes(ctx, v)
			if len(missing) > 0 || !slices.ContainsFunc(members, dboutput.HasQuotaAlarm) {
				return missing, nil
			}
			if at := slices.IndexFunc(members, func(m dboutput.QuotaUsage) bool { return !m.HasQuotaHeadroom(m.Quota) }); at >= 0 {
				return nil, fmt.Errorf("%s, so the database still rejects writes: %s", planner.OverQuotaMessage(members[at]),
					planner.QuotaExhaustedMessage(s.space))
			}
			if missing, _ = s.healthChecker().checkHealth(ctx, v); len(missing) > 0 {
				return missing, nil
			}
			return nil, s.runDisarmCommand(ctx, v)
		},
	})
}

// runDisarmCommand fails if the command also cleared another alarm, raised since the health check.
func (s disarmQuotaAlarmStep) runDisarmCommand(ctx context.Context, v clusterSnapshot) error {
	if err := s.journalIntent(ctx, s.step.Summary, v); err != nil {
		return err
	}
	stdout, err := s.databaseClient().runQueryHook(ctx, v, s.space.Disarm)
	if err != nil {
		return err
	}
	if err := s.journalWrite("database", ""); err != nil {
		return err
	}
	for line := range strings.Lines(strings.TrimSpace(stdout)) {
		if expected, _ := regexp.MatchString(s.space.Alarm, line); !expected {
			return fmt.Errorf("a second alarm was raised just as quorate disarmed the original alarm, so both were disarmed. "+
				"Investigate the second alarm before you do anything else: %s", texts.SafeValue(strings.TrimSpace(line)))
		}
	}
	return nil
}
