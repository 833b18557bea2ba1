package rollout

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/replicas"
)

// startFailureTracker remembers since when each pod has been failing to start. Some failures are transient, such as a registry outage, so
// each kind has its own grace period.
type startFailureTracker struct {
	timeout time.Duration
	now     func() time.Time
	since   map[string]time.Time // pod UID, or the replica if it has no pod → first seen failing
}

func newStartFailureTracker(timeout time.Duration, now func() time.Time) *startFailureTracker {
	return &startFailureTracker{timeout: timeout, now: now, since: map[string]time.Time{}}
}

// gracePeriodFor returns zero if the failure may last as long as the wait itself.
func (p *startFailureTracker) gracePeriodFor(failure replicas.Failure) time.Duration {
	return map[replicas.Failure]time.Duration{
		replicas.ContainerError: min(p.timeout/4, time.Minute), replicas.BackOff: min(p.timeout/2, 3*time.Minute),
	}[failure]
}

// checkPodStart fails for a pod that has exceeded its grace period. A container that runs briefly between two crashes has not recovered.
func (p *startFailureTracker) checkPodStart(state regions.ClusterState, id regions.ReplicaID) error {
	r := replicas.Of(state, id)
	sts, pod := r.Set, r.Pod
	if pod == nil {
		return p.checkPodCreation(state, id)
	}
	if r.Process == replicas.Terminating {
		return nil
	}
	// The step may be about to replace a pod of an earlier revision.
	if sts != nil && sts.ObservedGeneration >= sts.Generation && pod.Revision == sts.UpdateRevision {
		if err := p.checkContainerStart(id.String(), pod.UID, r.StartFailure()); err != nil {
			return err
		}
	}
	grace := p.gracePeriodFor(r.Failure())
	if grace == 0 {
		if r.IsReady() || r.Instance().Restarts == 0 {
			delete(p.since, pod.UID)
		}
		return nil
	}
	if !p.hasFailedFor(pod.UID, grace) {
		return nil
	}
	err := fmt.Errorf("pod %s fails to start: %s (image %s)", id, planner.PodWaitingReason(*pod), texts.SafeValue(pod.Image))
	if r.IsPullDenied() {
		return imagePullDeniedError{err}
	}
	return podStartError{err}
}

// permanentFailureGrace lets a controller replace the pod, and its own status catch up.
const permanentFailureGrace = 10 * time.Second

// checkContainerStart fails for a pod with a container that has been unable to start for its grace period.
func (p *startFailureTracker) checkContainerStart(pod, uid string, failure regions.StartFailure) error {
	key, grace := "container of "+uid, p.gracePeriodFor(replicas.ContainerError)
	if failure.Reason == "" {
		delete(p.since, key)
		return nil
	}
	if failure.Permanent {
		grace = min(grace, permanentFailureGrace)
	}
	if !p.hasFailedFor(key, grace) {
		return nil
	}
	return podStartError{fmt.Errorf("pod %s fails to start: %s", pod, texts.SafeValue(failure.Reason))}
}

// checkDeploymentStart is checkContainerStart for a Deployment's new pods. field is where the topology sets their images.
func (p *startFailureTracker) checkDeploymentStart(cluster string, problem regions.DeploymentProblem, field string) error {
	if problem.UID == "" {
		return nil
	}
	err := p.checkContainerStart(cluster+"/"+texts.SafeValue(problem.Pod), problem.UID, problem.StartFailure)
	if err == nil {
		return nil
	}
	// It does not wrap podStartError, whose hints are about replicas.
	return hintedError{errors.New(err.Error()), "correct " + field + ", or the patch that changes the container; then re-run the command"}
}

// checkPodCreation fails for a pod that its controller has been unable to create for a while. Until then, a quota or policy may still be
// lifted.
func (p *startFailureTracker) checkPodCreation(state regions.ClusterState, id regions.ReplicaID) error {
	sts := planner.FindStatefulSet(state, id.Pool)
	if sts == nil || sts.CreateFailure == "" {
		delete(p.since, id.String())
		return nil
	}
	if !p.hasFailedFor(id.String(), p.gracePeriodFor(replicas.BackOff)) {
		return nil
	}
	err := fmt.Errorf("pod %s cannot be created: %s", id, texts.SafeValue(sts.CreateFailure))
	if strings.Contains(sts.CreateFailure, regions.DrillObjectName("")) {
		return blockedByDrillError{err}
	}
	return podStartError{err}
}

// hasFailedFor measures from its first call for a key.
func (p *startFailureTracker) hasFailedFor(key string, grace time.Duration) bool {
	first, seen := p.since[key]
	if !seen {
		p.since[key] = p.now()
	}
	return seen && p.now().Sub(first) >= grace
}
