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

// endpointSliceCache holds the EndpointSlices of one cluster and the order in which pods first appeared. A replica's name must point to
// its newest pod, and endpoints have no creation time.
type endpointSliceCache struct {
	cluster         string
	poolsByService  map[string][]string
	slices          map[types.NamespacedName]*discoveryv1.EndpointSlice
	firstSeen       map[string]uint64 // pod UID → generation
	generation      uint64
	foreignManagers map[string]bool // manager of ignored slices → already logged
}

func newEndpointSliceCache(cluster string, services map[string]string) *endpointSliceCache {
	pools := map[string][]string{}
	for pool, service := range services {
		pools[service] = append(pools[service], pool)
	}
	return &endpointSliceCache{
		cluster: cluster, poolsByService: pools, slices: map[types.NamespacedName]*discoveryv1.EndpointSlice{},
		firstSeen:       map[string]uint64{},
		foreignManagers: map[string]bool{},
	}
}

func sliceKey(s *discoveryv1.EndpointSlice) types.NamespacedName {
	return types.NamespacedName{Namespace: s.Namespace, Name: s.Name}
}

// putSlice stores a slice if it belongs to a watched Service, and drops it otherwise.
func (s *endpointSliceCache) putSlice(slice *discoveryv1.EndpointSlice) {
	if _, ok := s.poolsByService[slice.Labels[discoveryv1.LabelServiceName]]; !ok {
		delete(s.slices, sliceKey(slice))
		return
	}
	if manager := slice.Labels[discoveryv1.LabelManagedBy]; hasForeignManager(slice) && !s.foreignManagers[manager] {
		s.foreignManagers[manager] = false
	}
	s.slices[sliceKey(slice)] = slice
}

// takeUnloggedForeignManagers returns the sorted managers of ignored slices that it has not returned before.
func (s *endpointSliceCache) takeUnloggedForeignManagers() (managers []string) {
	for manager, logged := range s.foreignManagers {
		if !logged {
			managers, s.foreignManagers[manager] = append(managers, manager), true
		}
	}
	slices.Sort(managers)
	return managers
}

func (s *endpointSliceCache) removeSlice(slice *discoveryv1.EndpointSlice) {
	delete(s.slices, sliceKey(slice))
}

// collectEndpoints returns the pods of all slices, ordered by slice name. Pods that appeared since the last call get a higher Sequence.
func (s *endpointSliceCache) collectEndpoints() []dns.Endpoint {
	s.generation++
	seen := map[string]uint64{}
	var out []dns.Endpoint
	names := slices.SortedFunc(maps.Keys(s.slices), func(a, b types.NamespacedName) int { return strings.Compare(a.String(), b.String()) })
	for _, name := range names {
		slice := s.slices[name]
		pools := s.poolsByService[slice.Labels[discoveryv1.LabelServiceName]]
		if slice.AddressType == discoveryv1.AddressTypeFQDN || hasForeignManager(slice) {
			continue
		}
		for _, e := range slice.Endpoints {
			endpoint, ok := s.toReplicaEndpoint(pools, e)
			if !ok {
				continue
			}
			if _, old := s.firstSeen[endpoint.PodUID]; !old {
				s.firstSeen[endpoint.PodUID] = s.generation
			}
			endpoint.Sequence = s.firstSeen[endpoint.PodUID]
			seen[endpoint.PodUID] = endpoint.Sequence
			out = append(out, endpoint)
		}
	}
	s.firstSeen = seen
	return out
}

// hasForeignManager reports whether a slice is managed by something other than Kubernetes. Cilium Cluster Mesh and Karmada add other
// clusters' pods to the same Service under the same hostnames, so a remote bank-0 would be served as the local one.
func hasForeignManager(slice *discoveryv1.EndpointSlice) bool {
	manager := slice.Labels[discoveryv1.LabelManagedBy]
	return manager != "" && !strings.HasSuffix(manager, ".k8s.io")
}

// toReplicaEndpoint converts an endpoint, or returns false if it is not a replica of one of the pools. It ignores readiness, because
// peers must resolve each other before they become ready.
func (s *endpointSliceCache) toReplicaEndpoint(pools []string, e discoveryv1.Endpoint) (dns.Endpoint, bool) {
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
