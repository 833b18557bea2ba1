package serve

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
)

const catchUpInitialBackoff = 10 * time.Millisecond

// FindStaleClusters lists the EndpointSlices of every cluster whose watch appears healthy, and waits for the watch to catch up with the
// list. It returns the sorted names of those that are unreachable or have not caught up when ctx is done. For the others, View is
// afterwards at least as recent as this call.
func (s *Server) FindStaleClusters(ctx context.Context) []string {
	errs := make([]error, len(s.watchers))
	var group sync.WaitGroup
	for i, w := range s.watchers {
		if w.status().Err == nil { // otherwise it is already known to be stale
			group.Go(func() { errs[i] = w.waitUntilCaughtUp(ctx) })
		}
	}
	group.Wait()
	s.rebuildZone() // rebuildLoop may not have run yet
	var out []string
	for i, err := range errs {
		if err != nil {
			cluster := s.watchers[i].source.Cluster
			s.log.Debug("a cluster's DNS records may be stale", "cluster", cluster, "error", err)
			out = append(out, cluster)
		}
	}
	slices.Sort(out)
	return out
}

func (w *endpointSliceWatcher) waitUntilCaughtUp(ctx context.Context) error {
	client, _, err := w.source.effectiveConnector().Client()
	if err != nil {
		return err
	}
	for backoff := catchUpInitialBackoff; ; backoff *= 2 {
		list, err := client.DiscoveryV1().EndpointSlices(w.source.Namespace).List(ctx, metav1.ListOptions{LabelSelector: w.labelSelector()})
		if err != nil {
			return err
		}
		if w.hasCaughtUpWith(list) {
			return nil
		}
		if sleepContext(ctx, backoff); ctx.Err() != nil {
			return fmt.Errorf("the API server is reachable, but the EndpointSlice watch has not delivered the latest changes, so DNS "+
				"records may be stale: %w", context.Cause(ctx))
		}
	}
}

// hasCaughtUpWith reports whether the watch cache is at least as recent as list.
func (w *endpointSliceWatcher) hasCaughtUpWith(list *discoveryv1.EndpointSliceList) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	listed := map[types.NamespacedName]bool{}
	for _, slice := range list.Items {
		cached := w.sliceCache.slices[sliceKey(&slice)]
		if cached == nil || !isResourceVersionAtLeast(cached.ResourceVersion, slice.ResourceVersion) {
			return false
		}
		listed[sliceKey(&slice)] = true
	}
	for name, cached := range w.sliceCache.slices {
		if !listed[name] && !isResourceVersionAtLeast(cached.ResourceVersion, list.ResourceVersion) {
			return false // the watch has not seen the deletion
		}
	}
	return true
}

// isResourceVersionAtLeast compares two resource versions (KEP-5504).
func isResourceVersionAtLeast(version, minimum string) bool {
	order, err := resourceversion.CompareResourceVersion(version, minimum)
	return version == minimum || err == nil && order > 0
}
