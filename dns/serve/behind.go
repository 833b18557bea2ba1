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

// behindPause is how long a watch is given at first to tell what its cluster has answered; it doubles.
const behindPause = 10 * time.Millisecond

// Behind asks every cluster that is thought to be watched what is so now, and waits until its watch has told that, too. It returns the
// clusters, sorted, of which that is not so once ctx is done, or that do not answer: what is known of them may be old. What View gives
// of the others afterwards is at least as new as the call.
func (s *Server) Behind(ctx context.Context) []string {
	errs := make([]error, len(s.watchers))
	var group sync.WaitGroup
	for i, w := range s.watchers {
		if w.status().Err == nil { // else it is known to be unknown
			group.Go(func() { errs[i] = w.catchUp(ctx) })
		}
	}
	group.Wait()
	s.rebuild() // the follower may not have come to it yet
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

// knows tells whether what the watch has told is at least as new as a list.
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
			return false // it is gone
		}
	}
	return true
}

// asNew tells whether one version of a resource is another one, or came after it (KEP-5504).
func asNew(one, other string) bool {
	order, err := resourceversion.CompareResourceVersion(one, other)
	return one == other || err == nil && order > 0
}
