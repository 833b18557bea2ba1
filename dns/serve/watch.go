package serve

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/go-logr/logr"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/klog/v2"

	"quorate.dev/quorate/dns"
)

// Source is a cluster whose pods get DNS records.
type Source struct {
	Cluster   string
	Namespace string
	Client    kubernetes.Interface
	// Connector is used if Client is nil. It provides a client that may become available later, or change.
	Connector Connector
	// Services maps each pool to its governing (headless) Service. Only that Service gives endpoints a hostname.
	Services map[string]string
}

// Connector provides the current client for a cluster's API server.
type Connector interface {
	// Client returns the current client, and a channel that is closed when it is replaced. If there is no client yet, it returns an
	// error, and the channel is closed when one is available.
	Client() (kubernetes.Interface, <-chan struct{}, error)
}

type staticConnector struct{ client kubernetes.Interface }

var _ Connector = staticConnector{}

// Client always returns the same client.
func (f staticConnector) Client() (kubernetes.Interface, <-chan struct{}, error) {
	return f.client, nil, nil
}

func (s Source) effectiveConnector() Connector {
	if s.Client != nil {
		return staticConnector{s.Client}
	}
	return s.Connector
}

// endpointSliceWatcher tracks the pods of one Source. It is the store of a client-go reflector, which lists, watches and retries.
type endpointSliceWatcher struct {
	source   Source
	now      func() time.Time
	log      *slog.Logger
	onChange func() // called without the lock

	mu          sync.Mutex
	sliceCache  *endpointSliceCache
	pods        []dns.Endpoint
	podsAsOf    time.Time // when the cluster last confirmed pods; zero if never
	lastContact time.Time
	err         error
	failingVerb string             // the verb that caused err
	logThrottle FailureLogThrottle // for err, with the current client
	synced      chan struct{}      // closed after the initial sync
	resyncing   bool               // a streaming list (KEP-3157) is in progress, so pods may be stale
	failed      chan struct{}      // closed on the first failed request

	// restored holds newer pods from the saved or shared state. They are served until the next event from the cluster.
	restored   []dns.Endpoint
	restoredAt time.Time // zero if nothing is restored
}

var (
	_ cache.ReflectorStore         = (*endpointSliceWatcher)(nil)
	_ cache.ReflectorBookmarkStore = (*endpointSliceWatcher)(nil)
)

func newEndpointSliceWatcher(s Source, now func() time.Time, log *slog.Logger, onChange func()) *endpointSliceWatcher {
	return &endpointSliceWatcher{
		source: s, now: now, onChange: onChange,
		log:        log.With("cluster", s.Cluster, "namespace", s.Namespace),
		sliceCache: newEndpointSliceCache(s.Cluster, s.Services),
		synced:     make(chan struct{}), failed: make(chan struct{}),
	}
}

// run watches until ctx is done, and restarts the watch whenever the client is replaced.
func (w *endpointSliceWatcher) run(ctx context.Context) {
	for ctx.Err() == nil {
		client, replaced, err := w.source.effectiveConnector().Client()
		if err == nil {
			w.resetLogThrottle()
			w.runReflector(ctx, client, replaced)
			continue
		}
		w.recordRequestResult(ctx, "watch", err)
		select {
		case <-replaced:
		case <-ctx.Done():
		}
	}
}

// runReflector watches until the client is replaced. The cached pods remain until the new client has synced.
func (w *endpointSliceWatcher) runReflector(ctx context.Context, client kubernetes.Interface, replaced <-chan struct{}) {
	ctx, cancel := context.WithCancel(ctx)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		select {
		case <-replaced:
			cancel()
		case <-ctx.Done():
		}
	})
	defer waiting.Wait()
	defer cancel()
	// The reflector would log every retry. recordRequestResult logs what matters.
	discard := logr.Discard()
	reflector := cache.NewReflectorWithOptions(w.newListWatch(client), &discoveryv1.EndpointSlice{}, w, cache.ReflectorOptions{
		Logger: &discard, Name: "dns/" + w.source.Cluster, Backoff: watchBackoff(),
	})
	reflector.RunWithContext(klog.NewContext(ctx, discard))
}

// resetLogThrottle ensures that the first failure of a new client is logged.
func (w *endpointSliceWatcher) resetLogThrottle() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.logThrottle = FailureLogThrottle{}
}

