// Package pods computes a simulated pod's status at a given time, as a kubelet would: pulling, running, ready, crash-looping or
// terminating. It performs no I/O; the time, IP addresses and database readiness are inputs. Start with DecideStatus.
package pods

import (
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
)

// Image tags that inject a failure.
const (
	BrokenTag = "broken" // the image can never be pulled
	CrashTag  = "crash"  // the container exits immediately with code 1
)

// Delays configures the timing of pods on a cluster's nodes.
type Delays struct {
	Pull         time.Duration `json:"pull_ns"`        // from scheduled to running
	Start        time.Duration `json:"start_ns"`       // from running to ready
	Termination  time.Duration `json:"termination_ns"` // from deleted to removed, capped at the grace period
	CrashFirst   time.Duration `json:"crash_first_ns"` // doubles after each restart
	CrashLongest time.Duration `json:"crash_longest_ns"`
}

// pullRetry is how long ErrImagePull lasts before it becomes ImagePullBackOff. It is also the retry interval for mounts.
const pullRetry = 500 * time.Millisecond

// Timeline records a pod's lifecycle events more precisely than its status, whose timestamps are whole seconds.
type Timeline struct {
	Bound   time.Time // when the pod was first observed on a node
	Started time.Time // zero until the containers start
	Deleted time.Time // when the deletion was first observed, or zero
	Crashed time.Time // zero unless the containers are crash-looping
	Crashes int32
}

// Facts holds everything besides the pod that determines its status.
type Facts struct {
	PodIP  string
	HostIP string
	Delays Delays
	Judged bool // the workload, such as a database, determines readiness
	Ready  bool // the workload's readiness, if ReportsReadiness is set
	Lasts  bool // keeps running although a Job owns it
	// MountPending means that a volume cannot be mounted yet. FailsOnStart has the same effect as CrashImageTag.
	Unmounted, Fails bool
}

// Decision is the action to take for a pod.
type Decision struct {
	Status  *corev1.PodStatus // to be written if it has changed; nil if there is no update
	Remove  bool              // the pod has terminated and must be deleted
	Running bool              // the regular containers are running
	Wake    time.Duration     // 0 means no requeue
}

// Decide advances the timeline to now, and returns the pod's status at that time.
func Decide(pod *corev1.Pod, line *Timeline, facts Facts, now time.Time) Decision {
	if pod.Spec.NodeName == "" || (finished(pod) && pod.DeletionTimestamp == nil) {
		return Decision{}
	}
	if line.Bound.IsZero() {
		line.resume(pod, now)
	}
	if pod.DeletionTimestamp != nil {
		return decideEnd(pod, line, facts, now)
	}
	if line.Started.IsZero() {
		if left := facts.untilStart(now.Sub(line.Bound)); left > 0 {
			return Decision{Status: statusOf(pod, line, facts, phasePulling, now), Wake: left}
		}
		line.Started = now
	}
	wake := line.advanceCrash(crashes(pod, facts), facts.Delays, now)
	sooner := func(d time.Duration) {
		if d > 0 && (wake == 0 || d < wake) {
			wake = d
		}
	}
	if anyTagged(pod, BrokenTag) {
		sooner(line.Started.Add(pullRetry).Sub(now))
	}
	sooner(line.Started.Add(facts.Delays.Start).Sub(now))
	return Decision{
		Status: statusOf(pod, line, facts, phaseStarted, now), Running: !anyTagged(pod, BrokenTag) && !crashes(pod, facts), Wake: wake,
	}
}

// untilStart returns the time until the image is pulled, or until a pending mount is retried.
func (f Facts) untilStart(since time.Duration) time.Duration {
	if f.Unmounted {
		return pullRetry
	}
	return f.Delays.Pull - since
}

// decideEnd handles a deleted pod. A database starts draining immediately, and the pod is removed after the termination delay or its
// grace period, whichever is shorter.
func decideEnd(pod *corev1.Pod, line *Timeline, facts Facts, now time.Time) Decision {
	if line.Deleted.IsZero() {
		line.Deleted = now
	}
	delay := facts.Delays.Termination
	if grace := pod.DeletionGracePeriodSeconds; grace != nil {
		delay = min(delay, time.Duration(*grace)*time.Second)
	}
	if left := line.Deleted.Add(delay).Sub(now); left > 0 && !line.Started.IsZero() && !finished(pod) {
		return Decision{Status: statusOf(pod, line, facts, phaseStarted, now), Wake: left}
	}
	return Decision{Remove: true}
}

// resume initializes the timeline, using the status that a previous simulator may have written.
func (l *Timeline) resume(pod *corev1.Pod, now time.Time) {
	l.Bound = now
	if pod.Status.StartTime != nil {
		l.Bound = pod.Status.StartTime.Time
	}
	for _, status := range pod.Status.ContainerStatuses {
		if status.State.Running != nil {
			l.Started = status.State.Running.StartedAt.Time
		}
		if last := status.LastTerminationState.Terminated; last != nil {
			l.Started, l.Crashed, l.Crashes = last.StartedAt.Time, last.FinishedAt.Time, status.RestartCount
		}
	}
}

// advanceCrash records the crashes that have occurred up to now, and returns the time until the next one.
func (l *Timeline) advanceCrash(crashes bool, delays Delays, now time.Time) time.Duration {
	if !crashes {
		if !l.Crashed.IsZero() { // The cause of the crashes has been fixed.
			l.Started, l.Crashed, l.Crashes = now, time.Time{}, 0
		}
		return 0
	}
	if l.Crashed.IsZero() {
		l.Crashed = now
	}
	for {
		next := l.Crashed.Add(backOff(delays, l.Crashes))
		if next.After(now) {
			return next.Sub(now)
		}
		l.Crashed, l.Crashes = next, l.Crashes+1
	}
}

// shortestBackOff limits the rate of status updates for a crashing pod.
const shortestBackOff = 100 * time.Millisecond

// backOff returns the delay after the given number of restarts.
func backOff(delays Delays, restarts int32) time.Duration {
	wait := delays.CrashFirst
	for ; restarts > 0 && wait < delays.CrashLongest; restarts-- {
		wait *= 2
	}
	return max(min(wait, delays.CrashLongest), shortestBackOff)
}

func crashes(pod *corev1.Pod, facts Facts) bool { return facts.Fails || anyTagged(pod, CrashTag) }

func finished(pod *corev1.Pod) bool {
	return pod.Status.Phase == corev1.PodSucceeded || pod.Status.Phase == corev1.PodFailed
}

func tagged(image, tag string) bool {
	image, _, _ = strings.Cut(image, "@")
	return strings.HasSuffix(image, ":"+tag)
}

func anyTagged(pod *corev1.Pod, tag string) bool {
	for i := range pod.Spec.Containers {
		if tagged(pod.Spec.Containers[i].Image, tag) {
			return true
		}
	}
	return false
}
