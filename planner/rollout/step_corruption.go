package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// disarmCorruptionStep clears a corruption alarm after the corrupt member has been removed.
type disarmCorruptionStep struct{ stepBase }

// perform repeats the command until the alarm is gone. The command clears every alarm, so no current member may have one.
func (s disarmCorruptionStep) perform(ctx context.Context) error {
	how := s.Profile.Members.Recovery
	return s.roster().withAlarms().until(ctx, s.timeout(), func(ctx context.Context, seen view, members regions.DatabaseMembers) error {
		if err := s.failIfCorrupt(members); err != nil {
			return err
		}
		if !slices.ContainsFunc(members, func(m regions.DatabaseMember) bool { return m.Corrupt }) {
			return nil
		}
		if err := s.intend(s.step.Summary, seen); err != nil {
			return err
		}
		stdout, err := s.roster().tell(ctx, seen, how.Disarm, nil, nil)
		if err != nil {
			return err
		}
		if err := s.wrote("database", ""); err != nil {
			return err
		}
		if ids, unidentified := how.CorruptMembers(stdout); unidentified || len(members.Among(ids)) > 0 {
			return fmt.Errorf("another member may be serving corrupt data. Its %s alarm was raised just as quorate disarmed the "+
				"original alarm, so both were disarmed (%s). Compare the members' hashes now with `quorate client -- %s`",
				how.Advice.Alarm, lastLine(stdout), how.Advice.Compare)
		}
		return notYet("alarm " + how.Advice.Alarm + " to be cleared")
	})
}

// verify waits until the readiness probes have noticed.
func (s disarmCorruptionStep) verify(ctx context.Context) error {
	return s.untilFresh(ctx, s.timeout(), func(_ context.Context, seen view) error {
		for _, state := range seen.all() {
			for _, id := range s.excused.counted(state) {
				if pod := planner.FindPod(state, id); pod != nil && pod.Running() && !pod.Ready && !pod.KeepsEnding() {
					return notYet("pod " + id.String() + " to become ready after the alarm was cleared")
				}
			}
		}
		return nil
	})
}

// failIfCorrupt fails if a current member has a corruption alarm. A new plan has the recovery steps.
func (b stepBase) failIfCorrupt(members regions.DatabaseMembers) error {
	at := slices.IndexFunc(members, func(m regions.DatabaseMember) bool { return m.Corrupt && !m.Gone })
	if at < 0 {
		return nil
	}
	return outdated(fmt.Sprintf("alarm %s is active for member %s (%s); `quorate status` lists the recovery steps",
		b.Profile.Members.Recovery.Advice.Alarm, members[at].ID, regions.InLine(members[at].Host)))
}
