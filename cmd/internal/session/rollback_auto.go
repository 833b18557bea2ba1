package session

import (
	"context"
	"errors"
	"io"
	"slices"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/safety"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// votingClusters omits the clusters of excluded regions.
func (w *Clusters) votingClusters() regions.StateQuorum {
	return safety.VotingClusters(w.Topology, w.PartialInput.ExcludedRegions)
}

// DescribeRun returns the plan with the options that the rollback policy depends on.
func (w *Clusters) DescribeRun(plan *planner.Plan) safety.Run {
	return safety.Run{Plan: plan, IsMaintenance: w.IsMaintenance, IsRollback: w.RollbackFrom != ""}
}

// WithSafetyHint gives an error of package safety its exit code and next step. It returns any other error unchanged.
func WithSafetyHint(err error) error {
	decision, ok := errors.AsType[*safety.Error](err)
	if !ok {
		return err
	}
	if decision.Unsafe {
		err = failure.UnsafePlan(err)
	}
	return failure.WithHint(err, decision.Hint)
}

// resolveAutoRollbackTarget determines the rollback target before the run changes anything. An automatic rollback is not confirmed, so
// its pod templates must be the ones running now. If an interrupted run has already changed some, the target is the one that it recorded
// in a majority of clusters; a run records it everywhere before disrupting a replica.
func (s *Session) resolveAutoRollbackTarget(ctx context.Context, w *Clusters, observed []planner.Observation, plan *planner.Plan) {
	if !w.DescribeRun(plan).NeedsAutoRollback(w.Topology) {
		return
	}
	w.AutoRollback = &safety.AutoRollback{}
	states, desiredDigest := planner.ReachableStates(observed), planner.RollbackDigest(w.Topology, w.Desired)
	target, err := w.votingClusters().AutoRollbackTarget(states, desiredDigest, s.Now())
	if err == nil && !target.Begun {
		err = s.verifyTemplatesMatch(ctx, w, target)
	}
	w.AutoRollback.Target, w.AutoRollback.Err = target, err
}

// verifyTemplatesMatch fails unless the StatefulSets have the pod templates of the target run.
func (s *Session) verifyTemplatesMatch(ctx context.Context, w *Clusters, target regions.RollbackTarget) error {
	rollback, observed, err := s.ObserveForRollback(ctx, w, target)
	if err != nil {
		return err
	}
	return safety.CheckRollbackTarget(rollback.PlanInput(observed), target)
}

// ObserveForRollback observes the clusters against an earlier run's topology. It keeps only those plan options that concern the clusters.
func (s *Session) ObserveForRollback(ctx context.Context, current *Clusters, target regions.RollbackTarget) (*Clusters,
	[]planner.Observation, error,
) {
	if len(current.removedClusters.known) > 0 { // a run may have removed them since, and a rollback cannot restore them
		if _, err := current.Observe(ctx, false); err != nil {
			return nil, nil, err
		}
	}
	d, err := s.buildPreviousDeployment(current, target)
	if err != nil {
		return nil, nil, err
	}
	return s.ConnectAndObserve(ctx, d, true, func(w *Clusters) {
		w.RunOptions = RunOptions{RollbackFrom: target.Reverts}
		w.stragglers = current.stragglers // so that a status waits for each cluster only once
		w.PartialInput = planner.Input{
			Reapply: true, ReadOnly: w.PartialInput.ReadOnly, ExpectNodes: w.PartialInput.ExpectNodes, Rebuilt: w.PartialInput.Rebuilt,
			KeepPVCNames: w.PartialInput.KeepPVCNames, AllowRemoval: w.PartialInput.AllowRemoval,
			AssumeSafe: w.PartialInput.AssumeSafe, PromptsForRemoval: w.PartialInput.PromptsForRemoval,
			SkipDataVolumeChecks: w.PartialInput.SkipDataVolumeChecks, AllowVotingChange: w.PartialInput.AllowVotingChange,
			ExpectsOutage: w.PartialInput.ExpectsOutage, GitOpsSuspended: w.PartialInput.GitOpsSuspended,
		}
	})
}

// SuggestRollback returns the rollback that would repair a failed run, or nil if there is none. It builds the rollback's plan so that it
// never suggests a command that would be refused. It changes nothing.
func (s *Session) SuggestRollback(ctx context.Context, w *Clusters, observed []planner.Observation) *regions.RollbackSuggestion {
	out, target := w.votingClusters().SuggestRollback(planner.ReachableStates(observed), planner.RollbackDigest(w.Topology,
		w.Desired), s.Now(), load.ParseRecorded)
	if out == nil {
		return nil
	}
	quietSession := *s
	quietSession.Narration, quietSession.PlanOptions.ReadOnly = io.Discard, true
	rollback, reobserved, err := quietSession.ObserveForRollback(ctx, w, target)
	if err != nil {
		s.Log.DebugContext(ctx, "could not determine whether a rollback is possible", "err", err)
		return nil
	}
	defer rollback.CloseTunnels()
	rollback.PartialInput.ReadOnly, rollback.PartialInput.PromptsForRemoval = false, true
	if plan := planner.Build(rollback.withVersionAndSizes(ctx, reobserved)); len(plan.Refusals) > 0 ||
		plan.Empty() {
		return nil
	}
	return out
}

// dropUnlistedClusters removes and returns the clusters of a previous topology that the current one lacks, because changes there were not
// approved.
func dropUnlistedClusters(previous, current *regions.Topology) (dropped []string) {
	for i := range previous.Spec.Regions {
		region := &previous.Spec.Regions[i]
		region.Clusters = slices.DeleteFunc(region.Clusters, func(c regions.Cluster) bool {
			_, named := current.ClusterByName(c.Name)
			if !named {
				dropped = append(dropped, c.Name)
			}
			return !named
		})
	}
	previous.Spec.Regions = slices.DeleteFunc(previous.Spec.Regions, func(r regions.Region) bool { return len(r.Clusters) == 0 })
	return dropped
}
