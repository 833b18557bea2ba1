package session

import (
	"context"
	"slices"
	"sync"

	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// AskMembers returns the observations with the database's own list of its members, if most of the clusters that answer give the same.
func (w *Clusters) AskMembers(ctx context.Context, observed []planner.Observation) []planner.Observation {
	how := w.Input(observed).Commands().Members
	if how.List == nil || w.Given.ReadOnly {
		return observed
	}
	states := planner.States(observed)
	said := make([]regions.DatabaseMembers, len(states))
	var group sync.WaitGroup
	for i, state := range states {
		group.Go(func() {
			for _, id := range planner.MemberSources(how, state, states) {
				run := func(hook kustomize.Hook) (string, error) { return w.askDatabase(ctx, state, id, hook) }
				var err error
				if said[i], err = planner.QueryMembers(w.Topology, how, run, states...); err == nil {
					return
				}
				w.Log.DebugContext(ctx, "could not list the database's members", "cluster", state.Cluster, "err", err)
			}
		})
	}
	group.Wait()
	return planner.WithMembers(observed, slices.DeleteFunc(said, func(m regions.DatabaseMembers) bool { return m == nil }))
}

// askMoves asks what a plan needs to know if members may come or go.
func (w *Clusters) askMoves(ctx context.Context, observed []planner.Observation) []planner.Observation {
	if planner.AsksMembers(w.Input(observed)) {
		observed = w.AskMembers(ctx, observed)
	}
	if leaving := planner.Departing(w.Input(observed)); len(leaving) > 0 && !w.Given.ReadOnly {
		w.AskRoom(ctx, observed)
		w.AskVolumeRights(ctx, planner.ClustersWith(leaving))
	}
	return observed
}

var _ rollout.MemberLists = listsPort{}

type listsPort struct{ w *Clusters }

func (p listsPort) Write(ctx context.Context, cluster string, list regions.MemberList) error {
	c, scope := p.w.at(cluster)
	return changed(c.WriteMemberList(ctx, scope.Namespace, scope.Deployment, list))
}
