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

	"quorate.dev/quorate/internal/timers"
	"quorate.dev/quorate/regions"
)

// watchHeartbeatInterval is how often the API server is polled during a watch, because a dead connection looks like an idle one.
const watchHeartbeatInterval = 5 * time.Second

// Snapshot is the latest state of a cluster, or the reason why it is unknown.
type Snapshot struct {
	// State omits the state ConfigMap, the Lease and other namespaces. Its nodes, version and UID are from the last (re)connection. If
	// Err is set, it contains only names.
	State regions.ClusterState
	// Err is set while the state is unknown, for example to Unreachable. The watch keeps retrying.
	Err error
}

// stateWatcher watches a deployment in one cluster.
type stateWatcher struct {
	*connection
	info      clusterInfoReader
	workloads workloadReader
}

// Watch sends the scope's complete state initially and after every change to its StatefulSets, revisions, pods, PVCs or load
// balancers. An unread snapshot is replaced, so a slow reader never blocks the watch. A lost connection is reported within about 20 s,
// even if it died silently, and is re-established with fresh lists. The channel is closed when ctx is done.
func (w stateWatcher) Watch(ctx context.Context, scope Scope) <-chan Snapshot {
	out := make(chan Snapshot, 1)
	go func() {
		defer close(out)
		backoff := reconnectBackoff()
		for ctx.Err() == nil {
			synced, err := w.watchUntilFailure(ctx, scope, out)
			if ctx.Err() != nil {
				return
			}
			if synced {
				backoff = reconnectBackoff()
			}
			replaceSnapshot(out, Snapshot{State: regions.ClusterState{
				Cluster: w.name, Region: scope.Region,
				Namespace: scope.Namespace,
			}, Err: err})
			utilnet.CloseIdleConnectionsFor(w.http.Transport)
			timers.Sleep(ctx, backoff.Step())
		}
	}()
	return out
}

func reconnectBackoff() wait.Backoff {
	return wait.Backoff{Duration: 250 * time.Millisecond, Factor: 2, Jitter: 0.2, Steps: 10, Cap: 5 * time.Second}
}

// replaceSnapshot replaces any unread snapshot in the channel. There must be only one sender.
func replaceSnapshot(out chan Snapshot, snapshot Snapshot) {
	select {
	case <-out:
	default:
	}
	out <- snapshot
}

// watchUntilFailure also reports whether it sent at least one state.
func (w stateWatcher) watchUntilFailure(ctx context.Context, scope Scope, out chan Snapshot) (synced bool, err error) {
	info, err := w.info.readClusterInfo(ctx, scope)
	if err != nil {
		return false, err
	}
	ctx, fail := context.WithCancelCause(w.contextWithLogger(ctx))
	var tasks sync.WaitGroup
	defer tasks.Wait()
	defer fail(nil)

	change := make(chan struct{}, 1)
	caches := map[string]*watchCache{}
	resources := append(w.workloads.watchableResources(scope.Namespace), loadBalancerClient{w.connection}.watchableServices(scope)...)
	for _, r := range resources {
		m := &watchCache{onChange: func() { notifyNonBlocking(change) }}
		caches[r.name] = m
		reflector := w.newReflector(r, m, fail)
		tasks.Go(func() { reflector.RunWithContext(ctx) })
	}
	events, hosts := &eventCache{}, &hostCache{resolver: w.resolver}
	tasks.Go(func() {
		w.runHeartbeat(ctx, fail, func(ctx context.Context) {
			if events.refresh(ctx, w.workloads, scope.Namespace) {
				notifyNonBlocking(change)
			}
			if hosts.refresh(ctx) {
				notifyNonBlocking(change)
			}
		})
	})
	for {
		select {
		case <-ctx.Done():
			return synced, context.Cause(ctx)
		case <-change:
		}
		if state, complete := w.stateFromCaches(scope, info, caches); complete && ctx.Err() == nil {
			events.addToState(&state)
			hosts.addAddresses(ctx, state.LoadBalancers)
			replaceSnapshot(out, Snapshot{State: state})
			synced = true
		}
	}
}

func notifyNonBlocking(change chan<- struct{}) {
	select {
	case change <- struct{}{}:
	default:
	}
}

// stateFromCaches returns false until all caches have synced.
func (w stateWatcher) stateFromCaches(scope Scope, info clusterInfo, caches map[string]*watchCache) (regions.ClusterState, bool) {
	l := workloadObjects{resourceVersions: map[string]string{}}
	complete := true
	for name, m := range caches {
		complete = m.copyInto(name, &l) && complete
	}
	if !complete {
		return regions.ClusterState{}, false
	}
	info.namespaceExists = info.namespaceExists || len(l.statefulSets)+len(l.pods)+len(l.pvcs) > 0
	state := buildClusterState(w.name, scope, info, l)
	state.LoadBalancers = classifyServices(w.name, scope.Deployment, l.services).own
	return state, true
}

// newReflector intercepts list and watch errors, which the reflector would otherwise retry silently forever.
func (w stateWatcher) newReflector(r watchableResource, m *watchCache, fail context.CancelCauseFunc) *cache.Reflector {
	logger := w.clientGoLogger()
	source := &cache.ListWatch{
		ListWithContextFunc: func(ctx context.Context, opts metav1.ListOptions) (runtime.Object, error) {
			list, err := r.list(ctx, opts)
			w.failOnWatchError(ctx, "list "+r.name, err, fail)
			return list, err
		},
		WatchFuncWithContext: func(ctx context.Context, opts metav1.ListOptions) (watch.Interface, error) {
			events, err := r.watch(ctx, opts)
			w.failOnWatchError(ctx, "watch "+r.name, err, fail)
			return events, err
		},
	}
	return cache.NewReflectorWithOptions(source, r.sample, m, cache.ReflectorOptions{Name: r.name, Logger: &logger})
}

// failOnWatchError ignores the errors that the reflector handles by relisting: an expired resourceVersion, and a server without streaming
// lists (KEP-3157).
func (w stateWatcher) failOnWatchError(ctx context.Context, operation string, err error, fail context.CancelCauseFunc) {
	if err == nil || ctx.Err() != nil || apierrors.IsResourceExpired(err) || apierrors.IsGone(err) || apierrors.IsInvalid(err) {
		return
	}
	fail(w.classifyReadError(ctx, operation, err))
}

// runHeartbeat requests the server version at every interval, calls fail on errors, and then calls onTick.
func (w stateWatcher) runHeartbeat(ctx context.Context, fail context.CancelCauseFunc, onTick func(context.Context)) {
	wait.UntilWithContext(ctx, func(ctx context.Context) {
		if _, err := w.info.serverVersion(ctx); err != nil && ctx.Err() == nil {
			fail(err)
		}
		onTick(ctx)
	}, watchHeartbeatInterval)
}
