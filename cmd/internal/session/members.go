package session

import (
	"context"

	"quorate.dev/quorate/planner/rollout"
	"quorate.dev/quorate/regions"
)

var _ rollout.MemberLists = memberListsPort{}

type memberListsPort struct{ w *Clusters }

func (p memberListsPort) Write(ctx context.Context, cluster string, list regions.MemberList) error {
	c, scope := p.w.clientAndScope(cluster)
	return toEngineError(c.WriteMemberList(ctx, scope.Namespace, scope.Deployment, list))
}