// recordRequestResult updates the watcher's status. It logs failures, throttled, and the first success after a failure.
func (w *endpointSliceWatcher) recordRequestResult(ctx context.Context, verb string, err error) {
	if ctx.Err() != nil {
		return // cancelled by the server
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.now()
	if err == nil {
		w.lastContact = now
		if w.err == nil || w.failingVerb != verb && verb != "watch" {
			return // a successful list does not clear a failing watch
		}
		w.log.Warn("cluster watch restored") // same level as the failure, so that both are visible
		w.err, w.logThrottle = nil, FailureLogThrottle{}
		return
	}
	if !isClosed(w.failed) {
		close(w.failed)
	}
	w.failingVerb = verb
	w.err = fmt.Errorf("cluster %s: cannot %s EndpointSlices in namespace %s: %w", w.source.Cluster, verb, w.source.Namespace, err)
	impact := "serving its last known DNS records"
	if !w.isSynced() && w.restoredAt.IsZero() {
		impact = "its DNS records are not known yet"
	}
	switch full, brief, duration := w.logThrottle.Next(string(apierrors.ReasonForError(err)), now); {
	case full:
		w.log.Warn("cannot watch cluster; "+impact, "error", err)
	case brief:
		w.log.Warn("still cannot watch cluster; "+impact, "for", duration)
	}
}

// mutateCache changes the cache under the lock, and then calls onChange.
func (w *endpointSliceWatcher) mutateCache(mutate func(*endpointSliceCache)) error {
	w.mu.Lock()
	mutate(w.sliceCache)
	w.pods = w.sliceCache.collectEndpoints()
	for _, manager := range w.sliceCache.takeUnloggedForeignManagers() {
		w.log.Info("ignoring EndpointSlices that are not managed by Kubernetes", "manager", manager)
	}
	w.markUpToDate()
	w.mu.Unlock()
	w.onChange()
	return nil
}

// markUpToDate records that pods is current, and discards restored pods. The caller holds mu.
func (w *endpointSliceWatcher) markUpToDate() {
	w.lastContact = w.now()
	w.podsAsOf, w.restored, w.restoredAt = w.lastContact, nil, time.Time{}
}

func (w *endpointSliceWatcher) applySliceEvent(obj any, mutate func(*endpointSliceCache, *discoveryv1.EndpointSlice)) error {
	slice, ok := obj.(*discoveryv1.EndpointSlice)
	if !ok {
		return fmt.Errorf("cluster %s: internal error: the EndpointSlice watch returned unexpected type %T. Report this bug in quorate",
			w.source.Cluster, obj)
	}
	return w.mutateCache(func(s *endpointSliceCache) { mutate(s, slice) })
}

// Add stores a new slice.
func (w *endpointSliceWatcher) Add(obj any) error {
	return w.applySliceEvent(obj, (*endpointSliceCache).putSlice)
}

// Update stores a changed slice.
func (w *endpointSliceWatcher) Update(obj any) error {
	return w.applySliceEvent(obj, (*endpointSliceCache).putSlice)
}

// Delete drops a slice.
func (w *endpointSliceWatcher) Delete(obj any) error {
	return w.applySliceEvent(obj, (*endpointSliceCache).removeSlice)
}

// Replace replaces all slices and marks the cluster as synced.
func (w *endpointSliceWatcher) Replace(objects []any, _ string) error {
	all := make([]*discoveryv1.EndpointSlice, 0, len(objects))
	for _, obj := range objects {
		slice, ok := obj.(*discoveryv1.EndpointSlice)
		if !ok {
			return fmt.Errorf("cluster %s: internal error: the EndpointSlice list contains unexpected type %T. Report this bug in "+
				"quorate", w.source.Cluster, obj)
		}
		all = append(all, slice)
	}
	return w.mutateCache(func(s *endpointSliceCache) {
		clear(s.slices)
		for _, slice := range all {
			s.putSlice(slice)
		}
		w.resyncing = false
		if !w.isSynced() {
			close(w.synced)
			w.log.Info("cluster synced", "slices", len(all))
		}
	})
}

// Resync is a no-op.
func (w *endpointSliceWatcher) Resync() error { return nil }

// Bookmark records that the cache is still current.
func (w *endpointSliceWatcher) Bookmark(string) error {
	w.mu.Lock()
	wasRestored := !w.restoredAt.IsZero()
	w.markUpToDate()
	w.mu.Unlock()
	if wasRestored {
		w.onChange()
	}
	return nil
}

func (w *endpointSliceWatcher) isSynced() bool { return isClosed(w.synced) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
