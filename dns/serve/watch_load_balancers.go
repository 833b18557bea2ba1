package serve

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

// loadBalancerWatcher tracks the load balancer Services of one Source. Its items have only the IP addresses from the Services' status;
// lastKnownLoadBalancers adds those of the host names.
type loadBalancerWatcher struct {
	*resourceWatch[regions.LoadBalancerState]
	deployment string
	resolver   HostnameResolver
	unresolved chan struct{} // holds an item if there may be new host names
	resolved   chan struct{} // closed when the Services have synced and each host name was looked up once

	// Guarded by mu.
	services map[string]*corev1.Service // by name
	hosts    map[string][]string        // the last known addresses of each host name
	// hostsKnown is false until hosts was filled from lookups or from a saved state.
	hostsKnown bool
}

// newLoadBalancerWatcher requires the caller to hold mu, or to be New.
func (s *Server) newLoadBalancerWatcher(source Source) *loadBalancerWatcher {
	return &loadBalancerWatcher{
		resourceWatch: newResourceWatch[regions.LoadBalancerState](source, "Services", s.now, s.log, s.requestRebuild),
		deployment:    s.topology.Metadata.Name, resolver: s.resolver, unresolved: make(chan struct{}, 1), resolved: make(chan struct{}),
		services: map[string]*corev1.Service{}, hosts: map[string][]string{},
	}
}

func (w *loadBalancerWatcher) newListWatch(client kubernetes.Interface) cache.ListerWatcher {
	api := client.CoreV1().Services(w.source.Namespace)
	list := func(ctx context.Context, options metav1.ListOptions) (runtime.Object, error) {
		return api.List(ctx, options)
	}
	return w.newMonitoredListWatch(client, loadbalancer.Selector(w.deployment), list, api.Watch)
}

// Add stores a new Service.
func (w *loadBalancerWatcher) Add(obj any) error { return w.Update(obj) }

// Update stores a changed Service.
func (w *loadBalancerWatcher) Update(obj any) error {
	return w.mutateServices([]any{obj}, func(changed map[string]*corev1.Service) { maps.Copy(w.services, changed) })
}

// Delete drops a Service.
func (w *loadBalancerWatcher) Delete(obj any) error {
	return w.mutateServices([]any{obj}, func(deleted map[string]*corev1.Service) {
		maps.DeleteFunc(w.services, func(name string, _ *corev1.Service) bool { return deleted[name] != nil })
	})
}

// Replace replaces all Services and marks the watch as synced.
func (w *loadBalancerWatcher) Replace(objects []any, _ string) error {
	return w.mutateServices(objects, func(all map[string]*corev1.Service) {
		w.services, w.resyncing = all, false
		if !w.isSynced() {
			close(w.synced)
			w.log.Info("load balancer Services synced", "services", len(all))
		}
	})
}

// mutateServices passes the objects to mutate by name, under the lock, and then calls onChange.
func (w *loadBalancerWatcher) mutateServices(objects []any, mutate func(map[string]*corev1.Service)) error {
	byName := map[string]*corev1.Service{}
	for _, obj := range objects {
		service, ok := obj.(*corev1.Service)
		if !ok {
			return fmt.Errorf("cluster %s: internal error: the Service watch returned unexpected type %T. Report this bug in quorate",
				w.source.Cluster, obj)
		}
		byName[service.Name] = service
	}
	w.mu.Lock()
	mutate(byName)
	w.items = nil
	for _, name := range slices.Sorted(maps.Keys(w.services)) {
		if lb, ok := w.toLoadBalancer(w.services[name]); ok {
			w.items = append(w.items, lb)
		}
	}
	w.markUpToDate()
	w.mu.Unlock()
	w.requestLookups()
	w.onChange()
	return nil
}

// toLoadBalancer returns false unless the Service exposes a replica of a watched pool. A terminating Service counts while its status has an
// address, because it forwards connections until then.
func (w *loadBalancerWatcher) toLoadBalancer(service *corev1.Service) (regions.LoadBalancerState, bool) {
	state, ok := loadbalancer.StateOf(w.source.Cluster, w.deployment, service)
	if !ok || w.source.Services[state.Replica.Pool] == "" {
		return regions.LoadBalancerState{}, false
	}
	// Keep only the fields that determine DNS records.
	lb := regions.LoadBalancerState{Replica: state.Replica, SelectsPod: state.SelectsPod, Published: state.Published}
	for _, ip := range state.IPs {
		if address, err := netip.ParseAddr(ip); err == nil {
			lb.IPs = append(lb.IPs, address.Unmap().String())
		}
	}
	lb.IPs, lb.Hostnames = lists.SortedUnique(lb.IPs), lists.SortedUnique(lists.Map(state.Hostnames, strings.ToLower))
	return lb, true
}

// lastKnownLoadBalancers returns the load balancers with the addresses of their host names, and their timestamp (zero if unknown).
func (w *loadBalancerWatcher) lastKnownLoadBalancers() ([]regions.LoadBalancerState, time.Time) {
	items, at := w.lastKnownItems()
	w.mu.Lock()
	defer w.mu.Unlock()
	if !w.hostsKnown {
		return nil, time.Time{}
	}
	return lists.Map(items, func(lb regions.LoadBalancerState) regions.LoadBalancerState {
		resolved := lists.FlatMap(lb.Hostnames, func(host string) []string { return w.hosts[host] })
		lb.IPs = lists.SortedUnique(slices.Concat(lb.IPs, resolved))
		return lb
	}), at
}

// hasCaughtUp lists the Services, and reports whether the watch cache is at least as recent.
func (w *loadBalancerWatcher) hasCaughtUp(ctx context.Context, client kubernetes.Interface) (bool, error) {
	list, err := client.CoreV1().Services(w.source.Namespace).List(ctx, metav1.ListOptions{
		LabelSelector: loadbalancer.Selector(w.deployment),
	})
	if err != nil {
		return false, err
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	listed := map[string]string{}
	for i := range list.Items {
		listed[list.Items[i].Name] = list.Items[i].ResourceVersion
	}
	return isCacheAsRecent(w.services, listed, list.ResourceVersion), nil
}
