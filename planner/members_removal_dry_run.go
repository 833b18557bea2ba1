package planner

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner/database/dboutput"
	"quorate.dev/quorate/planner/safety/evidence"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// RemovalCheck is the result of the database's own dry run of a removal. It is zero if the dry run passed or was not needed.
type RemovalCheck struct {
	// Blocked is set if some data cannot be moved off the members. Failed is set if the command failed for another reason, as it would in
	// a run. Neither is set if the result is inconclusive.
	Blocked, Failed bool
	// Message is the database's error, or the reason why the dry run could not be run.
	Message string
}

// CheckRemoval dry-runs the removal of the members that a plan for this input would remove or, if replaced is not empty, of the members
// of those replicas. The input must have the member list (WithMembers). exec runs a command in a replica's container.
func CheckRemoval(
	in Input, replaced []regions.ReplicaID, exec func(id regions.ReplicaID, argv []string, timeout time.Duration) dboutput.Output,
) RemovalCheck {
	profile := in.EffectiveProfile()
	cfg := profile.Members
	if cfg.Checks == nil || !cfg.CanRemove() || in.ReadOnly {
		return RemovalCheck{}
	}
	if !slices.ContainsFunc(in.availableStates(), func(s regions.ClusterState) bool { return s.Members != nil }) {
		return removalCheckWithoutMemberList(replaced)
	}
	targets, members := removalTargets(in, replaced)
	if !slices.ContainsFunc(members, func(m regions.DatabaseMember) bool { return !m.Removing }) {
		return RemovalCheck{} // a run skips the checks too
	}
	hook := cfg.PreRemove.WithArgument(cfg.Checks.DryRun)
	hook.Timeout = cfg.Checks.Timeout
	result := RemovalCheck{Message: "no remaining replica is ready"}
	for _, state := range in.availableStates() {
		id, found := replicas.FirstUp(state, replicas.WithPods(state, targets...))
		if !found {
			continue
		}
		argv, err := hook.CommandForAll(CurrentHostname(in.Topology, state, id), profile.SeedPort, members.IDs())
		if err != nil {
			return RemovalCheck{Message: err.Error()}
		}
		out := exec(id, WithClusterName(profile, state, id, argv), hook.TimeoutDuration())
		text := out.Stderr + out.Stdout
		result = RemovalCheck{Message: errorSummary(out)}
		switch {
		case out.Succeeded(hook):
			return RemovalCheck{}
		case out.Failure != "" || cfg.IsRetryable(text): // try the next cluster
		case cfg.Checks.IsUnsupported(text):
			return result
		default:
			result.Blocked = cfg.Checks.IsBlocked(text)
			result.Failed = !result.Blocked
			return result
		}
	}
	return result
}

// removalCheckWithoutMemberList reports the skipped dry run of a replacement, because that run replaces the volume before it tries to
// remove the member.
func removalCheckWithoutMemberList(replaced []regions.ReplicaID) RemovalCheck {
	if len(replaced) == 0 {
		return RemovalCheck{}
	}
	return RemovalCheck{Message: "the query for the member list failed; re-run the command to repeat the dry run"}
}

// removalTargets returns the replicas and the members that are removed.
func removalTargets(in Input, replaced []regions.ReplicaID) (targets []regions.ReplicaID, members regions.DatabaseMembers) {
	ps := newPlanState(in).withMembershipChanges()
	var ids []string
	if targets = replaced; len(replaced) == 0 {
		targets = replicaIDs(ps.replicasToRemove())
		ids = ps.membersToForceRemove().IDs()
	}
	for _, id := range targets {
		ids = append(ids, ps.databaseMembers().ForReplica(id).IDs()...)
	}
	return targets, ps.databaseMembers().WithIDs(ids)
}

// errorSummary returns the start of a command's error output as one line.
func errorSummary(out dboutput.Output) string {
	const maxLines = 3
	text := cmp.Or(out.Failure, strings.TrimSpace(out.Stderr), strings.TrimSpace(out.Stdout), fmt.Sprint("exit code ", out.ExitCode))
	lines := slices.DeleteFunc(strings.Split(text, "\n"), func(line string) bool { return strings.TrimSpace(line) == "" })
	return texts.SafeLine(strings.Join(lines[:min(len(lines), maxLines)], "; "))
}

// refuseFailedRemovalCheck refuses a plan whose removal the database has rejected in a dry run. The result only holds for the current
// members, so it is a note if the plan adds replicas first or some are down. The database repeats the check when the removal starts.
func refuseFailedRemovalCheck(ps *planState, b *planBuilder) {
	check, last := ps.RemovalCheck, -1
	for i, s := range b.plan.Steps {
		if removesMember(s) {
			last = i
		}
	}
	if check.Message == "" || last < 0 {
		return
	}
	step := b.plan.Steps[last]
	addsFirst := slices.ContainsFunc(b.plan.Steps[:last], func(s Step) bool {
		return s.Traits().Replicas == EffectAdds || s.Traits().HistoryChange == regions.ChangeRemovalCancelled
	})
	switch {
	case check.Blocked && step.Payload.Replaces: // expected where the new member is the only place for the data
	case !check.Blocked && !check.Failed, !ps.remainingReplicasReady(b.plan):
		b.addNote("the database's dry run of the removal was inconclusive: " + check.Message)
	case check.Blocked && addsFirst:
		b.addNote("the database cannot remove these members yet. This run checks again once the other replicas are ready. The database " +
			"reported: " + check.Message)
	case check.Blocked:
		b.addRefusal(Refusal{
			Code: codeRemovalRejected, Cluster: step.Cluster, Step: step.ID,
			Message: "the database cannot move all data off the members to be removed: " + check.Message,
			Hint:    ps.Profile.Members.Checks.Hint,
		})
	default:
		b.addRefusal(Refusal{
			Code: codeRemovalRejected, Cluster: step.Cluster, Step: step.ID,
			Message: "the database's command to remove a member failed in a dry run: " + check.Message,
			Hint:    "fix that error, then re-run this command",
		})
	}
}

const codeRemovalRejected = "removal-rejected"

// remainingReplicasReady reports whether every running replica is ready that the plan neither removes nor replaces first.
func (ps *planState) remainingReplicasReady(p *Plan) bool {
	excluded := p.RemovedReplicas()
	if at := slices.IndexFunc(p.Steps, func(s Step) bool { return s.Payload.Replaces }); at >= 0 {
		excluded = p.Steps[at].Payload.Targets
	}
	return !slices.ContainsFunc(ps.stateAfterClusterRemoval().allPools(), func(pool *pool) bool {
		return slices.ContainsFunc(pool.firstReplicas(pool.members), func(id regions.ReplicaID) bool {
			return !pool.isReady(id.Ordinal) && !slices.Contains(excluded, id)
		})
	})
}

func removalDryRunEvidence(ps *planState, _ *Plan, s Step) []evidence.Kind {
	return onlyIf(ps.Profile.Members.Checks != nil && removesMember(s), evidence.RemovalDryRun)
}
