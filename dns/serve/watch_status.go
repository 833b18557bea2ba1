package serve

import (
	"fmt"
	"time"

	"quorate.dev/quorate/dns"
)

// SourceStatus is the sync status of one cluster.
type SourceStatus struct {
	Cluster string
	// Synced is true once the initial sync has completed.
	Synced bool
	// LastContact is when this process last heard from the API server, or zero.
	LastContact time.Time
	// Restored is the timestamp of the saved pods that are served until the initial sync, or zero.
	Restored time.Time
	// Err is why the watch is down, or nil. While it is set, records may be stale.
	Err  error
	Pods int // last known number of pods with an IP address
}

func (s SourceStatus) lastContactOrRestored() time.Time {
	if s.Synced {
		return s.LastContact
	}
	return s.Restored
}

// lastKnownPods returns the newer of the watched and restored pods, their timestamp (zero if there are neither), and whether the cluster
// has synced.
func (w *endpointSliceWatcher) lastKnownPods() (pods []dns.Endpoint, at time.Time, synced bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.restoredAt.After(w.podsAsOf) {
		return w.restored, w.restoredAt, w.isSynced()
	}
	return w.pods, w.podsAsOf, w.isSynced()
}

// shouldImportPods reports whether the watch is down and the given time is newer than the watcher's data.
func (w *endpointSliceWatcher) shouldImportPods(at time.Time) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	watched := w.isSynced() && w.err == nil && !w.resyncing
	return !watched && at.After(w.podsAsOf) && at.After(w.restoredAt)
}

// importPods serves saved pods until the next event from the cluster.
func (w *endpointSliceWatcher) importPods(pods []dns.Endpoint, at time.Time) {
	w.mu.Lock()
	w.restored, w.restoredAt = pods, at
	w.mu.Unlock()
	w.onChange()
}

func (w *endpointSliceWatcher) status() SourceStatus {
	pods, _, _ := w.lastKnownPods()
	w.mu.Lock()
	defer w.mu.Unlock()
	out := SourceStatus{Cluster: w.source.Cluster, Synced: w.isSynced(), LastContact: w.lastContact, Err: w.err, Pods: countPods(pods)}
	switch {
	case !out.Synced:
		out.Restored = w.restoredAt
	case w.resyncing && w.err == nil:
		out.Err = fmt.Errorf("cluster %s: resync in progress", w.source.Cluster)
	}
	return out
}

// countPods counts distinct pods. A dual-stack pod has one endpoint per IP family.
func countPods(pods []dns.Endpoint) int {
	seen := map[string]bool{}
	for _, p := range pods {
		seen[p.Replica.String()+"/"+p.PodUID] = true
	}
	return len(seen)
}
