package rollout

import (
	"context"
	"fmt"
	"slices"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// disarmCorruptionStep clears a corruption alarm after the corrupt member has been removed.
type disarmCorruptionStep struct{ stepBase }

// performStep repeats the command until the alarm is gone. The command clears every alarm, so no current member may have one.
func (s disarmCorruptionStep) performStep(ctx context.Context) error {
	config := s.run.Profile.Members.Recovery
	return s.memberClient().withAlarms().pollMembers(ctx, s.waitTimeout(), func(ctx context.Context, seen clusterSnapshot,
		members regions.DatabaseMembers,
	) error {
		if err := s.failIfCorrupt(members); err != nil {
			return err
		}
		if !slices.ContainsFunc(members, func(m regions.DatabaseMember) bool { return m.Corrupt }) {
			return nil
		}
		if err := s.journalIntent(ctx, s.step.Summary, seen); err != nil {
			return err
		}
		stdout, err := s.memberClient().runMemberCommand(ctx, seen, config.Disarm, nil, nil)
		if err != nil {
			return err
		}
		if err := s.journalWrite("database", ""); err != nil {
			return err
		}
		if ids, unidentified := config.CorruptMembers(stdout); unidentified || len(members.WithIDs(ids)) > 0 {
			return fmt.Errorf("another member may be serving corrupt data. Its %s alarm was raised just as quorate disarmed the "+
				"original alarm, so both were disarmed (%s). Compare the members' hashes now with `quorate client -- %s`",
				config.Advice.Alarm, lastLine(stdout), config.Advice.Compare)
		}
		return pendingError("alarm " + config.Advice.Alarm + " to be cleared")
	})
}

// verifyStep waits until the readiness probes have noticed.
func (s disarmCorruptionStep) verifyStep(ctx context.Context) error {
	return s.pollAllClusters(ctx, s.waitTimeout(), func(_ context.Context, seen clusterSnapshot) error {
		for _, state := range seen.sortedStates() {
			for _, id := range s.run.expectedDown.requiredReplicas(state) {
				if r := seen.replica(id); r.Process == replicas.Unready && !r.IsCrashing(s.run.Now()) {
					return pendingError("pod " + id.String() + " to become ready after the alarm was cleared")
				}
			}
		}
		return nil
	})
}

// failIfCorrupt fails if a current member has a corruption alarm. A new plan has the recovery steps.
func (b stepBase) failIfCorrupt(members regions.DatabaseMembers) error {
	at := slices.IndexFunc(members, func(m regions.DatabaseMember) bool { return m.Corrupt && !m.Removed })
	if at < 0 {
		return nil
	}
	return stalePlanError(fmt.Sprintf("alarm %s is active for member %s (%s); `quorate status` lists the recovery steps",
		b.run.Profile.Members.Recovery.Advice.Alarm, members[at].ID, texts.SafeValue(members[at].Host)))
}
