package session

import (
	"context"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// AskMembers adds the database's member list to the observations, if a majority of the responding clusters agree on it.
func (w *Clusters) AskMembers(ctx context.Context, observed []planner.Observation) []planner.Observation {
	return w.database().Members(ctx, w.Input(observed))
}

// askMoves runs the queries that a plan needs to add or remove members.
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
