package podlogs

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/internal/lists"
)

// podLog is the log of one container in one pod, across container restarts. Each read continues where the last one ended.
type podLog struct {
	source     Source
	pod, uid   string
	containers []string

	streaming sync.Mutex // guards the remaining fields while the log is followed
	options   corev1.PodLogOptions
	status    corev1.ContainerStatus // at the last read
	// latest is the newest timestamp that was read, and atLatest counts the lines from the first one that has it. Those can
	// have older timestamps, because standard output and standard error are stamped separately.
	latest   time.Time
	atLatest int
}

func newPodLog(s Source, pod corev1.Pod, options corev1.PodLogOptions) *podLog {
	l := &podLog{source: s, pod: pod.Name, uid: string(pod.UID), options: options}
	l.containers = lists.Map(slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers), func(c corev1.Container) string { return c.Name })
	if s.IsReplica(pod.Name) && slices.Contains(l.containers, s.DatabaseContainer) {
		l.options.Container = cmp.Or(options.Container, s.DatabaseContainer)
	}
	l.options.Container, l.options.Timestamps = cmp.Or(l.options.Container, cmp.Or(l.containers...)), true
	for _, status := range ContainerStatuses(pod) {
		if status.Name == l.options.Container {
			l.status = status
		}
	}
	if !HasLog(l.status, false) {
		l.options.TailLines = nil // all its lines will be new
	}
	return l
}

// readExisting reads to the current end of the log.
func (l *podLog) readExisting(ctx context.Context, yield func(Line)) error {
	options := l.options
	if options.Follow = false; options.TailLines != nil && *options.TailLines == 0 {
		options.TailLines, yield = new(int64(1)), func(Line) {} // only find the end
	}
	err := l.read(ctx, options, yield)
	if err == nil {
		l.options.TailLines = nil
	}
	return err
}

// follow reads until the container exits. After a restart, it first reads what it has missed of the previous instance.
func (l *podLog) follow(ctx context.Context, status corev1.ContainerStatus, yield func(Line)) error {
	if status.RestartCount > l.status.RestartCount {
		previous := l.options
		previous.Follow, previous.Previous = false, true
		_ = l.read(ctx, previous, yield) // the kubelet may have deleted that log
	}
	l.status = status
	err := l.read(ctx, l.options, yield)
	if apierrors.IsNotFound(err) || apierrors.IsBadRequest(err) { // the pod is being recreated, or the container restarted
		return nil
	}
	return err
}

// read skips the lines that it has seen, because the API rounds sinceTime down to a second.
func (l *podLog) read(ctx context.Context, options corev1.PodLogOptions, yield func(Line)) error {
	if !l.latest.IsZero() {
		options.SinceTime, options.SinceSeconds, options.TailLines = &metav1.Time{Time: l.latest}, nil, nil
	}
	seen := l.atLatest
	return l.source.ReadLines(ctx, l.pod, options, func(text string) bool {
		line := Line{Cluster: l.source.Cluster, Pod: l.pod, Container: options.Container, Text: text}
		stamp, rest, _ := strings.Cut(text, " ")
		if at, err := time.Parse(time.RFC3339Nano, stamp); err == nil {
			line.Time, line.Text = at.UTC(), rest
		}
		switch order := line.Time.Compare(l.latest); {
		case order > 0:
			l.latest, l.atLatest, seen = line.Time, 1, 0
		case seen > 0 && (order == 0 || seen < l.atLatest):
			seen--
			return true
		case seen > 0:
			return true
		default:
			l.atLatest++
		}
		yield(line)
		return ctx.Err() == nil
	})
}
