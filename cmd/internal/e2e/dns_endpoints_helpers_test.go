package e2e

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

// endpointSlicesPerCluster is the number of slices over which a cluster's fake pods are distributed. One more slice holds a terminating
// pod.
const endpointSlicesPerCluster = 3

// fakeAddressCounter ensures that no address is assigned twice.
var fakeAddressCounter atomic.Int64

// fakeEndpoints writes a cluster's EndpointSlices in place of the controller, which would need pods and is slower than the latency that the
// tests measure. Its methods are not safe for concurrent use.
type fakeEndpoints struct {
	sync.Mutex // held by the caller that changes the endpoints

	deployment  *bindDeployment
	cluster     string
	pods        []fakePod
	terminating *discoveryv1.Endpoint // a pod that coexists with its replacement
}

type fakePod struct {
	address string // empty: the replica has no pod
	uid     string
	unready bool
}

// createFakeEndpoints creates the namespace, Service and EndpointSlices in every cluster.
func (n *bindDeployment) createFakeEndpoints() map[string]*fakeEndpoints {
	n.t.Helper()
	n.createNamespaces()
	out := map[string]*fakeEndpoints{}
	for _, cluster := range clusterNames {
		p := &fakeEndpoints{deployment: n, cluster: cluster, pods: make([]fakePod, n.settings.Replicas[cluster])}
		out[cluster] = p
		service := &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Name: n.settings.Name},
			Spec:       corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone, Ports: []corev1.ServicePort{{Port: 26257}}},
		}
		if _, err := n.sandbox.clients[cluster].CoreV1().Services(n.settings.Name).Create(n.t.Context(), service,
			metav1.CreateOptions{}); err != nil {
			n.t.Fatal(err)
		}
		for ordinal := range p.pods {
			p.assignNewPod(ordinal)
		}
		for i := range endpointSlicesPerCluster + 1 {
			api := n.sandbox.clients[cluster].DiscoveryV1().EndpointSlices(n.settings.Name)
			if _, err := api.Create(n.t.Context(), p.buildEndpointSlice(i), metav1.CreateOptions{}); err != nil {
				n.t.Fatal(err)
			}
		}
	}
	return out
}

// assignNewPod gives a replica a new UID and address, in memory only.
func (p *fakeEndpoints) assignNewPod(ordinal int) {
	next := fakeAddressCounter.Add(1)
	p.pods[ordinal] = fakePod{address: fmt.Sprintf("10.%d.%d.%d", 100+next>>16, next>>8&255, next&255), uid: fmt.Sprintf("uid-%d", next)}
}

func (p *fakeEndpoints) buildEndpoint(ordinal int) discoveryv1.Endpoint {
	pod, name, ready := p.pods[ordinal], fmt.Sprintf("%s-%d", p.deployment.settings.Name, ordinal), !p.pods[ordinal].unready
	return discoveryv1.Endpoint{
		Addresses: []string{pod.address}, Hostname: &name, Conditions: discoveryv1.EndpointConditions{Ready: &ready},
		TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: p.deployment.settings.Name, Name: name, UID: types.UID(pod.uid)},
	}
}

func (p *fakeEndpoints) buildEndpointSlice(i int) *discoveryv1.EndpointSlice {
	s := &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{
			Name:   fmt.Sprintf("%s-%d", p.deployment.settings.Name, i),
			Labels: map[string]string{discoveryv1.LabelServiceName: p.deployment.settings.Name},
		},
		AddressType: discoveryv1.AddressTypeIPv4,
	}
	if i == endpointSlicesPerCluster {
		if p.terminating != nil {
			s.Endpoints = []discoveryv1.Endpoint{*p.terminating}
		}
		return s
	}
	for ordinal := i; ordinal < len(p.pods); ordinal += endpointSlicesPerCluster {
		if p.pods[ordinal].address != "" {
			s.Endpoints = append(s.Endpoints, p.buildEndpoint(ordinal))
		}
	}
	return s
}

// updateEndpointSlice writes slice i and returns its resourceVersion.
func (p *fakeEndpoints) updateEndpointSlice(i int) string {
	p.deployment.t.Helper()
	api := p.deployment.sandbox.clients[p.cluster].DiscoveryV1().EndpointSlices(p.deployment.settings.Name)
	written, err := api.Update(p.deployment.t.Context(), p.buildEndpointSlice(i), metav1.UpdateOptions{})
	if err != nil {
		p.deployment.t.Errorf("%s: %v", p.cluster, err)
		return ""
	}
	return written.ResourceVersion
}

// replacePod publishes a new pod for a replica, and returns the resourceVersion of the EndpointSlice and the new address.
func (p *fakeEndpoints) replacePod(ordinal int) (version, address string) {
	p.deployment.t.Helper()
	p.assignNewPod(ordinal)
	return p.updateEndpointSlice(ordinal % endpointSlicesPerCluster), p.pods[ordinal].address
}

// expectedReplicaRecords returns the address of each replica by DNS name, according to the cluster's EndpointSlices. A running pod takes
// precedence over a terminating one.
func (n *bindDeployment) expectedReplicaRecords(cluster string) map[string]string {
	n.t.Helper()
	list, err := n.sandbox.clients[cluster].DiscoveryV1().EndpointSlices(n.settings.Name).List(n.t.Context(), metav1.ListOptions{})
	if err != nil {
		n.t.Fatal(err)
	}
	out := map[string]string{}
	for _, terminating := range []bool{true, false} {
		for _, s := range list.Items {
			if s.Labels[discoveryv1.LabelServiceName] != n.settings.Name {
				continue
			}
			for _, e := range s.Endpoints {
				if e.Hostname != nil && terminating == (e.Conditions.Terminating != nil && *e.Conditions.Terminating) {
					out[*e.Hostname+"."+cluster+"."+n.dnsZone()] = e.Addresses[0]
				}
			}
		}
	}
	return out
}

// expectedZoneRecords returns the replica records of all clusters, and the aggregate records of clusters and regions.
func (n *bindDeployment) expectedZoneRecords() map[string]string {
	n.t.Helper()
	out := map[string]string{}
	for _, cluster := range clusterNames {
		var all []string
		for name, address := range n.expectedReplicaRecords(cluster) {
			out[name] = address
			all = append(all, address)
		}
		slices.Sort(all)
		out[cluster+"."+n.dnsZone()] = strings.Join(all, " ")
		out[regionByCluster[cluster]+"."+n.dnsZone()] = strings.Join(all, " ")
	}
	return out
}
