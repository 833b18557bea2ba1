package session

import (
	"context"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// QueryMembers adds the database's member list to the observations, if a majority of the responding clusters agree on it.
func (w *Clusters) QueryMembers(ctx context.Context, observed []planner.Observation) []planner.Observation {
	return w.database().Members(ctx, w.PlanInput(observed))
}

// queryForMembershipChanges runs the queries that a plan needs to add or remove members.
func (w *Clusters) queryForMembershipChanges(ctx context.Context, observed []planner.Observation) []planner.Observation {
	if planner.NeedsMemberList(w.PlanInput(observed)) {
		observed = w.QueryMembers(ctx, observed)
	}
	if departing := planner.ReplicasToRemove(w.PlanInput(observed)); len(departing) > 0 && !w.PartialInput.ReadOnly {
		w.QueryDiskHeadroom(ctx, observed)
		w.CheckVolumePermissions(ctx, planner.ClustersOfReplicas(departing))
	}
	return observed
}

var _ rollout.MemberLists = memberListsPort{}

type memberListsPort struct{ w *Clusters }

func (p memberListsPort) Write(ctx context.Context, cluster string, list regions.MemberList) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.WriteMemberList(ctx, scope.Namespace, scope.Deployment, list))
}
