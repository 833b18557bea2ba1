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
	"k8s.io/client-go/kubernetes/fake"
	clienttesting "k8s.io/client-go/testing"

	"quorate.dev/quorate/dns/serve"
)

const namespace = "bank"

// cluster is an in-memory API server that can be made unreachable.
type cluster struct {
	name   string
	client *fake.Clientset
	down   atomic.Bool
	// streams receives each watch opened after useManualWatchEvents.
	streams chan *watch.RaceFreeFakeWatcher
}

var errDown = errors.New("connection refused by the test")

func newCluster(t *testing.T, name string) *cluster {
	t.Helper()
	c := &cluster{name: name, client: fake.NewClientset(), streams: make(chan *watch.RaceFreeFakeWatcher, 100)}
	c.client.PrependReactor("list", "endpointslices", func(clienttesting.Action) (bool, runtime.Object, error) {
		if c.down.Load() {
			return true, nil, errDown
		}
		return false, nil, nil
	})
	c.client.PrependWatchReactor("endpointslices", func(clienttesting.Action) (bool, watch.Interface, error) {
		if c.down.Load() {
			return true, nil, errDown
		}
		return false, nil, nil
	})
	return c
}

// bothClusters returns the clusters of bankTopology, with one pod each.
func bothClusters(t *testing.T) (use1, euw1 *cluster) {
	t.Helper()
	use1, euw1 = newCluster(t, "use1"), newCluster(t, "euw1")
	use1.put(t, "slice", slicePod("bank-0", "a", "10.1.0.4"))
	euw1.put(t, "slice", slicePod("bank-0", "b", "10.2.0.4"))
	return use1, euw1
}

// cuttable lets the test send watch events and stop watches itself.
func (c *cluster) cuttable() {
	c.client.PrependWatchReactor("endpointslices", func(clienttesting.Action) (bool, watch.Interface, error) {
		if c.down.Load() {
			return true, nil, errDown
		}
		stream := watch.NewRaceFreeFake()
		c.streams <- stream
		return true, stream, nil
	})
}

func (c *cluster) source() serve.Source {
	return serve.Source{Cluster: c.name, Namespace: namespace, Client: c.client, Services: map[string]string{"bank": "bank-headless"}}
}

func slicePod(pod, uid string, ips ...string) discoveryv1.Endpoint {
	return discoveryv1.Endpoint{
		Addresses: ips, Hostname: &pod,
		TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: pod, UID: types.UID(uid)},
	}
}

func terminating(e discoveryv1.Endpoint) discoveryv1.Endpoint {
	yes := true
	e.Conditions.Terminating = &yes
	return e
}

func newSlice(name, service string, endpoints ...discoveryv1.Endpoint) *discoveryv1.EndpointSlice {
	family := discoveryv1.AddressTypeIPv4
	for _, e := range endpoints {
		if strings.Contains(e.Addresses[0], ":") {
			family = discoveryv1.AddressTypeIPv6
		}
	}
	return &discoveryv1.EndpointSlice{
		ObjectMeta:  metav1.ObjectMeta{Namespace: namespace, Name: name, Labels: map[string]string{discoveryv1.LabelServiceName: service}},
		AddressType: family, Endpoints: endpoints,
	}
}

