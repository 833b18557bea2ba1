// Package podlogs reads the container logs of a deployment in several clusters, and explains why its pods are failing.
//
// Logs can contain data, so they never become part of an error. Start with Reader, or with FindFailures.
package podlogs

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/kubernetes"

	"quorate.dev/quorate/regions"
)

const (
	// RequestTimeout limits each request other than a log stream.
	RequestTimeout = 10 * time.Second
	// stallTimeout limits the wait for the next line of a log that is not followed.
	stallTimeout = 30 * time.Second
	// maxLineBytes is where a line is truncated.
	maxLineBytes = 64 << 10
)

var errStalled = fmt.Errorf("the kubelet sent nothing for %s", stallTimeout)

// Source is the part of a deployment that is in one cluster.
type Source struct {
	Cluster, Namespace, Deployment string
	Client                         kubernetes.Interface
	// Pools are the StatefulSets whose pods are selected. DNSServers also selects the in-cluster DNS server's pods.
	Pools      []string
	DNSServers bool
	// Pod, if set, selects only the pod with this name.
	Pod string
	// DatabaseContainer is the default container of a replica. If it is empty, that is the first one.
	DatabaseContainer string
}

// IsReplica reports whether a pod name belongs to one of the pools.
func (s Source) IsReplica(pod string) bool {
	id, err := regions.ParseReplicaID(s.Cluster + "/" + pod)
	return err == nil && slices.Contains(s.Pools, id.Pool)
}

// ListPods returns the selected pods.
func (s Source) ListPods(ctx context.Context) ([]corev1.Pod, error) {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	list, err := s.Client.CoreV1().Pods(s.Namespace).List(ctx, metav1.ListOptions{})
	if err != nil {
		return nil, fmt.Errorf("cannot list the pods in cluster %s: %w", s.Cluster, err)
	}
	return slices.DeleteFunc(list.Items, func(pod corev1.Pod) bool {
		isDNSServer := pod.Labels["app.kubernetes.io/component"] == regions.DNSServerComponent &&
			pod.Labels["app.kubernetes.io/instance"] == s.Deployment
		return s.Pod != "" && pod.Name != s.Pod || !s.IsReplica(pod.Name) && (!s.DNSServers || !isDNSServer)
	}), nil
}

// ListEvents returns the namespace's Events that match a field selector, oldest first.
func (s Source) ListEvents(ctx context.Context, selector string) ([]corev1.Event, error) {
	ctx, cancel := context.WithTimeout(ctx, RequestTimeout)
	defer cancel()
	list, err := s.Client.CoreV1().Events(s.Namespace).List(ctx, metav1.ListOptions{FieldSelector: selector})
	if err != nil {
		return nil, fmt.Errorf("cannot list the Events in cluster %s: %w", s.Cluster, err)
	}
	slices.SortStableFunc(list.Items, func(a, b corev1.Event) int { return lastSeen(a).Compare(lastSeen(b)) })
	return list.Items, nil
}

func lastSeen(e corev1.Event) time.Time {
	if e.Series != nil {
		return e.Series.LastObservedTime.Time
	}
	return cmp.Or(e.LastTimestamp.Time, e.EventTime.Time)
}

// ContainerStatuses returns those of the init containers first.
func ContainerStatuses(pod corev1.Pod) []corev1.ContainerStatus {
	return slices.Concat(pod.Status.InitContainerStatuses, pod.Status.ContainerStatuses)
}

// HasLog reports whether a container has ever run or, with previous, has run before its current instance.
func HasLog(c corev1.ContainerStatus, previous bool) bool {
	return c.LastTerminationState.Terminated != nil || !previous && (c.State.Running != nil || c.State.Terminated != nil)
}

// ReadLines passes each line of a log to yield, unescaped and without its line ending, until yield returns false.
func (s Source) ReadLines(ctx context.Context, pod string, options corev1.PodLogOptions, yield func(string) bool) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	watchdog := time.AfterFunc(stallTimeout, func() {
		if !options.Follow {
			cancel(errStalled)
		}
	})
	defer watchdog.Stop()
	body, err := s.Client.CoreV1().Pods(s.Namespace).GetLogs(pod, &options).Stream(ctx)
	if err == nil {
		err = errors.Join(scanLines(body, func(line string) bool {
			watchdog.Stop() // the reader of the output may be slow
			defer watchdog.Reset(stallTimeout)
			return yield(line)
		}), body.Close())
	}
	if err != nil {
		return fmt.Errorf("cannot read the log of %s/%s: %w", s.Cluster, pod, cmp.Or(context.Cause(ctx), err))
	}
	return nil
}

// scanLines drops a line that a broken connection has cut off, so that a new connection can deliver all of it.
func scanLines(body io.Reader, yield func(string) bool) error {
	reader := bufio.NewReaderSize(body, maxLineBytes)
	for {
		data, err := reader.ReadSlice('\n')
		line := strings.TrimSuffix(strings.TrimSuffix(string(data), "\n"), "\r")
		if errors.Is(err, bufio.ErrBufferFull) {
			line += " [truncated]"
		}
		for errors.Is(err, bufio.ErrBufferFull) {
			_, err = reader.ReadSlice('\n')
		}
		if err != nil && !errors.Is(err, io.EOF) {
			return err
		}
		if len(data) == 0 || !yield(line) || err != nil {
			return nil
		}
	}
}
