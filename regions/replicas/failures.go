package replicas

import (
	"regexp"
	"strings"
	"time"

	"quorate.dev/quorate/regions"
)

// Failure is why the kubelet does not run one of a pod's containers.
type Failure uint8

// The values of Failure.
const (
	NoFailure      Failure = iota
	OtherFailure           // such as Unschedulable
	ContainerError         // its image cannot be pulled, or the runtime cannot create or start it
	BackOff                // it has exited, and waits for its restart
)

var pullDeniedPattern = regexp.MustCompile(
	`(?i)unauthori[sz]ed|authorization failed|access denied|authentication required|no basic auth|403 forbidden|denied:`)

// IsFailing reports whether the kubelet or the scheduler reports why a container of a live pod is not running.
func (r Replica) IsFailing() bool { return r.Process == Blocked || r.Process == SidecarFailing }

// Failure classifies that report.
func (r Replica) Failure() Failure {
	if !r.IsFailing() {
		return NoFailure
	}
	switch r.Pod.Waiting {
	case "ErrImagePull", "ImagePullBackOff", "InvalidImageName", "ErrImageNeverPull",
		"CreateContainerConfigError", "CreateContainerError", "RunContainerError":
		return ContainerError
	case "CrashLoopBackOff":
		return BackOff
	}
	return OtherFailure
}

// IsCrashing reports whether the database container keeps exiting, even if it is running at this moment. A crashing sidecar does not
// count, because the member may still serve and vote.
func (r Replica) IsCrashing(now time.Time) bool {
	return r.Process == Blocked && r.Failure() == BackOff || r.IsLive() && now.Before(r.Pod.CrashExpectedBy)
}

// IsExiting is like IsCrashing, but includes the other containers. It is for hints, and decides nothing about quorum.
func (r Replica) IsExiting(now time.Time) bool { return r.IsCrashing(now) || r.Failure() == BackOff }

// CannotRun reports whether the database container is blocked or crashing.
func (r Replica) CannotRun(now time.Time) bool { return r.Process == Blocked || r.IsCrashing(now) }

// StartFailure returns why a container's process could not be started at all. The replica must have a pod.
func (r Replica) StartFailure() regions.StartFailure { return r.Pod.StartFailure }

// IsPullDenied recognises the registry authentication errors of containerd and CRI-O.
func (r Replica) IsPullDenied() bool {
	return r.IsFailing() && strings.Contains(r.Pod.Waiting, "ImagePull") && pullDeniedPattern.MatchString(r.Pod.WaitingMessage)
}

// DescribeBlocker explains why the pod is not running or, if needsReady is set, not ready. It returns "" if nothing is missing. format is
// applied to text from the cluster. The replica must have a pod.
func (r Replica) DescribeBlocker(needsReady bool, format func(string) string) string {
	switch pod := r.Pod; {
	case r.Process == Terminating:
		return "the old pod is terminating"
	case pod.Orphaned != nil && pod.Orphaned.Owner != "":
		return "pod is owned by " + format(pod.Orphaned.Owner)
	case pod.Orphaned != nil && len(pod.Orphaned.Lacks) > 0:
		return "pod is missing label " + strings.Join(pod.Orphaned.Lacks, ", ") + ", which its StatefulSet and Service select on"
	case pod.StartFailure.Reason != "" && (r.IsFailing() || !pod.Ready && needsReady):
		return "pod cannot start: " + format(pod.StartFailure.Reason)
	case r.IsFailing():
		return WaitingReason(*pod, format)
	case r.Process == Pending:
		return "pod is " + format(pod.Phase)
	case len(pod.IPs) == 0:
		return "pod has no IP address yet"
	case needsReady && r.Process == Unready:
		return "pod is running but not ready"
	}
	return ""
}

// PendingEvent returns the latest warning Event of a pending pod, or "". The replica must have a pod.
func (r Replica) PendingEvent() string { return r.Pod.Event }

// WaitingReason returns the reason and message that Kubernetes reports for a waiting pod.
func WaitingReason(pod regions.PodState, format func(string) string) string {
	if pod.WaitingMessage == "" {
		return format(pod.Waiting)
	}
	return format(pod.Waiting) + ": " + format(pod.WaitingMessage)
}
