package rollout

import (
	"fmt"
	"regexp"
	"strings"
	"time"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// startFailures remembers since when each pod has been failing to start. Some failures are transient, such as a registry outage, so each
// kind has its own grace period.
type startFailures struct {
	timeout time.Duration
	now     func() time.Time
	since   map[string]time.Time // pod UID, or the replica if it has no pod → first seen failing
}

func newStartFailures(timeout time.Duration, now func() time.Time) *startFailures {
	return &startFailures{timeout: timeout, now: now, since: map[string]time.Time{}}
}

// allowed returns zero if the failure may last as long as the wait itself.
func (p *startFailures) allowed(reason string) time.Duration {
	switch reason {
	case "ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull",
		"CreateContainerConfigError", "CreateContainerError", "RunContainerError":
		return min(p.timeout/4, time.Minute)
	case "CrashLoopBackOff":
		return min(p.timeout/2, 3*time.Minute)
	}
	return 0
}

// judge fails for a pod that has exceeded its grace period. A container that runs briefly between two crashes has not recovered.
func (p *startFailures) judge(state regions.ClusterState, id regions.ReplicaID) error {
	pod := planner.FindPod(state, id)
	if pod == nil {
		return p.judgeMissing(state, id)
	}
	if pod.Terminating {
		return nil
	}
	allowed := p.allowed(pod.Waiting)
	if allowed == 0 {
		if pod.Ready || pod.Restarts == 0 {
			delete(p.since, pod.UID)
		}
		return nil
	}
	if !p.lasted(pod.UID, allowed) {
		return nil
	}
	err := fmt.Errorf("pod %s fails to start: %s (image %s)", id, planner.WaitsFor(*pod), regions.InLine(pod.Image))
	if deniesImage(*pod) {
		return imageDenied{err}
	}
	return wontStart{err}
}

// deniesImage recognises the registry authentication errors of containerd and CRI-O.
func deniesImage(pod regions.PodState) bool {
	return strings.Contains(pod.Waiting, "ImagePull") &&
		regexp.MustCompile(`(?i)unauthori[sz]ed|authorization failed|access denied|authentication required|no basic auth|403 forbidden|denied:`).MatchString(pod.WaitingMessage)
}

// judgeMissing fails for a pod that its controller has been unable to create for a while. Until then, a quota or policy may still be
// lifted.
func (p *startFailures) judgeMissing(state regions.ClusterState, id regions.ReplicaID) error {
	set := planner.FindSet(state, id.Pool)
	if set == nil || set.CreateFailure == "" {
		delete(p.since, id.String())
		return nil
	}
	if !p.lasted(id.String(), p.allowed("CrashLoopBackOff")) {
		return nil
	}
	err := fmt.Errorf("pod %s cannot be created: %s", id, regions.InLine(set.CreateFailure))
	if strings.Contains(set.CreateFailure, regions.DrillName("")) {
		return drilled{err}
	}
	return wontStart{err}
}

// lasted measures from its first call for a key.
func (p *startFailures) lasted(what string, allowed time.Duration) bool {
	first, seen := p.since[what]
	if !seen {
		p.since[what] = p.now()
	}
	return seen && p.now().Sub(first) >= allowed
}
