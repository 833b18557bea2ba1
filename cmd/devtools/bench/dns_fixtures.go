package main

import (
	"fmt"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/regions"
)

// The DNS benchmarks use one cluster with a variable number of replicas.
const (
	dnsDeployment = "bank"
	dnsCluster    = "use1"
	dnsZone       = "bank.db.example.com."
	dnsTTLSeconds = 10
)

func dnsTopology(replicas int) *regions.Topology {
	return &regions.Topology{
		Metadata: regions.Metadata{Name: dnsDeployment},
		Spec: regions.Spec{
			DNS:     regions.DNS{Zone: dnsZone, TTL: fmt.Sprintf("%ds", dnsTTLSeconds)},
			Regions: []regions.Region{{Name: "us-east1", Clusters: []regions.Cluster{{Name: dnsCluster, Replicas: replicas}}}},
		},
	}
}

// replicaAddress returns a replica's IP address, which differs for each generation of pods.
func replicaAddress(replica, generation int) string {
	const octet = 250
	return fmt.Sprintf("%d.%d.%d.%d", 10+generation, replica/octet/octet, replica/octet%octet, replica%octet+1)
}

func replicaDNSName(i int) string {
	return fmt.Sprintf("%s-%d.%s.%s", dnsDeployment, i, dnsCluster, dnsZone)
}

func replicaEndpoints(replicas, generation int) []dns.Endpoint {
	out := make([]dns.Endpoint, replicas)
	for i := range out {
		out[i] = dns.Endpoint{
			Replica: regions.ReplicaID{Cluster: dnsCluster, Pool: dnsDeployment, Ordinal: i},
			PodUID:  fmt.Sprintf("uid-%d-%d", generation, i),
			IPs:     []string{replicaAddress(i, generation)}, Sequence: uint64(generation),
		}
	}
	return out
}

// endpointsPerSlice is the default of the EndpointSlice controller.
const endpointsPerSlice = 100

func newEndpointSlices(replicas int) []runtime.Object {
	var out []runtime.Object
	for from := 0; from < replicas; from += endpointsPerSlice {
		out = append(out, newEndpointSlice(from, min(replicas, from+endpointsPerSlice), 0))
	}
	return out
}

func newEndpointSlice(from, to, generation int) *discoveryv1.EndpointSlice {
	slice := &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: dnsDeployment, Name: fmt.Sprintf("%s-%d", dnsDeployment, from/endpointsPerSlice),
			Labels: map[string]string{discoveryv1.LabelServiceName: dnsDeployment},
		},
		AddressType: discoveryv1.AddressTypeIPv4,
	}
	for i := from; i < to; i++ {
		pod := fmt.Sprintf("%s-%d", dnsDeployment, i)
		slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{
			Addresses: []string{replicaAddress(i, generation)}, Hostname: &pod,
			TargetRef: &corev1.ObjectReference{
				Kind: "Pod", Name: pod, UID: types.UID(fmt.Sprintf("3d3c8f4e-0000-4000-%04d-%012d", generation, i)),
			},
		})
	}
	return slice
}
