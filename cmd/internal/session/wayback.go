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

// votesIn returns the clusters that have a vote: not those that the command goes on without.
func (w *Clusters) votesIn() regions.Votes {
	return regions.VotesOf(w.Topology, planner.ClustersOf(w.Topology, w.Given.Without))
}

// Seen is what a run goes back to by itself if it fails, as rollout.onFailure asks.
type Seen struct {
	Way regions.WayBack
	// Missing says why there is nothing to go back to; nil: there is.
	Missing error
}

// foresee finds that out before the run changes anything: nobody will be asked later, so the pod templates to go back to
// must be the ones that run now. A run that was cut off has changed some of them already. Then what it put on record in
// most clusters counts: it does so in all of them before it takes a replica down.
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

// runsNow fails if the StatefulSets do not have the pod templates of an earlier run.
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

// BackTo looks at the deployment as an earlier run wanted it, from which a rollback is planned. Of the options given for
// the present plan, only those about the clusters apply to it.
func (s *Session) BackTo(ctx context.Context, now *Clusters, way regions.WayBack) (*Clusters, []planner.Observation, error) {
	if len(now.leavers.known) > 0 { // a run may have taken them out since, and no rollback brings them back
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

// WayOut tells whether `quorate rollback` would mend what a failed run has left. It makes the plan of that rollback, so
// that nobody is sent to a command that refuses. nil: no run failed, or there is no such way. Like a status, it only reads,
// and asks the database.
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

// CutOff returns the rollback that an earlier run of the same pod templates began and did not finish, if rollout.onFailure
// asks for one; nil if there is none.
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
		return nil // the plan says what to do
	}
	return &way
}

// unnamed removes from a former topology the clusters that the present one does not name, and returns them: nobody has
// approved a change there.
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
