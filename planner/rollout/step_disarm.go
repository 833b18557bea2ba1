package rollout

import (
	"context"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// disarmStep makes a database that exceeded its quota accept writes again, once every member has enough space.
type disarmStep struct {
	stepBase
	how kustomize.Space
}

func disarmAction(b stepBase) action {
	if b.step.Payload.Replaces && b.Profile.Members.Recovery != nil {
		return disarmCorruptionStep{b}
	}
	if b.Profile.Hooks.Space == nil || b.Profile.Hooks.Gate == nil {
		return nil
	}
	return disarmStep{b, *b.Profile.Hooks.Space}
}

func (s disarmStep) satisfied(ctx context.Context) (bool, string) {
	members, missing := s.members(ctx, s.observeAll(ctx, s.clusters()))
	return len(missing) == 0 && !slices.ContainsFunc(members, answers.Alarmed), "the alarm is not active"
}

// members queries one replica of every cluster, and lists the members whose size is unknown.
func (s disarmStep) members(ctx context.Context, v view) (members []answers.Space, missing []string) {
	states := v.all()
	said := make([][]answers.Space, len(states))
	group := s.Clock.Group()
	for i, state := range states {
		if id, found := firstUp(state); found {
			group.Go(func() error {
				said[i], _ = answers.ReadSpace(s.how, s.quorum().ask(ctx, id, s.how.Show).Stdout) // unparsable output reports no members
				return nil
			})
		}
	}
	_ = group.Wait() // the goroutines return no errors
	members, missing = planner.WithConfiguredQuotas(s.Topology, s.Profile, answers.AgreedSpace(said), states...), v.silent(s.clusters())
	for _, host := range s.gate().hosts(v) {
		if !slices.ContainsFunc(members, func(m answers.Space) bool { return m.Host == host }) {
			missing = append(missing, "member "+host+" to report its database size")
		}
	}
	return members, missing
}

// perform checks health last, because the command clears every alarm and so there must be no other.
func (s disarmStep) perform(ctx context.Context) error {
	return s.waits().poll(ctx, wait{
		clusters: s.clusters(), deadline: s.timeout(), recheck: guardRecheck, yields: true,
		stillMissing: func(ctx context.Context, _ view) ([]string, error) {
			v := s.observeAll(ctx, s.clusters())
			members, missing := s.members(ctx, v)
			if len(missing) > 0 || !slices.ContainsFunc(members, answers.Alarmed) {
				return missing, nil
			}
			if at := slices.IndexFunc(members, func(m answers.Space) bool { return !m.HasRoom(m.Quota) }); at >= 0 {
				return nil, fmt.Errorf("%s, so the database still rejects writes: %s", planner.CrampedText(members[at]),
					planner.FullText(s.how))
			}
			if missing, _ = s.gate().ask(ctx, v); len(missing) > 0 {
				return missing, nil
			}
			return nil, s.disarm(ctx, v)
		},
	})
}

// disarm fails if the command also cleared another alarm, raised since the health check.
func (s disarmStep) disarm(ctx context.Context, v view) error {
	if err := s.intend(s.step.Summary, v); err != nil {
		return err
	}
	stdout, err := s.database().ask(ctx, v, s.how.Disarm)
	if err != nil {
		return err
	}
	if err := s.wrote("database", ""); err != nil {
		return err
	}
	for line := range strings.Lines(strings.TrimSpace(stdout)) {
		if meant, _ := regexp.MatchString(s.how.Alarm, line); !meant {
			return fmt.Errorf("a second alarm was raised just as quorate disarmed the original alarm, so both were disarmed. "+
				"Investigate the second alarm before you do anything else: %s", regions.InLine(strings.TrimSpace(line)))
		}
	}
	return nil
}
