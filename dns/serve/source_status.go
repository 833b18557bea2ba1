package serve

import (
	"fmt"
	"time"

	"quorate.dev/quorate/dns"
)

// SourceStatus is how well one cluster is known.
type SourceStatus struct {
	Cluster string
	// Synced: the cluster was read whole at least once, so that its names are answered.
	Synced bool
	// LastContact is when its API server last answered or sent anything to this process; zero if never.
	LastContact time.Time
	// Restored is when the pods that are served were known, where they are those of the last known state; else zero.
	Restored time.Time
	// Err is why it is not watched now, nil while it is: what is known may be old.
	Err  error
	Pods int // with an address, as last known
}

// lastKnown is when the cluster last told anything; of another run, where it was not read yet; zero if never.
func (s SourceStatus) lastKnown() time.Time {
	if s.Synced {
		return s.LastContact
	}
	return s.Restored
}

// lastKnown are the pods last known, when they were, the zero time where nobody ever read the cluster, and whether it was
// read by this process.
func (w *watcher) lastKnown() (pods []dns.Endpoint, at time.Time, synced bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.restoredAt.After(w.toldAt) {
		return w.restored, w.restoredAt, w.isSynced()
	}
	return w.pods, w.toldAt, w.isSynced()
}

// learns tells whether what others knew at a time is news: the cluster is not watched now, and told nothing since.
func (w *watcher) learns(at time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	watched := w.isSynced() && w.err == nil && !w.reading
	return !watched && at.After(w.toldAt) && at.After(w.restoredAt)
}

// learn takes up what others knew at a time. It stands until the cluster tells something itself.
func (w *watcher) learn(pods []dns.Endpoint, at time.Time) {
	w.mu.Lock()
	w.restored, w.restoredAt = pods, at
	w.mu.Unlock()
	w.changed()
}

func (w *watcher) status() SourceStatus {
	pods, _, _ := w.lastKnown()
	w.mu.Lock()
	defer w.mu.Unlock()
	out := SourceStatus{Cluster: w.source.Cluster, Synced: w.isSynced(), LastContact: w.lastContact, Err: w.err, Pods: countPods(pods)}
	switch {
	case !out.Synced:
		out.Restored = w.restoredAt
	case w.reading && w.err == nil:
		out.Err = fmt.Errorf("cluster %s: resync in progress", w.source.Cluster)
	}
	return out
}

// countPods counts a dual-stack pod, which comes once a family, once.
func countPods(pods []dns.Endpoint) int {
	seen := map[string]bool{}
	for _, p := range pods {
		seen[p.Replica.String()+"/"+p.PodUID] = true
	}
	return len(seen)
}
