package session

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// votesIn omits the clusters of excluded regions.
func (w *Clusters) votesIn() regions.Votes {
	return regions.VotesOf(w.Topology, planner.ClustersOf(w.Topology, w.Given.Without))
}

// Seen is what a failed run rolls back to under rollout.onFailure.
type Seen struct {
	Way regions.WayBack
	// Missing explains why there is no target, or is nil.
	Missing error
}

// foresee determines the rollback target before the run changes anything. An automatic rollback is not confirmed, so its pod templates
// must be the ones running now. If an interrupted run has already changed some, the target is the one that it recorded in a majority of
// clusters; a run records it everywhere before disrupting a replica.
func (s *Session) foresee(ctx context.Context, w *Clusters, observed []planner.Observation, plan *planner.Plan) {
	restarts := slices.ContainsFunc(plan.Steps, func(s planner.Step) bool { return s.Disruptive() && !s.Traits().Resizes })
	if w.TakesBack != "" || w.Aside || !restarts || w.Topology.Spec.Rollout.OnFailure != regions.OnFailureRollback {
		return
	}
	w.Back = &Seen{}
	states, wanted := planner.States(observed), planner.SetsDigest(w.Desired)
	way, err := w.votesIn().WayFrom(states, wanted, s.Now())
	if err == nil && !way.Begun {
		err = s.runsNow(ctx, w, way)
	}
	w.Back.Way, w.Back.Missing = way, err
}

// runsNow fails unless the StatefulSets have the pod templates of the target run.
func (s *Session) runsNow(ctx context.Context, w *Clusters, way regions.WayBack) error {
	back, observed, err := s.BackTo(ctx, w, way)
	if err != nil {
		return err
	}
	if others := planner.OtherTemplates(back.Input(observed)); len(others) > 0 {
		return fmt.Errorf("these StatefulSets no longer have the pod templates of run %s, the rollback target: %s", way.To.ID,
			strings.Join(others, ", "))
	}
	return nil
}

// BackTo observes the clusters against an earlier run's topology. It keeps only those plan options that concern the clusters.
func (s *Session) BackTo(ctx context.Context, now *Clusters, way regions.WayBack) (*Clusters, []planner.Observation, error) {
	if len(now.leavers.known) > 0 { // a run may have removed them since, and a rollback cannot restore them
		if _, err := now.Observe(ctx, false); err != nil {
			return nil, nil, err
		}
	}
	d, err := s.former(now, way)
	if err != nil {
		return nil, nil, err
	}
	return s.LookAt(ctx, d, true, func(w *Clusters) {
		w.Running = Running{TakesBack: way.Leaves}
		w.Given = planner.Input{
			Again: true, ReadOnly: w.Given.ReadOnly, ExpectNodes: w.Given.ExpectNodes, Rebuilt: w.Given.Rebuilt,
			LeaveClaims: w.Given.LeaveClaims, AllowRemoval: w.Given.AllowRemoval, PromptsForRemoval: w.Given.PromptsForRemoval,
			SkipDataVolumeChecks: w.Given.SkipDataVolumeChecks,
		}
	})
}

// WayOut returns the rollback that would repair a failed run, or nil if there is none. It builds the rollback's plan so that it never
// suggests a command that would be refused. It changes nothing.
func (s *Session) WayOut(ctx context.Context, w *Clusters, observed []planner.Observation) *regions.WayOut {
	out, way := w.votesIn().WayOut(planner.States(observed), planner.SetsDigest(w.Desired), s.Now())
	if out == nil {
		return nil
	}
	quietly := *s
	quietly.Narration, quietly.Given.ReadOnly = io.Discard, true
	back, seen, err := quietly.BackTo(ctx, w, way)
	if err != nil {
		s.Log.DebugContext(ctx, "could not determine whether a rollback is possible", "err", err)
		return nil
	}
	defer back.CloseTunnels()
	back.Given.ReadOnly, back.Given.PromptsForRemoval = false, true
	if plan := planner.Build(back.database().QueryVersionAndSpace(ctx, back.Input(seen))); len(plan.Refusals) > 0 || plan.Empty() {
		return nil
	}
	return out
}

// CutOff returns the unfinished rollback of an earlier run with the same pod templates, if rollout.onFailure requests rollbacks, or nil.
func (s *Session) CutOff(w *Clusters, observed []planner.Observation) *regions.WayBack {
	states, votes := planner.States(observed), w.votesIn()
	if w.Given.Again || w.Topology.Spec.Rollout.OnFailure != regions.OnFailureRollback {
		return nil
	}
	run := votes.TakenBack(states, planner.SetsDigest(w.Desired), s.Now())
	if run == nil || run.Doubt != "" || run.Outcome == regions.OutcomeDone {
		return nil
	}
	way, err := votes.WayBack(states, "", s.Now())
	if err != nil || way.To.ID != run.ID {
		return nil // the plan reports what to do
	}
	return &way
}

// unnamed removes and returns the clusters of a previous topology that the current one lacks, because changes there were not approved.
func unnamed(former, now *regions.Topology) (left []string) {
	for i := range former.Spec.Regions {
		region := &former.Spec.Regions[i]
		region.Clusters = slices.DeleteFunc(region.Clusters, func(c regions.Cluster) bool {
			_, named := now.ClusterByName(c.Name)
			if !named {
				left = append(left, c.Name)
			}
			return !named
		})
	}
	former.Spec.Regions = slices.DeleteFunc(former.Spec.Regions, func(r regions.Region) bool { return len(r.Clusters) == 0 })
	return left
}
