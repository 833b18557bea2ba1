package rollout

import (
	"context"
	"errors"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// UserCertificateReader reads the certificates that replicas get from the user's own manifests.
type UserCertificateReader interface {
	ReadUserCertificate(ctx context.Context, id regions.ReplicaID) planner.UserCertificate
}

// checkMemberCertificates validates the certificates of a running new member. A member that its peers cannot dial still follows the
// leader through its own connection, but two such members never reach each other. The step waits for unreadable certificates only before
// the promotion.
func (j joinMemberStep) checkMemberCertificates(ctx context.Context, seen clusterSnapshot, promoting bool) error {
	state := seen.states[j.step.Cluster]
	pod := planner.FindPod(state, j.targetReplica())
	if pod == nil || !planner.UsesUserCertificates(j.run.Topology, state, *pod) {
		return nil
	}
	certificate := j.run.UserCertificates.ReadUserCertificate(ctx, pod.ID)
	if why := planner.MemberCertificateProblem(j.run.Topology, state, *pod, certificate); why != "" {
		return errors.New(why + ". The new member has not been promoted to a voter. Fix the certificate Secret in the member's cluster. " +
			"Wait a minute or two for the pod to receive the change, then re-run the command")
	}
	if promoting && certificate.ReadError != "" {
		return pendingError("the certificates of pod " + pod.ID.String() + " to become readable: " + texts.SafeLine(certificate.ReadError))
	}
	return nil
}
