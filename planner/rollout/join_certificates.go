package rollout

import (
	"context"
	"errors"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// OwnCertificates reads the certificates that replicas get from the user's own manifests.
type OwnCertificates interface {
	Own(ctx context.Context, id regions.ReplicaID) planner.OwnCertificate
}

// presentable validates the certificates of a running new member. A member that its peers cannot dial still follows the leader through
// its own connection, but two such members never reach each other. The step waits for unreadable certificates only before the promotion.
func (j joinStep) presentable(ctx context.Context, seen view, toVote bool) error {
	state := seen.states[j.step.Cluster]
	pod := planner.FindPod(state, j.target())
	if j.Own == nil || pod == nil || !planner.ShowsOwnCertificates(j.Topology, state, *pod) {
		return nil
	}
	own := j.Own.Own(ctx, pod.ID)
	if why := planner.UnfitMember(j.Topology, state, *pod, own); why != "" {
		return errors.New(why + ". The new member has not been promoted to a voter. Fix the certificate Secret in the member's cluster. " +
			"Wait a minute or two for the pod to receive the change, then re-run the command")
	}
	if toVote && own.Unseen != "" {
		return notYet("the certificates of pod " + pod.ID.String() + " to become readable: " + regions.OneLine(own.Unseen))
	}
	return nil
}