// put adds endpoints to a slice of the governing Service, creating the slice if necessary.
func (c *cluster) put(t *testing.T, name string, endpoints ...discoveryv1.Endpoint) {
	t.Helper()
	api := c.client.DiscoveryV1().EndpointSlices(namespace)
	slice, err := api.Get(t.Context(), name, metav1.GetOptions{})
	if apierrors.IsNotFound(err) {
		_, err = api.Create(t.Context(), newSlice(name, "bank-headless", endpoints...), metav1.CreateOptions{})
	} else if err == nil {
		slice.Endpoints = append(slice.Endpoints, endpoints...)
		_, err = api.Update(t.Context(), slice, metav1.UpdateOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func (c *cluster) set(t *testing.T, slice *discoveryv1.EndpointSlice) {
	t.Helper()
	if _, err := c.client.DiscoveryV1().EndpointSlices(namespace).Update(t.Context(), slice, metav1.UpdateOptions{}); err != nil {
		t.Fatal(err)
	}
}

func TestSourceFollows(t *testing.T) {
	use1 := newCluster(t, "use1")
	use1.put(t, "four", slicePod("bank-0", "a", "10.1.0.4"))
	_, address := startSynced(t, serve.Config{Topology: bank(), Sources: []serve.Source{use1.source()}})
	const replica = "bank-0.use1." + origin
	eventually(t, address, replica, "NOERROR[10.1.0.4]")
	use1.put(t, "six", slicePod("bank-0", "a", "fd00::4"))
	eventually(t, address, replica, "NOERROR[10.1.0.4 fd00::4]")
	use1.set(t, newSlice("four", "bank-headless", terminating(slicePod("bank-0", "a", "10.1.0.4"))))
	eventually(t, address, replica, "NOERROR[10.1.0.4 fd00::4]")
	use1.put(t, "later", slicePod("bank-0", "new", "10.1.0.9"), slicePod("bank-1", "b", "10.1.0.5"))
	eventually(t, address, replica, "NOERROR[10.1.0.9]")
	eventually(t, address, "us-east1."+origin, "NOERROR[10.1.0.5 10.1.0.9]")
	if err := use1.client.DiscoveryV1().EndpointSlices(namespace).Delete(t.Context(), "later", metav1.DeleteOptions{}); err != nil {
		t.Fatal(err)
	}
	eventually(t, address, "bank-1.use1."+origin, "NOERROR[]")
	eventually(t, address, replica, "NOERROR[10.1.0.4 fd00::4]")
}

func TestSourceIgnores(t *testing.T) {
	use1 := newCluster(t, "use1")
	nameless := slicePod("bank-1", "b", "10.1.0.5")
	nameless.Hostname = nil // falls back to the pod name
	other := slicePod("bank-0", "x", "10.9.0.1")
	web := slicePod("web-0", "w", "10.9.0.2")
	padded := slicePod("bank-00", "z", "10.9.0.3")
	external := slicePod("bank-0", "e", "bank.example.org")
	use1.put(t, "ours", slicePod("bank-0", "a", "10.1.0.4"), nameless, web, padded)
	foreign := newSlice("other", "other-service", other)
	names := newSlice("names", "bank-headless", external)
	names.AddressType = discoveryv1.AddressTypeFQDN
	for _, s := range []*discoveryv1.EndpointSlice{foreign, names} {
		if _, err := use1.client.DiscoveryV1().EndpointSlices(namespace).Create(t.Context(), s, metav1.CreateOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	_, address := startSynced(t, serve.Config{Topology: bank(), Sources: []serve.Source{use1.source()}})
	// The fake watch ignores label selectors, so the server receives this event.
	foreign.Endpoints[0].Addresses = []string{"10.9.0.9"}
	use1.set(t, foreign)
	use1.put(t, "last", slicePod("bank-2", "c", "10.1.0.6"))
	eventually(t, address, "us-east1."+origin, "NOERROR[10.1.0.4 10.1.0.5 10.1.0.6]")
}

// Other clusters are still served, WaitSynced names the unsynced cluster, and it is served once it recovers.
func TestNeverReadIsServfail(t *testing.T) {
	use1, euw1 := newCluster(t, "use1"), newCluster(t, "euw1")
	use1.put(t, "s", slicePod("bank-0", "a", "10.1.0.4"))
	euw1.put(t, "s", slicePod("bank-0", "c", "10.2.0.4"))
	euw1.down.Store(true)
	server, address := start(t, serve.Config{Topology: bank(), Sources: []serve.Source{use1.source(), euw1.source()}})
	eventually(t, address, "bank-0.use1."+origin, "NOERROR[10.1.0.4]")
	eventually(t, address, "bank-0.euw1."+origin, "SERVFAIL[]")
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	err := server.WaitSynced(ctx)
	if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, errDown) {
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
	eventually(t, address, "bank-0.euw1."+origin, "NOERROR[10.2.0.4]")
}

// The status reports the outage, and a change made during it is picked up afterwards.
func TestUnreachableKeepsItsNames(t *testing.T) {
	use1 := newCluster(t, "use1")
	use1.cuttable()
	use1.put(t, "s", slicePod("bank-0", "a", "10.1.0.4"))
	server, address := startSynced(t, serve.Config{Topology: bank(), Sources: []serve.Source{use1.source()}})
	const replica = "bank-0.use1." + origin
	eventually(t, address, replica, "NOERROR[10.1.0.4]")
	stream := <-use1.streams // wait for the watch, which starts after the list
	use1.down.Store(true)
	cut := time.Now()
	stream.Stop()
	waitStatus(t, server, "unreachable", func(s serve.SourceStatus) bool { return errors.Is(s.Err, errDown) && s.Synced && s.Pods == 1 })
	eventually(t, address, replica, "NOERROR[10.1.0.4]")
	use1.set(t, newSlice("s", "bank-headless", slicePod("bank-0", "b", "10.1.0.9")))
	use1.down.Store(false)
	eventually(t, address, replica, "NOERROR[10.1.0.9]")
	waitStatus(t, server, "watched again", func(s serve.SourceStatus) bool { return s.Err == nil && s.LastContact.After(cut) })
}

func waitStatus(t *testing.T, server *serve.Server, what string, ok func(serve.SourceStatus) bool) {
	t.Helper()
	waitFor(t, "the status "+what, func() bool {
		status := server.Status()
		return len(status) == 1 && ok(status[0])
	})
}

func TestLatency(t *testing.T) {
	use1 := newCluster(t, "use1")
	use1.put(t, "s", slicePod("bank-0", "uid", "10.1.0.1"))
	_, address := startSynced(t, serve.Config{Topology: bank(), Sources: []serve.Source{use1.source()}})
	var took []time.Duration
	for i := 2; i < 30; i++ {
		ip := fmt.Sprintf("10.1.0.%d", i)
		changed := time.Now()
		use1.set(t, newSlice("s", "bank-headless", slicePod("bank-0", fmt.Sprint("uid", i), ip)))
		eventually(t, address, "bank-0.use1."+origin, "NOERROR["+ip+"]")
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
