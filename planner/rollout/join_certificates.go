package rollout

import (
	"context"
	"errors"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// OwnCertificates asks replicas for the certificates that they have from the user's own manifests.
type OwnCertificates interface {
	Own(ctx context.Context, id regions.ReplicaID) planner.OwnCertificate
}

// presentable looks at the certificates of a new member that runs. One that the others cannot call still follows the leader, whom it
// calls itself, but two such members never find each other. A member that shows none yet is waited for only if it is about to vote.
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
