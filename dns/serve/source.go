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

// Source is one cluster whose pods are served.
type Source struct {
	Cluster   string
	Namespace string
	Client    kubernetes.Interface
	// Connector, where Client is nil, gives the client of a cluster that may be known
	// only later, or otherwise.
	Connector Connector
	// Services are the governing (headless) services: pool → service name. Only
	// they give an endpoint its hostname.
	Services map[string]string
}

// Connector knows the present way to the API server of one cluster.
type Connector interface {
	// Client is the present client, and a channel that is closed once another took its place.
	// Where there is none yet the error says why, and the channel is closed once there is one.
	Client() (kubernetes.Interface, <-chan struct{}, error)
}

// fixed is a client that stays.
type fixed struct{ client kubernetes.Interface }

var _ Connector = fixed{}

// Client is the same for ever.
func (f fixed) Client() (kubernetes.Interface, <-chan struct{}, error) { return f.client, nil, nil }

// connector is how the source's cluster is reached.
func (s Source) connector() Connector {
	if s.Client != nil {
		return fixed{s.Client}
	}
	return s.Connector
}

// watcher keeps the pods of one Source; it is the store of a client-go reflector, which
// does the listing, watching and retrying.
type watcher struct {
	source  Source
	now     func() time.Time
	log     *slog.Logger
	changed func() // called after every change, without the lock

	mu          sync.Mutex
	slices      *sliceSet
	pods        []dns.Endpoint
	toldAt      time.Time // as of when these are what the cluster told; zero: it told nothing yet
	lastContact time.Time
	err         error
	failing     string        // the verb of the request that err is of
	told        Told          // what was logged of err with the present client
	synced      chan struct{} // closed when the cluster was read whole
	reading     bool          // a stream is bringing all slices anew (KEP-3157): what is known is from before
	failed      chan struct{} // closed when a request failed for the first time

	// What others knew later, another run or another server of the zone, which stands until the cluster tells something itself.
	restored   []dns.Endpoint
	restoredAt time.Time // zero: nothing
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

// run watches until ctx is done, with each client for as long as it is the present one.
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

// runWith watches until another client takes the place of this one. What is known is kept
// until that one has read the cluster anew.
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
	// The reflector's own log would repeat every failed attempt; what matters is in attempted.
	silent := logr.Discard()
	reflector := cache.NewReflectorWithOptions(w.listWatch(client), &discoveryv1.EndpointSlice{}, w, cache.ReflectorOptions{
		Logger: &silent, Name: "dns/" + w.source.Cluster, Backoff: retries(),
	})
	reflector.RunWithContext(klog.NewContext(ctx, silent))
}

// forgetTold has the next failure logged at once: it is another client's.
func (w *watcher) forgetTold() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.told = Told{}
}

// attempted notes what became of a request. Logged are the first failure with a client, another cause, from time to time that it goes on
// failing, and the first success after a failure.
func (w *watcher) attempted(ctx context.Context, verb string, err error) {
	if ctx.Err() != nil {
		return // we stopped it ourselves
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	now := w.now()
	if err == nil {
		w.lastContact = now
		if w.err == nil || w.failing != verb && verb != "watch" {
			return // what may be listed and not watched is listed again and again
		}
		w.log.Warn("cluster watch restored") // as loud as the failure: who read of that must not be left with it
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

// change alters the slices under the lock and tells of it.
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

// current notes that the pods are now what the cluster tells, whatever others knew; the caller holds mu.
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

// Add takes a new slice.
func (w *watcher) Add(obj any) error { return w.changeOne(obj, (*sliceSet).put) }

// Update takes a changed slice.
func (w *watcher) Update(obj any) error { return w.changeOne(obj, (*sliceSet).put) }

// Delete drops a slice.
func (w *watcher) Delete(obj any) error { return w.changeOne(obj, (*sliceSet).remove) }

// Replace takes all slices there are: the cluster was read whole.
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

// Resync has nothing to do: what is kept is what was told.
func (w *watcher) Resync() error { return nil }

// Bookmark notes that nothing has changed until now.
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
