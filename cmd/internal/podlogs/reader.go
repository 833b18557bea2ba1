package podlogs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"quorate.dev/quorate/cmd/internal/failure"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/internal/timers"
)

// maxPods limits the open log streams.
const maxPods = 100

// Line is one line of a container's log.
type Line struct {
	Time      time.Time `json:"time,omitzero"` // by the node's clock
	Cluster   string    `json:"cluster"`
	Pod       string    `json:"pod"`
	Container string    `json:"container"`
	Text      string    `json:"text"`
}

// Reader merges the logs of pods.
type Reader struct {
	Sources []Source
	// Options are as for `kubectl logs`.
	Options corev1.PodLogOptions
	// PollInterval is how often Options.Follow looks for new pods, and reconnects.
	PollInterval time.Duration
	// Print and Warn are never called concurrently. An error from Print ends the reading.
	Print func(Line) error
	Warn  func(error)

	mu     sync.Mutex
	stop   context.CancelCauseFunc
	warned map[string]bool // the clusters and pods that are failing now
}

// Run prints the existing lines in the order of their timestamps, and then any followed ones as they arrive. It skips a cluster or pod
// that cannot be read; without Options.Follow, that is an error at the end.
func (r *Reader) Run(ctx context.Context) error {
	ctx, r.stop = context.WithCancelCause(ctx)
	defer r.stop(nil)
	r.warned = map[string]bool{}
	byCluster, listErrs := make([][]*podLog, len(r.Sources)), make([]error, len(r.Sources))
	var group sync.WaitGroup
	for i, s := range r.Sources {
		group.Go(func() { byCluster[i], listErrs[i] = r.listLogs(ctx, s) })
	}
	group.Wait()
	logs := slices.Concat(byCluster...)
	if err := r.checkSelection(logs); err != nil {
		return err
	}
	logs = lists.Filter(logs, func(l *podLog) bool { return HasLog(l.status, r.Options.Previous) })
	errs := append(r.printMerged(ctx, logs), lists.Filter(listErrs, func(err error) bool { return err != nil })...)
	if isDenied := len(errs) > 0 && len(lists.Filter(errs, apierrors.IsForbidden)) == len(errs); r.Options.Follow && !isDenied {
		for i, s := range r.Sources {
			group.Go(func() { r.followCluster(ctx, s, byCluster[i], listErrs[i] == nil) })
		}
		group.Wait()
	}
	return cmp.Or(context.Cause(ctx), r.describeResult(errs, errors.Join(listErrs...) != nil))
}

// describeResult has one error for each log that was read, which may be nil, and one for each cluster that was not.
func (r *Reader) describeResult(errs []error, skippedCluster bool) error {
	incomplete := errors.New("some logs could not be read; see the warnings above")
	switch {
	case slices.ContainsFunc(errs, apierrors.IsForbidden):
		return failure.WithHint(incomplete, "obtain the permissions of `quorate rbac --mode logs`")
	case skippedCluster:
		return failure.WithHint(failure.UnreachableClusters(incomplete), "run `quorate status`, or name a region that is reachable")
	case errors.Join(errs...) != nil:
		return failure.WithHint(incomplete, "run `quorate status` to check those pods and their nodes")
	case len(errs) > 0:
		return nil
	case r.Options.Previous:
		return failure.WithHint(errors.New("none of the selected containers has restarted in its current pod"), "omit --previous")
	}
	return failure.WithHint(errors.New("no selected pod exists, or its container has not started"),
		"run `quorate status` to see why. To wait for the pods, pass --follow; for an init container, pass --container")
}

func (r *Reader) listLogs(ctx context.Context, s Source) ([]*podLog, error) {
	pods, err := s.ListPods(ctx)
	r.warnOnce(ctx, s.Cluster, err)
	return lists.Map(pods, func(pod corev1.Pod) *podLog { return newPodLog(s, pod, r.Options) }), err
}

func (r *Reader) checkSelection(logs []*podLog) error {
	names := lists.SortedUnique(lists.FlatMap(logs, func(l *podLog) []string { return l.containers }))
	switch name := r.Options.Container; {
	case len(logs) > maxPods:
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("%d pods are selected; the limit is %d", len(logs), maxPods)),
			"name a region, a cluster or a replica")
	case name != "" && len(logs) > 0 && !slices.Contains(names, name):
		return failure.WithHint(failure.InvalidInput(fmt.Errorf("no selected pod has a container named %q", name)),
			"pass --container with one of: "+strings.Join(names, ", "))
	}
	return nil
}

// printMerged holds one line of each log at a time.
func (r *Reader) printMerged(ctx context.Context, logs []*podLog) []error {
	type head struct {
		Line
		rest <-chan Line
	}
	var heads []head // sorted by time
	advance := func(lines <-chan Line) {
		if line, ok := <-lines; ok {
			at := sort.Search(len(heads), func(i int) bool { return heads[i].Time.After(line.Time) })
			heads = slices.Insert(heads, at, head{line, lines})
		}
	}
	errs, channels := make([]error, len(logs)), make([]chan Line, len(logs))
	for i, l := range logs {
		channels[i] = make(chan Line)
		go func() {
			defer close(channels[i])
			errs[i] = l.readExisting(ctx, func(line Line) { channels[i] <- line })
			r.warnOnce(ctx, l.uid, errs[i])
		}()
	}
	for _, lines := range channels {
		advance(lines)
	}
	for len(heads) > 0 {
		first := heads[0]
		heads = slices.Delete(heads, 0, 1)
		r.print(first.Line)
		advance(first.rest)
	}
	return errs
}

func (r *Reader) print(line Line) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.Print(line); err != nil {
		r.stop(err)
	}
}

// warnOnce reports only the first of consecutive errors about a cluster or a pod.
func (r *Reader) warnOnce(ctx context.Context, subject string, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err != nil && !r.warned[subject] && ctx.Err() == nil {
		r.Warn(err)
	}
	r.warned[subject] = err != nil
}

// followCluster keeps one stream open for each pod until ctx ends. --tail applies only to the pods of the cluster's first list.
func (r *Reader) followCluster(ctx context.Context, s Source, known []*podLog, wasListed bool) {
	var streams sync.WaitGroup
	defer streams.Wait()
	for ctx.Err() == nil {
		current, err := r.listLogs(ctx, s)
		for i, l := range current {
			status := l.status
			if at := slices.IndexFunc(known, func(k *podLog) bool { return k.uid == l.uid }); at >= 0 {
				l, current[i] = known[at], known[at]
			} else if wasListed {
				l.options.TailLines, l.status = nil, corev1.ContainerStatus{}
			}
			if HasLog(status, false) && l.streaming.TryLock() {
				streams.Go(func() {
					defer l.streaming.Unlock()
					r.warnOnce(ctx, l.uid, l.follow(ctx, status, r.print))
				})
			}
		}
		if err == nil {
			known, wasListed = current, true
		}
		timers.Sleep(ctx, r.PollInterval)
	}
}
