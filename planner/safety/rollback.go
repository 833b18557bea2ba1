package safety

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// AutoRollback is what a failed run rolls back to under rollout.onFailure.
type AutoRollback struct {
	Target regions.RollbackTarget
	// Err explains why there is no target, or is nil.
	Err error
}

// Run is a plan, with what the rollback policy needs to know about its purpose.
type Run struct {
	Plan *planner.Plan
	// IsMaintenance is set if the run does not apply a topology, so that there is none to return to.
	IsMaintenance bool
	IsRollback    bool
}

// NeedsAutoRollback reports whether the run must determine a rollback target before it changes anything.
func (r Run) NeedsAutoRollback(t *regions.Topology) bool {
	restarts := slices.ContainsFunc(r.Plan.Steps, func(s planner.Step) bool {
		return s.Disruptive() && !s.Traits().Resizes && !s.Traits().PreparesRemoval && !s.Traits().Reroutes
	})
	return !r.IsRollback && !r.IsMaintenance && restarts && t.Spec.Rollout.OnFailure == regions.OnFailureRollback
}

// CheckRollbackTarget fails unless the StatefulSets have the pod templates of the target run, because an automatic rollback is not
// confirmed. previous is the observation of the clusters against that run's topology.
func CheckRollbackTarget(previous planner.Input, target regions.RollbackTarget) error {
	if others := planner.StatefulSetsOutOfSync(previous); len(others) > 0 {
		return fmt.Errorf("these StatefulSets no longer have the pod templates of run %s, the rollback target: %s", target.To.ID,
			strings.Join(others, ", "))
	}
	return nil
}

// FailureCause is why a run did not succeed, as far as that matters for a rollback.
type FailureCause int

// The causes.
const (
	// OtherCause is an interruption, a refusal, a lost lock or an unreachable cluster, none of which the run's change explains.
	OtherCause FailureCause = iota
	// StepFailed means that a step failed or timed out.
	StepFailed
	// QuorumLost means that the run ended without a quorum, which the previous pod template would not restore.
	QuorumLost
	// QuorumLostByUpdate means that the run ended without a quorum, because updated replicas fail to start.
	QuorumLostByUpdate
)

// FailureAction is what follows a failed run.
type FailureAction int

// The actions.
const (
	ReportFailure FailureAction = iota
	SuggestRollback
	RollBack
)

// AfterFailedRun applies rollout.onFailure. auto is nil unless the run needed a rollback target. There is no automatic rollback if the
// same pod templates have worked before, as when a repair or a certificate renewal fails.
func AfterFailedRun(r Run, cause FailureCause, auto *AutoRollback) FailureAction {
	switch {
	case cause != StepFailed && cause != QuorumLostByUpdate, r.IsRollback, r.IsMaintenance, r.Plan.Summary.Disruptive == 0:
		return ReportFailure
	case auto == nil || auto.Target.Worked:
		return SuggestRollback
	}
	return RollBack
}

const hintReviewRollback = "run `quorate rollback` to review and approve the plan"

// CheckAutoRollbackPlan rejects an automatic rollback that needs a review. Removing replicas does, because it is irreversible.
func CheckAutoRollbackPlan(current *regions.Topology, plan *planner.Plan) error {
	if plan.Summary.Removed+len(plan.RemovedClusters) == 0 {
		return CheckUnreviewedProfile(current, plan)
	}
	return &Error{
		Err: errors.New("the rollback needs manual approval, because it would remove newly added replicas"), Hint: hintReviewRollback,
	}
}

// CheckUnreviewedProfile rejects a rollback without a prompt that would approve another profile than the current topology's. The earlier
// topology may name another directory, whose commands no plan has shown.
func CheckUnreviewedProfile(current *regions.Topology, plan *planner.Plan) error {
	if len(plan.ClustersApprovingProfile()) == 0 || current.ProfileSource != nil && current.ProfileSource.Digest == plan.Profile.Digest {
		return nil
	}
	return &Error{Err: fmt.Errorf("the rollback needs manual approval, because it would run the commands of profile %s",
		texts.SafeValue(plan.Profile.Path)), Hint: hintReviewRollback}
}

// VotingClusters returns the clusters whose run histories count, which omits those of excluded regions.
func VotingClusters(t *regions.Topology, excludedRegions []string) regions.StateQuorum {
	return regions.NewStateQuorum(t, planner.ClustersInRegions(t, excludedRegions))
}

// FindInterruptedRollback returns the unfinished rollback of an earlier run with the same pod templates, if rollout.onFailure requests
// rollbacks, or nil.
func FindInterruptedRollback(in planner.Input) *regions.RollbackTarget {
	if in.Reapply || in.ChangesTombstones() || len(in.ListedTombstones()) > 0 ||
		in.Topology.Spec.Rollout.OnFailure != regions.OnFailureRollback {
		return nil
	}
	states, votes := planner.ReachableStates(in.Observed), VotingClusters(in.Topology, in.ExcludedRegions)
	run := votes.FindRollbackOf(states, planner.RollbackDigest(in.Topology, in.Desired), in.Now)
	if run == nil || run.Unconfirmed != "" || run.Outcome == regions.OutcomeDone {
		return nil
	}
	target, err := votes.FindRollbackTarget(states, "", in.Now, load.ParseRecorded)
	if err != nil || target.To.ID != run.ID {
		return nil // the plan reports what to do
	}
	return &target
}
