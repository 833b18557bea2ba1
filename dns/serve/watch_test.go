package serve_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	clienttesting "k8s.io/client-go/testing"

	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/regions/kube/kubefake"
)

const testNamespace = "bank"

// fakeCluster is an in-memory API server that can be made unreachable.
type fakeCluster struct {
	name   string
	client *kubefake.Clientset
	down   atomic.Bool
	// streams receives each watch opened after useManualWatchEvents.
	streams chan *watch.RaceFreeFakeWatcher
}

var errClusterDown = errors.New("connection refused by the test")

func newFakeCluster(t *testing.T, name string) *fakeCluster {
	t.Helper()
	c := &fakeCluster{name: name, client: kubefake.NewClientset(), streams: make(chan *watch.RaceFreeFakeWatcher, 100)}
	c.client.PrependReactor("list", "endpointslices", func(clienttesting.Action) (bool, runtime.Object, error) {
		if c.down.Load() {
			return true, nil, errClusterDown
		}
		return false, nil, nil
	})
	c.client.PrependWatchReactor("endpointslices", func(clienttesting.Action) (bool, watch.Interface, error) {
		if c.down.Load() {
			return true, nil, errClusterDown
		}
		return false, nil, nil
	})
	return c
}

// newFakeClusterPair returns the clusters of bankTopology, with one pod each.
func newFakeClusterPair(t *testing.T) (use1, euw1 *fakeCluster) {
	t.Helper()
	use1, euw1 = newFakeCluster(t, "use1"), newFakeCluster(t, "euw1")
	use1.addEndpoints(t, "slice", newSliceEndpoint("bank-0", "a", "10.1.0.4"))
	euw1.addEndpoints(t, "slice", newSliceEndpoint("bank-0", "b", "10.2.0.4"))
	return use1, euw1
}

// useManualWatchEvents lets the test send watch events and stop watches itself.
func (c *fakeCluster) useManualWatchEvents() {
	c.client.PrependWatchReactor("endpointslices", func(clienttesting.Action) (bool, watch.Interface, error) {
		if c.down.Load() {
			return true, nil, errClusterDown
		}
		stream := watch.NewRaceFreeFake()
		c.streams <- stream
		return true, stream, nil
	})
}

func (c *fakeCluster) asSource() serve.Source {
	return serve.Source{Cluster: c.name, Namespace: testNamespace, Client: c.client, Services: map[string]string{"bank": "bank-headless"}}
}

func newSliceEndpoint(pod, uid string, ips ...string) discoveryv1.Endpoint {
	return discoveryv1.Endpoint{
		Addresses: ips, Hostname: &pod,
		TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: pod, UID: types.UID(uid)},
	}
}

func asTerminating(e discoveryv1.Endpoint) discoveryv1.Endpoint {
	yes := true
	e.Conditions.Terminating = &yes
	return e
}

func newEndpointSlice(name, service string, endpoints ...discoveryv1.Endpoint) *discoveryv1.EndpointSlice {
	family := discoveryv1.AddressTypeIPv4
	for _, e := range endpoints {
		if strings.Contains(e.Addresses[0], ":") {
			family = discoveryv1.AddressTypeIPv6
		}
	}
	return &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{
			Namespace: testNamespace, Name: name,
			Labels: map[string]string{discoveryv1.LabelServiceName: service},
		},
		AddressType: family, Endpoints: endpoints,
	}
}

