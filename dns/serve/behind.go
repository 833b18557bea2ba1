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

const behindPause = 10 * time.Millisecond

// Behind lists the EndpointSlices of every cluster whose watch appears healthy, and waits for the watch to catch up with the list. It
// returns the sorted names of those that are unreachable or have not caught up when ctx is done. For the others, View is afterwards at
// least as recent as this call.
func (s *Server) Behind(ctx context.Context) []string {
	errs := make([]error, len(s.watchers))
	var group sync.WaitGroup
	for i, w := range s.watchers {
		if w.status().Err == nil { // otherwise it is already known to be stale
			group.Go(func() { errs[i] = w.catchUp(ctx) })
		}
	}
	group.Wait()
	s.rebuild() // rebuildLoop may not have run yet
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

func (w *watcher) catchUp(ctx context.Context) error {
	client, _, err := w.source.connector().Client()
	if err != nil {
		return err
	}
	for pause := behindPause; ; pause *= 2 {
		list, err := client.DiscoveryV1().EndpointSlices(w.source.Namespace).List(ctx, metav1.ListOptions{LabelSelector: w.selector()})
		if err != nil {
			return err
		}
		if w.knows(list) {
			return nil
		}
		if sleep(ctx, pause); ctx.Err() != nil {
			return fmt.Errorf("the API server is reachable, but the EndpointSlice watch has not delivered the latest changes, so DNS "+
				"records may be stale: %w", context.Cause(ctx))
		}
	}
}

// knows reports whether the watch cache is at least as recent as list.
func (w *watcher) knows(list *discoveryv1.EndpointSliceList) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	listed := map[types.NamespacedName]bool{}
	for _, slice := range list.Items {
		held := w.slices.slices[key(&slice)]
		if held == nil || !asNew(held.ResourceVersion, slice.ResourceVersion) {
			return false
		}
		listed[key(&slice)] = true
	}
	for name, held := range w.slices.slices {
		if !listed[name] && !asNew(held.ResourceVersion, list.ResourceVersion) {
			return false // the watch has not seen the deletion
		}
	}
	return true
}

// asNew compares two resource versions (KEP-5504).
func asNew(one, other string) bool {
	order, err := resourceversion.CompareResourceVersion(one, other)
	return one == other || err == nil && order > 0
}
