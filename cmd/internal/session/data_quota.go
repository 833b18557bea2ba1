package session

import (
	"context"
	"sync"

	"quorate.dev/quorate/kustomize/answers"
	"quorate.dev/quorate/planner"
)

// askSpace finds out how large the data of the members is, if the database has a limit for it. All clusters are asked at once.
func (w *Clusters) askSpace(ctx context.Context, observed []planner.Observation) {
	w.Given.Space = nil
	how := planner.SpaceAsks(w.Input(observed))
	if how == nil || w.Given.ReadOnly {
		return
	}
	states := planner.States(observed)
	said := make([][]answers.Space, len(states))
	var group sync.WaitGroup
	for i, state := range states {
		group.Go(func() {
			err := w.askFigures(ctx, state, how.Show, func(stdout string) (err error) {
				said[i], err = answers.ReadSpace(*how, stdout)
				return err
			})
			if err != nil {
				w.Log.DebugContext(ctx, "could not query the database size", "cluster", state.Cluster, "err", err)
			}
		})
	}
	group.Wait()
	w.Given.Space = answers.AgreedSpace(said)
}
