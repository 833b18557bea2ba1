package session

import (
	"context"
	"slices"
	"sync"

	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// askSpace finds out how large the data of the members is, if the database has a limit for it. All clusters are asked at once.
func (q questions) askSpace(ctx context.Context, observed []planner.Observation) {
	q.w.Given.Space = nil
	how := planner.SpaceAsks(q.w.Input(observed))
	if how == nil || q.w.Given.ReadOnly {
		return
	}
	states := planner.States(observed)
	said := make([][]answers.Space, len(states))
	var group sync.WaitGroup
	for i, state := range states {
		up := slices.IndexFunc(state.Pods, regions.PodState.Up)
		if up < 0 {
			continue
		}
		group.Go(func() {
			out := q.output(ctx, state.Pods[up].ID, how.Show) // it fails if one member does not answer, and still tells of the others
			var err error
			if said[i], err = answers.ReadSpace(*how, out.Stdout); err != nil {
				q.w.Log.DebugContext(ctx, "the database did not say how large it is", "cluster", state.Cluster, "err", err,
					"failure", out.Failure)
			}
		})
	}
	group.Wait()
	q.w.Given.Space = answers.AgreedSpace(said)
}
