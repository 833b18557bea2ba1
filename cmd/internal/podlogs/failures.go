package podlogs

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/redact"
	"quorate.dev/quorate/internal/texts"
)

const (
	// maxFailures limits the output, because the replicas of a failed installation usually share one cause.
	maxFailures = 3
	tailLines   = 30 // a program may print its usage after the error
	// diagnosisTimeout limits how long the explanation delays an error message or an automatic rollback.
	diagnosisTimeout = 5 * time.Second
)

// Failure describes a pod that is not ready, or has restarted. It omits the termination message, which the kubelet may copy from the log.
type Failure struct {
	Pod string `json:"pod"` // cluster/name
	// Container is empty if no container is at fault, as in a pod that is not scheduled.
	Container  string `json:"container,omitempty"`
	State      string `json:"state"`
	Restarts   int32  `json:"restarts"`
	ExitReason string `json:"exit_reason,omitempty"`
	ExitCode   *int32 `json:"exit_code,omitempty"`
	Event      string `json:"event,omitempty"`
	// LogsCommand is empty if the container has never run.
	LogsCommand string `json:"-"`

	source    Source
	fullEvent string // may contain the output of a probe or hook
	previous  bool   // the log of the previous instance explains the failure
}

// FindFailures returns the most informative of the pods that are not ready, or in which a container has crashed since the given time. Pods
// that the cause names come first. It skips what it cannot read.
func FindFailures(ctx context.Context, sources []Source, since time.Time, cause string) []Failure {
	ctx, cancel := context.WithTimeout(ctx, diagnosisTimeout)
	defer cancel()
	found := make([][]Failure, len(sources))
	var group sync.WaitGroup
	for i, s := range sources {
		group.Go(func() {
			pods, _ := s.ListPods(ctx)
			events := sync.OnceValue(func() []corev1.Event { events, _ := s.ListEvents(ctx, "type=Warning"); return events })
			for _, pod := range pods {
				if container, failing := failingContainer(pod, since); failing {
					found[i] = append(found[i], newFailure(s, pod, container, events()))
				}
			}
		})
	}
	group.Wait()
	rank := func(f Failure) int {
		named, exited := strings.Contains(cause, f.Pod), f.ExitCode != nil
		return slices.Index([]bool{named && exited, exited, named, true}, true)
	}
	all := slices.Concat(found...)
	slices.SortStableFunc(all, func(a, b Failure) int { return rank(a) - rank(b) })
	return all[:min(len(all), maxFailures)]
}

// failingContainer prefers a container that has crashed or cannot start to those that wait for it.
func failingContainer(pod corev1.Pod, since time.Time) (_ corev1.ContainerStatus, failing bool) {
	statuses := ContainerStatuses(pod)
	for _, fails := range []func(corev1.ContainerStatus) bool{
		func(c corev1.ContainerStatus) bool { return !c.Ready && lastExit(c) != nil && c.State.Running == nil },
		func(c corev1.ContainerStatus) bool {
			return c.State.Waiting != nil && !slices.Contains([]string{"PodInitializing", "ContainerCreating"}, c.State.Waiting.Reason)
		},
		func(c corev1.ContainerStatus) bool {
			return c.State.Running != nil && lastExit(c) != nil && lastExit(c).FinishedAt.After(since)
		},
		func(c corev1.ContainerStatus) bool { return !c.Ready },
	} {
		if at := slices.IndexFunc(statuses, fails); at >= 0 {
			return statuses[at], true
		}
	}
	isReady := slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReady && c.Status == corev1.ConditionTrue
	})
	return corev1.ContainerStatus{}, pod.DeletionTimestamp != nil || !isReady
}

func lastExit(c corev1.ContainerStatus) *corev1.ContainerStateTerminated {
	return cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated)
}

func newFailure(s Source, pod corev1.Pod, c corev1.ContainerStatus, events []corev1.Event) Failure {
	f := Failure{
		Pod: s.Cluster + "/" + pod.Name, Container: c.Name, State: describeState(pod, c), Restarts: c.RestartCount,
		source: s,
	}
	if e := relevantEvent(pod, c, events); e != nil {
		message := redact.URLPasswords(strings.TrimSpace(e.Message))
		f.Event, f.fullEvent = e.Reason+": "+WithoutCommandOutput(e.Reason, message), e.Reason+": "+message
	}
	if exit := lastExit(c); exit != nil {
		f.ExitReason, f.ExitCode = exit.Reason, &exit.ExitCode
		f.previous = c.State.Running != nil // otherwise the current log is that of the instance that exited
	}
	if HasLog(c, false) {
		f.LogsCommand = "quorate logs " + f.Pod + " --container " + c.Name
		if f.previous {
			f.LogsCommand += " --previous"
		}
	}
	return f
}

