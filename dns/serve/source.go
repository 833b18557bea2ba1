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

type fixed struct{ client kubernetes.Interface }

var _ Connector = fixed{}

// Client always returns the same client.
func (f fixed) Client() (kubernetes.Interface, <-chan struct{}, error) { return f.client, nil, nil }

func (s Source) connector() Connector {
	if s.Client != nil {
		return fixed{s.Client}
	}
	return s.Connector
}

// watcher tracks the pods of one Source. It is the store of a client-go reflector, which lists, watches and retries.
type watcher struct {
	source  Source
	now     func() time.Time
	log     *slog.Logger
	changed func() // called without the lock

	mu          sync.Mutex
	slices      *sliceSet
	pods        []dns.Endpoint
	toldAt      time.Time // when the cluster last confirmed pods; zero if never
	lastContact time.Time
	err         error
	failing     string        // the verb that caused err
	told        Told          // for err, with the current client
	synced      chan struct{} // closed after the initial sync
	reading     bool          // a streaming list (KEP-3157) is in progress, so pods may be stale
	failed      chan struct{} // closed on the first failed request

	// restored holds newer pods from the saved or shared state. They are served until the next event from the cluster.
	restored   []dns.Endpoint
	restoredAt time.Time // zero if nothing is restored
}

var (
	_ cache.ReflectorStore         = (*watcher)(nil)
	_ cache.ReflectorBookmarkStore = (*watcher)(nil)
)

func newWatcher(s Source, now func() time.Time, log *slog.Logger, changed func()) *watcher {
	return &watcher{
		source: s, now: now, changed: changed,
		log:    log.With("cluster", s.Cluster, "namespace", s.Namespace),
		slices: newSliceSet(s.Cluster, s.Services),
		synced: make(chan struct{}), failed: make(chan struct{}),
	}
}

// run watches until ctx is done, and restarts the watch whenever the client is replaced.
func (w *watcher) run(ctx context.Context) {
	for ctx.Err() == nil {
		client, replaced, err := w.source.connector().Client()
		if err == nil {
			w.forgetTold()
			w.runWith(ctx, client, replaced)
			continue
		}
		w.attempted(ctx, "watch", err)
		select {
		case <-replaced:
		case <-ctx.Done():
		}
	}
}

// runWith watches until the client is replaced. The cached pods remain until the new client has synced.
func (w *watcher) runWith(ctx context.Context, client kubernetes.Interface, replaced <-chan struct{}) {
	ctx, end := context.WithCancel(ctx)
	var waiting sync.WaitGroup
	waiting.Go(func() {
		select {
		case <-replaced:
			end()
		case <-ctx.Done():
		}
	})
	defer waiting.Wait()
	defer end()
	// The reflector would log every retry. recordRequestResult logs what matters.
	silent := logr.Discard()
	reflector := cache.NewReflectorWithOptions(w.listWatch(client), &discoveryv1.EndpointSlice{}, w, cache.ReflectorOptions{
		Logger: &silent, Name: "dns/" + w.source.Cluster, Backoff: retries(),
	})
	reflector.RunWithContext(klog.NewContext(ctx, silent))
}

// forgetTold ensures that the first failure of a new client is logged.
func (w *watcher) forgetTold() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.told = Told{}
}

// attempted updates the watcher's status. It logs failures, throttled, and the first success after a failure.
func (w *watcher) attempted(ctx context.Context, verb string, err error) {
	if ctx.Err() != nil {
		return // cancelled by the server
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.now()
	if err == nil {
		w.lastContact = now
		if w.err == nil || w.failing != verb && verb != "watch" {
			return // a successful list does not clear a failing watch
		}
		w.log.Warn("cluster watch restored") // same level as the failure, so that both are visible
		w.err, w.told = nil, Told{}
		return
	}
	if !isClosed(w.failed) {
		close(w.failed)
	}
	w.failing = verb
	w.err = fmt.Errorf("cluster %s: cannot %s EndpointSlices in namespace %s: %w", w.source.Cluster, verb, w.source.Namespace, err)
	meanwhile := "serving its last known DNS records"
	if !w.isSynced() && w.restoredAt.IsZero() {
		meanwhile = "its DNS records are not known yet"
	}
	switch full, brief, lasts := w.told.Next(string(apierrors.ReasonForError(err)), now); {
	case full:
		w.log.Warn("cannot watch cluster; "+meanwhile, "error", err)
	case brief:
		w.log.Warn("still cannot watch cluster; "+meanwhile, "for", lasts)
	}
}

// change changes the cache under the lock, and then calls onChange.
func (w *watcher) change(alter func(*sliceSet)) error {
	w.mu.Lock()
	alter(w.slices)
	w.pods = w.slices.endpoints()
	for _, manager := range w.slices.strangers() {
		w.log.Info("ignoring EndpointSlices that are not managed by Kubernetes", "manager", manager)
	}
	w.current()
	w.mu.Unlock()
	w.changed()
	return nil
}

// current records that pods is current, and discards restored pods. The caller holds mu.
func (w *watcher) current() {
	w.lastContact = w.now()
	w.toldAt, w.restored, w.restoredAt = w.lastContact, nil, time.Time{}
}

func (w *watcher) changeOne(obj any, alter func(*sliceSet, *discoveryv1.EndpointSlice)) error {
	slice, ok := obj.(*discoveryv1.EndpointSlice)
	if !ok {
		return fmt.Errorf("cluster %s: internal error: the EndpointSlice watch returned unexpected type %T. Report this bug in quorate",
			w.source.Cluster, obj)
	}
	return w.change(func(s *sliceSet) { alter(s, slice) })
}

// Add stores a new slice.
func (w *watcher) Add(obj any) error { return w.changeOne(obj, (*sliceSet).put) }

// Update stores a changed slice.
func (w *watcher) Update(obj any) error { return w.changeOne(obj, (*sliceSet).put) }

// Delete drops a slice.
func (w *watcher) Delete(obj any) error { return w.changeOne(obj, (*sliceSet).remove) }

// Replace replaces all slices and marks the cluster as synced.
func (w *watcher) Replace(objects []any, _ string) error {
	all := make([]*discoveryv1.EndpointSlice, 0, len(objects))
	for _, obj := range objects {
		slice, ok := obj.(*discoveryv1.EndpointSlice)
		if !ok {
			return fmt.Errorf("cluster %s: internal error: the EndpointSlice list contains unexpected type %T. Report this bug in "+
				"quorate", w.source.Cluster, obj)
		}
		all = append(all, slice)
	}
	return w.change(func(s *sliceSet) {
		clear(s.slices)
		for _, slice := range all {
			s.put(slice)
		}
		w.reading = false
		if !w.isSynced() {
			close(w.synced)
			w.log.Info("cluster synced", "slices", len(all))
		}
	})
}

// Resync is a no-op.
func (w *watcher) Resync() error { return nil }

// Bookmark records that the cache is still current.
func (w *watcher) Bookmark(string) error {
	w.mu.Lock()
	others := !w.restoredAt.IsZero()
	w.current()
	w.mu.Unlock()
	if others {
		w.changed()
	}
	return nil
}

func (w *watcher) isSynced() bool { return isClosed(w.synced) }

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}
