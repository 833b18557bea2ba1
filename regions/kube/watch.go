package kube

import (
	"context"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	utilnet "k8s.io/apimachinery/pkg/util/net"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/cache"

	"quorate.dev/quorate/regions"
)

// heartbeat is how often the API server is polled during a watch, because a dead connection looks like an idle one.
const heartbeat = 5 * time.Second

// Snapshot is the latest state of a cluster, or the reason why it is unknown.
type Snapshot struct {
	// State omits the state ConfigMap, the Lease and other namespaces. Its nodes, version and UID are from the last (re)connection. If
	// Err is set, it contains only names.
	State regions.ClusterState
	// Err is set while the state is unknown, for example to Unreachable. The watch keeps retrying.
	Err error
}

// watcher watches a deployment in one cluster.
type watcher struct {
	*connection
	basics    basics
	workloads workloads
}

// Watch sends the scope's complete state initially and after every change to its StatefulSets, revisions, pods or PVCs. An unread
// snapshot is replaced, so a slow reader never blocks the watch. A lost connection is reported within about 20 s, even if it died
// silently, and is re-established with fresh lists. The channel is closed when ctx is done.
func (w watcher) Watch(ctx context.Context, scope Scope) <-chan Snapshot {
	out := make(chan Snapshot, 1)
	go func() {
		defer close(out)
		backoff := reconnectBackoff()
		for ctx.Err() == nil {
			spoke, err := w.session(ctx, scope, out)
			if ctx.Err() != nil {
				return
			}
			if spoke {
				backoff = reconnectBackoff()
			}
			offer(out, Snapshot{State: regions.ClusterState{Cluster: w.name, Region: scope.Region, Namespace: scope.Namespace}, Err: err})
			utilnet.CloseIdleConnectionsFor(w.http.Transport)
			pause(ctx, backoff.Step())
		}
	}()
	return out
}

func reconnectBackoff() wait.Backoff {
	return wait.Backoff{Duration: 250 * time.Millisecond, Factor: 2, Jitter: 0.2, Steps: 10, Cap: 5 * time.Second}
}

func pause(ctx context.Context, d time.Duration) {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-ctx.Done():
	}
}

// offer replaces any unread snapshot in the channel. There must be only one sender.
func offer(out chan Snapshot, snapshot Snapshot) {
	select {
	case <-out:
	default:
	}
	out <- snapshot
}

// session also reports whether it sent at least one state.
func (w watcher) session(ctx context.Context, scope Scope, out chan Snapshot) (spoke bool, err error) {
	facts, err := w.basics.facts(ctx, scope)
	if err != nil {
		return false, err
	}
	ctx, fail := context.WithCancelCause(w.logged(ctx))
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer fail(nil)

	change := make(chan struct{}, 1)
	mirrors := map[string]*mirror{}
	for _, r := range w.workloads.resources(scope.Namespace) {
		m := &mirror{changed: func() { signal(change) }}
		mirrors[r.name] = m
		reflector := w.reflector(r, m, fail)
		tasks.Go(func() { reflector.RunWithContext(ctx) })
	}
	failures := &knownFailures{}
	tasks.Go(func() {
		w.beat(ctx, fail, func(ctx context.Context) {
			if failures.renew(ctx, func(ctx context.Context) map[string]string {
				return w.workloads.createFailures(ctx, scope.Namespace)
			}) {
				signal(change)
			}
		})
	})
	for {
		select {
		case <-ctx.Done():
			return spoke, context.Cause(ctx)
		case <-change:
		}
		if state, complete := w.mirrored(scope, facts, mirrors); complete && ctx.Err() == nil {
			failures.add(&state)
			offer(out, Snapshot{State: state})
			spoke = true
		}
	}
}

func signal(change chan<- struct{}) {
	select {
	case change <- struct{}{}:
	default:
	}
}

// mirrored returns false until all caches have synced.
func (w watcher) mirrored(scope Scope, f facts, mirrors map[string]*mirror) (regions.ClusterState, bool) {
	l := listing{seen: map[string]string{}}
	complete := true
	for name, m := range mirrors {
		complete = m.read(name, &l) && complete
	}
	if !complete {
		return regions.ClusterState{}, false
	}
	f.namespace = f.namespace || len(l.sets)+len(l.pods)+len(l.claims) > 0
	return assemble(w.name, scope, f, l), true
}

// reflector intercepts list and watch errors, which the reflector would otherwise retry silently forever.
func (w watcher) reflector(r resource, m *mirror, fail context.CancelCauseFunc) *cache.Reflector {
	logger := w.logger()
	source := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
			list, err := r.list(ctx, opts)
			w.report(ctx, "list "+r.name, err, fail)
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
			events, err := r.watch(ctx, opts)
			w.report(ctx, "watch "+r.name, err, fail)
			return events, err
		},
	}
	return cache.NewReflectorWithOptions(source, r.sample, m, cache.ReflectorOptions{Name: r.name, Logger: &logger})
}

// report ignores the errors that the reflector handles by relisting: an expired resourceVersion, and a server without streaming lists
// (KEP-3157).
func (w watcher) report(ctx context.Context, attempt string, err error, fail context.CancelCauseFunc) {
	if err == nil || ctx.Err() != nil || apierrors.IsResourceExpired(err) || apierrors.IsGone(err) || apierrors.IsInvalid(err) {
		return
	}
	fail(w.explainRead(ctx, attempt, err))
}

// beat requests the server version at every interval, calls fail on errors, and then calls onTick.
func (w watcher) beat(ctx context.Context, fail context.CancelCauseFunc, also func(context.Context)) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if _, err := w.basics.version(ctx); err != nil && ctx.Err() == nil {
			fail(err)
		}
		also(ctx)
	}, heartbeat)
}
