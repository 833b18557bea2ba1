package rollout

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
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
func (p *startFailureTracker) gracePeriodFor(reason string) time.Duration {
	switch reason {
	case "ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull",
		"CreateContainerConfigError", "CreateContainerError", "RunContainerError":
		return min(p.timeout/4, time.Minute)
	case "CrashLoopBackOff":
		return min(p.timeout/2, 3*time.Minute)
	}
	return 0
}

// checkPodStart fails for a pod that has exceeded its grace period. A container that runs briefly between two crashes has not recovered.
func (p *startFailureTracker) checkPodStart(state regions.ClusterState, id regions.ReplicaID) error {
	pod := planner.FindPod(state, id)
	if pod == nil {
		return p.checkPodCreation(state, id)
	}
	if pod.Terminating {
		return nil
	}
	grace := p.gracePeriodFor(pod.Waiting)
	if grace == 0 {
		if pod.Ready || pod.Restarts == 0 {
			delete(p.since, pod.UID)
		}
		return nil
	}
	if !p.hasFailedFor(pod.UID, grace) {
		return nil
	}
	err := fmt.Errorf("pod %s fails to start: %s (image %s)", id, planner.PodWaitingReason(*pod), regions.SafeValue(pod.Image))
	if isImagePullDenied(*pod) {
		return imagePullDeniedError{err}
	}
	return podStartError{err}
}

// isImagePullDenied recognises the registry authentication errors of containerd and CRI-O.
func isImagePullDenied(pod regions.PodState) bool {
	return strings.Contains(pod.Waiting, "ImagePull") &&
		regexp.MustCompile(`(?i)unauthori[sz]ed|authorization failed|access denied|authentication required|no basic auth|403 forbidden|denied:`).MatchString(pod.WaitingMessage)
}

// checkPodCreation fails for a pod that its controller has been unable to create for a while. Until then, a quota or policy may still be
// lifted.
func (p *startFailureTracker) checkPodCreation(state regions.ClusterState, id regions.ReplicaID) error {
	sts := planner.FindStatefulSet(state, id.Pool)
	if sts == nil || sts.CreateFailure == "" {
		delete(p.since, id.String())
		return nil
	}
	if !p.hasFailedFor(id.String(), p.gracePeriodFor("CrashLoopBackOff")) {
		return nil
	}
	err := fmt.Errorf("pod %s cannot be created: %s", id, regions.SafeValue(sts.CreateFailure))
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
