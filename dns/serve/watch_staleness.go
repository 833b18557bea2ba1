package serve

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/resourceversion"
	"k8s.io/client-go/kubernetes"

	"quorate.dev/quorate/internal/timers"
)

const catchUpInitialBackoff = 10 * time.Millisecond

// FindStaleClusters lists the watched objects of every cluster whose watch appears healthy, and waits for the watch to catch up with the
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

func (c *clusterWatcher) waitUntilCaughtUp(ctx context.Context) error {
	client, _, err := c.source.effectiveConnector().Client()
	if err != nil {
		return err
	}
	for backoff := catchUpInitialBackoff; ; backoff *= 2 {
		caughtUp, err := c.pods.hasCaughtUp(ctx, client)
		if w, _ := c.loadBalancerWatcher(); caughtUp && w != nil {
			caughtUp, err = w.hasCaughtUp(ctx, client)
		}
		if caughtUp || err != nil {
			return err
		}
		if !timers.Sleep(ctx, backoff) {
			return fmt.Errorf("the API server is reachable, but the watch has not delivered the latest changes, so DNS records may be "+
				"stale: %w", context.Cause(ctx))
		}
	}
}

// hasCaughtUp lists the EndpointSlices, and reports whether the watch cache is at least as recent.
func (w *endpointSliceWatcher) hasCaughtUp(ctx context.Context, client kubernetes.Interface) (bool, error) {
	list, err := client.DiscoveryV1().EndpointSlices(w.source.Namespace).List(ctx, metav1.ListOptions{LabelSelector: w.labelSelector()})
	if err != nil {
		return false, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	listed := map[types.NamespacedName]string{}
	for i := range list.Items {
		listed[sliceKey(&list.Items[i])] = list.Items[i].ResourceVersion
	}
	return isCacheAsRecent(w.sliceCache.slices, listed, list.ResourceVersion), nil
}

// isCacheAsRecent compares cached objects with the resource versions of a list and its items.
func isCacheAsRecent[Key comparable, Object metav1.Object](cached map[Key]Object, listed map[Key]string, listVersion string) bool {
	for key, version := range listed {
		if object, ok := cached[key]; !ok || !isResourceVersionAtLeast(object.GetResourceVersion(), version) {
			return false
		}
	}
	for key, object := range cached {
		if _, ok := listed[key]; !ok && !isResourceVersionAtLeast(object.GetResourceVersion(), listVersion) {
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
