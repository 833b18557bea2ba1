package kube

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

type staticResolver map[string]string

func (r staticResolver) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	if r[host] == "" {
		return nil, &net.DNSError{Name: host, IsNotFound: true}
	}
	return []netip.Addr{netip.MustParseAddr(r[host])}, nil
}

func TestLoadBalancerReadsAndWrites(t *testing.T) {
	t.Parallel()
	topology := &regions.Topology{Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{
		Regions: []regions.Region{{Name: "east", Clusters: []regions.Cluster{{Name: "use1", Namespace: "db"}}}},
	}}
	service := func(ordinal int, settings regions.LoadBalancer, stage loadbalancer.Stage) map[string]any {
		id := regions.ReplicaID{Cluster: "use1", Pool: "bank", Ordinal: ordinal}
		return loadbalancer.ServiceWithSettings(topology, id, settings, stage)
	}
	c, clientset := newFakeCluster(&corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: "db", Name: "bank-1-lb"}})
	c.resolver = staticResolver{"lb.example.com": "10.9.0.1"}
	ctx, services := t.Context(), clientset.CoreV1().Services("db")
	read := func() regions.LoadBalancerState {
		all, err := c.readLoadBalancers(ctx, Scope{Deployment: "bank", Namespace: "db"})
		assert.NilError(t, err)
		assert.DeepEqual(t, all.foreign, []string{"bank-1-lb"})
		assert.Equal(t, len(all.own), 1)
		return all.own[0]
	}
	first := regions.LoadBalancer{Ports: []int{1, 2}, Annotations: map[string]string{"old": "1"}, SourceRanges: []string{"10.0.0.0/8"}}
	assert.Assert(t, errors.Is(c.WriteLoadBalancer(ctx, service(1, first, loadbalancer.Stage{}), nil), ErrObjectChanged))
	assert.NilError(t, c.WriteLoadBalancer(ctx, service(0, first, loadbalancer.Stage{Unverified: true}), nil))
	stale := read()
	assert.Assert(t, loadbalancer.Matches(stale, first) && !stale.SelectsPod && stale.Unverified, "%+v", stale)

	// A webhook and the controller add their own fields.
	live, err := services.Get(ctx, "bank-0-lb", metav1.GetOptions{})
	assert.NilError(t, err)
	live.ResourceVersion, live.Annotations["controller"], live.Spec.Ports[1].NodePort = "2", "yes", 30000
	live.Spec.LoadBalancerClass = new("example.com/default")
	live.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{Hostname: "lb.example.com"}, {Hostname: "late.example.com"}}
	_, err = services.Update(ctx, live, metav1.UpdateOptions{})
	assert.NilError(t, err)
	seen := read()
	assert.DeepEqual(t, seen.IPs, []string{"10.9.0.1"})
	assert.Assert(t, loadbalancer.Matches(seen, first) && seen.ResolveError != "", "%+v", seen)

	second := regions.LoadBalancer{Ports: []int{2, 3}}
	update := service(0, second, loadbalancer.Stage{SelectsPod: true, Published: true})
	assert.Assert(t, errors.Is(c.WriteLoadBalancer(ctx, update, &stale), ErrObjectChanged))
	assert.NilError(t, c.WriteLoadBalancer(ctx, update, &seen))
	seen = read()
	assert.Assert(t, loadbalancer.Matches(seen, second) && seen.SelectsPod && seen.Published && !seen.Unverified, "%+v", seen)
	live, err = services.Get(ctx, "bank-0-lb", metav1.GetOptions{})
	assert.NilError(t, err)
	assert.DeepEqual(t, live.Annotations, map[string]string{"controller": "yes", loadbalancer.DNSTargetAnnotation: "loadBalancer"})
	assert.Assert(t, live.Spec.Ports[0].NodePort == 30000 && live.Spec.LoadBalancerClass != nil, "%+v", live.Spec)

	assert.NilError(t, c.DeleteLoadBalancer(ctx, "db", seen))
	assert.NilError(t, c.DeleteLoadBalancer(ctx, "db", seen))
	assert.Assert(t, errors.Is(c.WriteLoadBalancer(ctx, update, &seen), ErrObjectChanged))
}

func TestNodePortsAreReleasedAndAllocatedAgain(t *testing.T) {
	t.Parallel()
	c, namespace := newSandboxNamespace(t)
	topology := &regions.Topology{Metadata: regions.Metadata{Name: "bank"}, Spec: regions.Spec{
		Regions: []regions.Region{{Clusters: []regions.Cluster{{Name: "c1", Namespace: namespace}}}},
	}}
	var seen *regions.LoadBalancerState
	for _, mode := range []string{regions.NodePortsDisabled, "", regions.NodePortsDisabled} {
		settings := regions.LoadBalancer{ClassName: "example.com/none", Ports: []int{2379}, NodePorts: mode}
		object := loadbalancer.ServiceWithSettings(topology, regions.ReplicaID{Cluster: "c1", Pool: "bank"}, settings, loadbalancer.Stage{})
		assert.NilError(t, c.WriteLoadBalancer(t.Context(), object, seen))
		live, err := c.clientset.CoreV1().Services(namespace).Get(t.Context(), "bank-0-lb", metav1.GetOptions{})
		assert.NilError(t, err)
		assert.Equal(t, live.Spec.Ports[0].NodePort != 0, mode == "")
		state, _ := loadbalancer.StateOf("c1", "bank", live)
		assert.Assert(t, loadbalancer.Matches(state, settings), "%+v", state)
		seen = &state

		// Another client's edit is drift only if the topology disables the node ports.
		live.Spec.AllocateLoadBalancerNodePorts, live.Spec.Ports[0].NodePort = new(false), 30000
		edited, _ := loadbalancer.StateOf("c1", "bank", live)
		assert.Equal(t, loadbalancer.Matches(edited, settings), mode == "")
	}
}

func TestLoadBalancerHostnamesAreRefreshed(t *testing.T) {
	t.Parallel()
	resolver := staticResolver{}
	cache := &hostCache{resolver: resolver}
	addresses := func() []string {
		all := []regions.LoadBalancerState{{Hostnames: []string{"lb.example.com"}}}
		cache.addAddresses(t.Context(), all)
		return all[0].IPs
	}
	assert.Assert(t, len(addresses()) == 0 && !cache.refresh(t.Context()))
	resolver["lb.example.com"] = "::ffff:10.9.0.1"
	assert.Assert(t, len(addresses()) == 0 && cache.refresh(t.Context()))
	assert.DeepEqual(t, addresses(), []string{"10.9.0.1"})
}

func TestStateStoresLoadBalancerRecord(t *testing.T) {
	t.Parallel()
	data, err := encodeState(regions.StateConfigMap{LoadBalancers: regions.NewLoadBalancerRecord(true)}, nil)
	assert.NilError(t, err)
	assert.Equal(t, data["load-balancers.json"], "{\n \"format_version\": \"1.0\",\n \"required\": true\n}")
	data, err = encodeState(regions.StateConfigMap{}, data)
	assert.NilError(t, err)
	assert.Equal(t, data["load-balancers.json"], "")
}