// addEndpoints adds endpoints to a slice of the governing Service, creating the slice if necessary.
func (c *fakeCluster) addEndpoints(t *testing.T, name string, endpoints ...discoveryv1.Endpoint) {
	t.Helper()
	api := c.client.DiscoveryV1().EndpointSlices(testNamespace)
	slice, err := api.Get(t.Context(), name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		_, err = api.Create(t.Context(), newEndpointSlice(name, "bank-headless", endpoints...), metav1.CreateOptions{})
	} else if err == nil {
		slice.Endpoints = append(slice.Endpoints, endpoints...)
		_, err = api.Update(t.Context(), slice, metav1.UpdateOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (c *fakeCluster) updateSlice(t *testing.T, slice *discoveryv1.EndpointSlice) {
	t.Helper()
	if _, err := c.client.DiscoveryV1().EndpointSlices(testNamespace).Update(t.Context(), slice, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
}

func TestRecordsFollowPodLifecycle(t *testing.T) {
	use1 := newFakeCluster(t, "use1")
	use1.addEndpoints(t, "four", newSliceEndpoint("bank-0", "a", "10.1.0.4"))
	_, address := startSyncedServer(t, serve.Config{Topology: bankTopology(), Sources: []serve.Source{use1.asSource()}})
	const replica = "bank-0.use1." + zoneOrigin
	assertEventuallyResolves(t, address, replica, "NOERROR[10.1.0.4]")
	use1.addEndpoints(t, "six", newSliceEndpoint("bank-0", "a", "fd00::4"))
	assertEventuallyResolves(t, address, replica, "NOERROR[10.1.0.4 fd00::4]")
	use1.updateSlice(t, newEndpointSlice("four", "bank-headless", asTerminating(newSliceEndpoint("bank-0", "a", "10.1.0.4"))))
	assertEventuallyResolves(t, address, replica, "NOERROR[10.1.0.4 fd00::4]")
	use1.addEndpoints(t, "later", newSliceEndpoint("bank-0", "new", "10.1.0.9"), newSliceEndpoint("bank-1", "b", "10.1.0.5"))
	assertEventuallyResolves(t, address, replica, "NOERROR[10.1.0.9]")
	assertEventuallyResolves(t, address, "us-east1."+zoneOrigin, "NOERROR[10.1.0.5 10.1.0.9]")
	if err := use1.client.DiscoveryV1().EndpointSlices(testNamespace).Delete(t.Context(), "later", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	assertEventuallyResolves(t, address, "bank-1.use1."+zoneOrigin, "NOERROR[]")
	assertEventuallyResolves(t, address, replica, "NOERROR[10.1.0.4 fd00::4]")
}

func TestIgnoresEndpointsOfNonReplicas(t *testing.T) {
	use1 := newFakeCluster(t, "use1")
	nameless := newSliceEndpoint("bank-1", "b", "10.1.0.5")
	nameless.Hostname = nil // falls back to the pod name
	other := newSliceEndpoint("bank-0", "x", "10.9.0.1")
	web := newSliceEndpoint("web-0", "w", "10.9.0.2")
	padded := newSliceEndpoint("bank-00", "z", "10.9.0.3")
	external := newSliceEndpoint("bank-0", "e", "bank.example.org")
	use1.addEndpoints(t, "ours", newSliceEndpoint("bank-0", "a", "10.1.0.4"), nameless, web, padded)
	foreign := newEndpointSlice("other", "other-service", other)
	names := newEndpointSlice("names", "bank-headless", external)
	names.AddressType = discoveryv1.AddressTypeFQDN
	for _, s := range []*discoveryv1.EndpointSlice{foreign, names} {
		if _, err := use1.client.DiscoveryV1().EndpointSlices(testNamespace).Create(t.Context(), s, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	_, address := startSyncedServer(t, serve.Config{Topology: bankTopology(), Sources: []serve.Source{use1.asSource()}})
	// The fake watch ignores label selectors, so the server receives this event.
	foreign.Endpoints[0].Addresses = []string{"10.9.0.9"}
	use1.updateSlice(t, foreign)
	use1.addEndpoints(t, "last", newSliceEndpoint("bank-2", "c", "10.1.0.6"))
	assertEventuallyResolves(t, address, "us-east1."+zoneOrigin, "NOERROR[10.1.0.4 10.1.0.5 10.1.0.6]")
}

// Other clusters are still served, WaitSynced names the unsynced cluster, and it is served once it recovers.
func TestUnsyncedClusterReturnsServfail(t *testing.T) {
	use1, euw1 := newFakeCluster(t, "use1"), newFakeCluster(t, "euw1")
	use1.addEndpoints(t, "s", newSliceEndpoint("bank-0", "a", "10.1.0.4"))
	euw1.addEndpoints(t, "s", newSliceEndpoint("bank-0", "c", "10.2.0.4"))
	euw1.down.Store(true)
	server, address := startServer(t, serve.Config{Topology: bankTopology(), Sources: []serve.Source{use1.asSource(), euw1.asSource()}})
	assertEventuallyResolves(t, address, "bank-0.use1."+zoneOrigin, "NOERROR[10.1.0.4]")
	assertEventuallyResolves(t, address, "bank-0.euw1."+zoneOrigin, "SERVFAIL[]")
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	err := server.WaitSynced(ctx)
	if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, errClusterDown) {
		t.Fatalf("WaitSynced: got %v, want the deadline and its reason", err)
	}
	for _, want := range []string{"bank.db.example.com", "cluster euw1", "namespace bank"} {
		if !strings.Contains(err.Error(), want) {
			t.Errorf("WaitSynced does not name %q: %v", want, err)
		}
	}
	if strings.Contains(err.Error(), "cluster use1") {
		t.Errorf("WaitSynced names a cluster that is read: %v", err)
	}
	euw1.down.Store(false)
	if err := server.WaitSynced(t.Context()); err != nil {
		t.Fatal(err)
	}
	assertEventuallyResolves(t, address, "bank-0.euw1."+zoneOrigin, "NOERROR[10.2.0.4]")
}

// The status reports the outage, and a change made during it is picked up afterwards.
func TestUnreachableClusterKeepsItsRecords(t *testing.T) {
	use1 := newFakeCluster(t, "use1")
	use1.useManualWatchEvents()
	use1.addEndpoints(t, "s", newSliceEndpoint("bank-0", "a", "10.1.0.4"))
	server, address := startSyncedServer(t, serve.Config{Topology: bankTopology(), Sources: []serve.Source{use1.asSource()}})
	const replica = "bank-0.use1." + zoneOrigin
	assertEventuallyResolves(t, address, replica, "NOERROR[10.1.0.4]")
	stream := <-use1.streams // wait for the watch, which starts after the list
	use1.down.Store(true)
	outageStart := time.Now()
	stream.Stop()
	waitForSourceStatus(t, server, "unreachable", func(s serve.SourceStatus) bool {
		return errors.Is(s.Err, errClusterDown) &&
			s.Synced && s.Pods == 1
	})
	assertEventuallyResolves(t, address, replica, "NOERROR[10.1.0.4]")
	use1.updateSlice(t, newEndpointSlice("s", "bank-headless", newSliceEndpoint("bank-0", "b", "10.1.0.9")))
	use1.down.Store(false)
	assertEventuallyResolves(t, address, replica, "NOERROR[10.1.0.9]")
	waitForSourceStatus(t, server, "watched again", func(s serve.SourceStatus) bool {
		return s.Err == nil &&
			s.LastContact.After(outageStart)
	})
}

func waitForSourceStatus(t *testing.T, server *serve.Server, description string, ok func(serve.SourceStatus) bool) {
	t.Helper()
	waitForCondition(t, "the status "+description, func() bool {
		status := server.Status()
		return len(status) == 1 && ok(status[0])
	})
}

func TestEndpointChangeToAnswerLatency(t *testing.T) {
	use1 := newFakeCluster(t, "use1")
	use1.addEndpoints(t, "s", newSliceEndpoint("bank-0", "uid", "10.1.0.1"))
	_, address := startSyncedServer(t, serve.Config{Topology: bankTopology(), Sources: []serve.Source{use1.asSource()}})
	var took []time.Duration
	for i := 2; i < 30; i++ {
		ip := fmt.Sprintf("10.1.0.%d", i)
		changed := time.Now()
		use1.updateSlice(t, newEndpointSlice("s", "bank-headless", newSliceEndpoint("bank-0", fmt.Sprint("uid", i), ip)))
		assertEventuallyResolves(t, address, "bank-0.use1."+zoneOrigin, "NOERROR["+ip+"]")
		took = append(took, time.Since(changed))
	}
	slices.Sort(took)
	median := took[len(took)/2]
	t.Logf("of %d changes: median %v, slowest %v", len(took), median, took[len(took)-1])
	// This takes milliseconds on an idle machine. The median tolerates a busy one, and still exposes a delay in the server.
	if median > 250*time.Millisecond {
		t.Errorf("half of the changes took more than %v to be answered", median)
	}
}
