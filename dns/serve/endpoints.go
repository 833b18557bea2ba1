package serve

import (
	"maps"
	"slices"
	"strings"

	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// sliceSet holds the EndpointSlices of one cluster and the order in which pods first appeared. A replica's name must point to its newest
// pod, and endpoints have no creation time.
type sliceSet struct {
	cluster string
	pools   map[string][]string
	slices  map[types.NamespacedName]*discoveryv1.EndpointSlice
	seen    map[string]uint64 // pod UID → generation
	round   uint64
	foreign map[string]bool // manager of ignored slices → already logged
}

func newSliceSet(cluster string, services map[string]string) *sliceSet {
	pools := map[string][]string{}
	for pool, service := range services {
		pools[service] = append(pools[service], pool)
	}
	return &sliceSet{
		cluster: cluster, pools: pools, slices: map[types.NamespacedName]*discoveryv1.EndpointSlice{}, seen: map[string]uint64{},
		foreign: map[string]bool{},
	}
}

func key(s *discoveryv1.EndpointSlice) types.NamespacedName {
	return types.NamespacedName{Namespace: s.Namespace, Name: s.Name}
}

// put stores a slice if it belongs to a watched Service, and drops it otherwise.
func (s *sliceSet) put(slice *discoveryv1.EndpointSlice) {
	if _, ok := s.pools[slice.Labels[discoveryv1.LabelServiceName]]; !ok {
		delete(s.slices, key(slice))
		return
	}
	if manager := slice.Labels[discoveryv1.LabelManagedBy]; isForeign(slice) && !s.foreign[manager] {
		s.foreign[manager] = false
	}
	s.slices[key(slice)] = slice
}

// strangers returns the sorted managers of ignored slices that it has not returned before.
func (s *sliceSet) strangers() (managers []string) {
	for manager, told := range s.foreign {
		if !told {
			managers, s.foreign[manager] = append(managers, manager), true
		}
	}
	slices.Sort(managers)
	return managers
}

func (s *sliceSet) remove(slice *discoveryv1.EndpointSlice) { delete(s.slices, key(slice)) }

// endpoints returns the pods of all slices, ordered by slice name. Pods that appeared since the last call get a higher Sequence.
func (s *sliceSet) endpoints() []dns.Endpoint {
	s.round++
	seen := map[string]uint64{}
	var out []dns.Endpoint
	names := slices.SortedFunc(maps.Keys(s.slices), func(a, b types.NamespacedName) int { return strings.Compare(a.String(), b.String()) })
	for _, name := range names {
		slice := s.slices[name]
		pools := s.pools[slice.Labels[discoveryv1.LabelServiceName]]
		if slice.AddressType == discoveryv1.AddressTypeFQDN || isForeign(slice) {
			continue
		}
		for _, e := range slice.Endpoints {
			endpoint, ok := s.endpoint(pools, e)
			if !ok {
				continue
			}
			if _, old := s.seen[endpoint.PodUID]; !old {
				s.seen[endpoint.PodUID] = s.round
			}
			endpoint.Sequence = s.seen[endpoint.PodUID]
			seen[endpoint.PodUID] = endpoint.Sequence
			out = append(out, endpoint)
		}
	}
	s.seen = seen
	return out
}

// isForeign reports whether a slice is managed by something other than Kubernetes. Cilium Cluster Mesh and Karmada add other clusters'
// pods to the same Service under the same hostnames, so a remote bank-0 would be served as the local one.
func isForeign(slice *discoveryv1.EndpointSlice) bool {
	manager := slice.Labels[discoveryv1.LabelManagedBy]
	return manager != "" && !strings.HasSuffix(manager, ".k8s.io")
}

// endpoint converts an endpoint, or returns false if it is not a replica of one of the pools. It ignores readiness, because peers must
// resolve each other before they become ready.
func (s *sliceSet) endpoint(pools []string, e discoveryv1.Endpoint) (dns.Endpoint, bool) {
	var pod, uid string
	if e.TargetRef != nil && e.TargetRef.Kind == "Pod" {
		pod, uid = e.TargetRef.Name, string(e.TargetRef.UID)
	}
	if e.Hostname != nil {
		pod = *e.Hostname
	}
	id, err := regions.ParseReplicaID(s.cluster + "/" + pod)
	if err != nil || id.Pod() != pod || !slices.Contains(pools, id.Pool) || len(e.Addresses) == 0 {
		return dns.Endpoint{}, false
	}
	terminating := e.Conditions.Terminating != nil && *e.Conditions.Terminating
	return dns.Endpoint{Replica: id, PodUID: uid, IPs: slices.Clone(e.Addresses), Terminating: terminating}, true
}
