package session

import (
	"context"

	"quorate.dev/quorate/internal/evidence"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

// QueryMembers adds the database's member list to the observations, if a majority of the responding clusters agree on it.
func (w *Clusters) QueryMembers(ctx context.Context, observed []planner.Observation) []planner.Observation {
	return w.CollectEvidence(ctx, observed, evidence.Members).Observed
}

var _ rollout.MemberLists = memberListsPort{}

type memberListsPort struct{ w *Clusters }

func (p memberListsPort) Write(ctx context.Context, cluster string, list regions.MemberList) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.WriteMemberList(ctx, scope.Namespace, scope.Deployment, list))
}