// describeState returns a word like the one that kubectl shows.
func describeState(pod corev1.Pod, c corev1.ContainerStatus) string {
	switch {
	case pod.DeletionTimestamp != nil:
		return "Terminating"
	case c.State.Waiting != nil:
		return cmp.Or(c.State.Waiting.Reason, "Waiting")
	case c.State.Terminated != nil:
		return cmp.Or(pod.Status.Reason, "Terminated")
	case c.Ready:
		return "Ready"
	case c.State.Running != nil, pod.Status.Phase == corev1.PodRunning:
		return "NotReady"
	}
	return cmp.Or(pod.Status.Reason, string(pod.Status.Phase))
}

// restatesState matches the Events that only repeat a container's state.
var restatesState = regexp.MustCompile(`^Back-off |^Error: \w+$`)

// relevantEvent returns the latest Warning about the stage at which the pod is stuck: its PVCs, its scheduling, its setup or a container.
func relevantEvent(pod corev1.Pod, c corev1.ContainerStatus, events []corev1.Event) *corev1.Event {
	isScheduled, exit := pod.Spec.NodeName != "", lastExit(c)
	// A failed probe is only a symptom if the process exited with an error of its own, rather than after a signal.
	symptoms := map[string]bool{"FailedScheduling": isScheduled, "Unhealthy": exit != nil && exit.ExitCode > 0 && exit.ExitCode < 128}
	ofPod := lists.Filter(events, func(e corev1.Event) bool {
		path := e.InvolvedObject.FieldPath
		return e.InvolvedObject.UID == pod.UID && !symptoms[e.Reason] &&
			(strings.HasSuffix(path, "{"+c.Name+"}") || path == "" && (!HasLog(c, false) || pod.DeletionTimestamp != nil))
	})
	ofClaims := lists.Filter(events, func(e corev1.Event) bool {
		return !isScheduled && e.InvolvedObject.Kind == "PersistentVolumeClaim" && strings.HasSuffix(e.InvolvedObject.Name, "-"+pod.Name)
	})
	ranked := slices.Concat(ofPod, lists.Filter(ofPod, func(e corev1.Event) bool {
		return !restatesState.MatchString(e.Message)
	}), ofClaims)
	if len(ranked) == 0 {
		return nil
	}
	return &ranked[len(ranked)-1]
}

// kubeletText matches the start of a probe's message, as far as the container has not written it.
var kubeletText = regexp.MustCompile(`^\w+ probe \w+(: (HTTP probe failed with statuscode: \d+|` +
	`(Get "[^"?]*": )?(dial tcp \S+ [a-z:/ ]+$|context deadline exceeded)))?`)

// WithoutCommandOutput returns an Event's message without the output of a probe or lifecycle hook, which is as sensitive as a log.
func WithoutCommandOutput(reason, message string) string {
	safe := kubeletText.FindString(message)
	if safe == message || reason != "Unhealthy" && reason != "ProbeWarning" && !strings.HasSuffix(reason, "Hook") {
		return message
	}
	return strings.TrimSpace(safe + " (output omitted)")
}

// Lines describes the failure, indented and escaped.
func (f Failure) Lines() []string {
	text := "  " + f.Pod + ": " + f.State
	if f.Container != "" {
		text = fmt.Sprintf("  %s, container %s: %s, restart count %d", f.Pod, f.Container, f.State, f.Restarts)
	}
	if f.ExitCode != nil {
		text += fmt.Sprintf(", last exit code %d (%s)", *f.ExitCode, cmp.Or(f.ExitReason, "no reason"))
	}
	lines := []string{text}
	if f.Event != "" {
		lines = append(lines, "    Event "+f.Event)
	}
	if f.LogsCommand != "" {
		lines = append(lines, "    Logs: `"+f.LogsCommand+"`")
	}
	return lists.Map(lines, texts.SafeLine)
}

// WriteTails prints the last log lines of each failure. It does nothing if terminal is nil.
func WriteTails(ctx context.Context, terminal io.Writer, failures []Failure) {
	ctx, cancel := context.WithTimeout(ctx, diagnosisTimeout)
	defer cancel()
	for _, f := range failures {
		if terminal == nil || f.LogsCommand == "" || ctx.Err() != nil {
			continue
		}
		if f.fullEvent != f.Event {
			fmt.Fprintln(terminal, "\n"+texts.SafeLine("Event of "+f.Pod+": "+f.fullEvent))
		}
		fmt.Fprintf(terminal, "\nLast log lines of %s, container %s:\n", texts.SafeValue(f.Pod), texts.SafeValue(f.Container))
		options := corev1.PodLogOptions{Container: f.Container, Previous: f.previous, TailLines: new(int64(tailLines))}
		err := f.source.ReadLines(ctx, path.Base(f.Pod), options, func(line string) bool {
			if strings.TrimSpace(line) == "" {
				return true
			}
			fmt.Fprintln(terminal, "  | "+texts.SafeLine(strings.ReplaceAll(redact.URLPasswords(line), "\t", "  ")))
			return true
		})
		if apierrors.IsForbidden(err) {
			fmt.Fprintln(terminal, "  not shown without the permission to get pods/log (see `quorate rbac --mode logs`)")
		} else if err != nil {
			fmt.Fprintln(terminal, "  "+texts.SafeLine(redact.URLPasswords(err.Error())))
		}
	}
}
