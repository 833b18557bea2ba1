package serve_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	mdns "github.com/miekg/dns"
	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/kubernetes"
	clienttesting "k8s.io/client-go/testing"

	"quorate.dev/quorate/dns"
	"quorate.dev/quorate/dns/serve"
	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/loadbalancer"
)

func loadBalancerTopology() *regions.Topology {
	t := bankTopology()
	t.Spec.Network = regions.Network{Mode: regions.NetworkLoadBalancer, LoadBalancer: &regions.LoadBalancer{Preset: "metallb"}}
	for _, r := range t.Spec.Regions {
		r.Clusters[0].Namespace = testNamespace
		t.Spec.Rollout.Order = append(t.Spec.Rollout.Order, r.Name)
	}
	return t
}

// newBalancerService returns the Service that a run creates for a replica. address is an IP address or a host name.
func newBalancerService(t *testing.T, id regions.ReplicaID, stage loadbalancer.Stage, address string) *corev1.Service {
	t.Helper()
	service := &corev1.Service{}
	object := loadbalancer.Service(loadBalancerTopology(), id, []int{26257}, stage)
	assert.NilError(t, runtime.DefaultUnstructuredConverter.FromUnstructured(object, service))
	service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{IP: address}}
	if _, err := netip.ParseAddr(address); err != nil {
		service.Status.LoadBalancer.Ingress = []corev1.LoadBalancerIngress{{Hostname: address}}
	}
	return service
}

func (c *fakeCluster) putService(t *testing.T, service *corev1.Service) {
	t.Helper()
	api := c.client.CoreV1().Services(testNamespace)
	_, err := api.Create(t.Context(), service, metav1.CreateOptions{})
	if apierrors.IsAlreadyExists(err) {
		_, err = api.Update(t.Context(), service, metav1.UpdateOptions{})
	}
	assert.NilError(t, err)
}

func (c *fakeCluster) publishBalancer(t *testing.T, ordinal int, address string) {
	t.Helper()
	c.putService(t, newBalancerService(t, replicaID(c.name, ordinal), loadbalancer.Stage{SelectsPod: true, Published: true}, address))
}

// forbidServices must be called before the cluster is watched.
func (c *fakeCluster) forbidServices() {
	err := apierrors.NewForbidden(corev1.Resource("services"), "", errors.New("no Role"))
	c.client.PrependReactor("list", "services", func(clienttesting.Action) (bool, runtime.Object, error) { return true, nil, err })
	c.client.PrependWatchReactor("services", func(clienttesting.Action) (bool, watch.Interface, error) { return true, nil, err })
}

func (c *fakeCluster) countServiceRequests() int {
	return len(lists.Filter(c.client.Actions(), func(a clienttesting.Action) bool { return a.GetResource().Resource == "services" }))
}

// fakeResolver fails for names without addresses.
type fakeResolver struct{ addresses sync.Map }

func (r *fakeResolver) set(host string, addresses ...string) {
	r.addresses.Store(host+".", lists.Map(addresses, netip.MustParseAddr))
}

func (r *fakeResolver) LookupNetIP(_ context.Context, _, host string) ([]netip.Addr, error) {
	stored, _ := r.addresses.Load(host)
	if addresses, _ := stored.([]netip.Addr); len(addresses) > 0 {
		return addresses, nil
	}
	return nil, errors.New("server misbehaving")
}

func loadBalancerConfig(clusters ...*fakeCluster) serve.Config {
	return serve.Config{
		Topology: loadBalancerTopology(), Slots: []regions.ReplicaID{replicaID("use1", 1)}, Ports: []dns.Port{{Name: "sql", Number: 26257}},
		Sources: lists.Map(clusters, (*fakeCluster).asSource), Resolver: &fakeResolver{}, Now: time.Now,
	}
}

// startInBubble runs a server without sockets in a synctest bubble.
func startInBubble(t *testing.T, c serve.Config) (server *serve.Server, stop func()) {
	t.Helper()
	server, err := serve.New(t.Context(), c)
	assert.NilError(t, err)
	stop = sync.OnceFunc(runInBackground(t, server))
	t.Cleanup(stop)
	synctest.Wait()
	return server, stop
}

// assertAnswer waits until the bubble is idle, and checks the rcode and the A records of a name in the zone.
func assertAnswer(t *testing.T, server *serve.Server, name, want string) {
	t.Helper()
	synctest.Wait()
	reply := server.Zone().Answer(newQuery(name+"."+zoneOrigin, mdns.TypeA), serve.UDP)
	got := lists.Map(reply.Answer, func(rr mdns.RR) string { return rr.(*mdns.A).A.String() })
	slices.Sort(got)
	assert.Equal(t, fmt.Sprint(mdns.RcodeToString[reply.Rcode], got), want, name)
}

func TestEachViewerGetsItsOwnAddresses(t *testing.T) {
	for viewer, want := range map[string][2]string{"": {"10.9.1.0", "10.9.2.0"}, "use1": {"10.1.0.4", "10.9.2.0"}} {
		use1, euw1 := newFakeClusterPair(t)
		use1.publishBalancer(t, 0, "10.9.1.0")
		euw1.publishBalancer(t, 0, "nlb.example")
		config, resolver := loadBalancerConfig(use1, euw1), &fakeResolver{}
		resolver.set("nlb.example", "10.9.2.0")
		config.LocalCluster, config.Resolver = viewer, resolver
		server, address := startSyncedServer(t, config)
		hasHostAddress := func(s dns.RecordSet) bool { return slices.Contains(s.Values, "10.9.2.0") }
		assert.Assert(t, slices.ContainsFunc(server.Zone().Records(), hasHostAddress), "synced before the host name was resolved")
		for i, names := range [][]string{{"bank-0.use1", "use1", "us-east1"}, {"bank-0.euw1", "euw1", "europe-west1"}} {
			for _, name := range names {
				assertEventuallyResolves(t, address, name+"."+zoneOrigin, "NOERROR["+want[i]+"]")
			}
		}
		if viewer == "" {
			addresses := lists.FlatMap(server.EndpointsSeenFrom("euw1"), func(e dns.Endpoint) []string { return e.IPs })
			assert.DeepEqual(t, addresses, []string{"10.9.1.0", "10.2.0.4"})
		}
	}
}

func TestRecordsFollowServiceLifecycle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		use1, euw1 := newFakeClusterPair(t)
		use1.addEndpoints(t, "slice", newSliceEndpoint("bank-1", "c", "10.1.0.5"))
		server, _ := startInBubble(t, loadBalancerConfig(use1, euw1))
		id := replicaID("use1", 1)
		use1.putService(t, newBalancerService(t, id, loadbalancer.Stage{SelectsPod: true}, "10.9.1.1"))
		assertAnswer(t, server, "use1", "NOERROR[10.1.0.4 10.1.0.5]")

		use1.publishBalancer(t, 1, "10.9.1.1") // a mode switch flips one replica
		assertAnswer(t, server, "use1", "NOERROR[10.1.0.4 10.9.1.1]")

		use1.updateSlice(t, newEndpointSlice("slice", "bank-headless", newSliceEndpoint("bank-0", "a", "10.1.0.4")))
		assertAnswer(t, server, "bank-1.use1", "NOERROR[10.9.1.1]")
		assertAnswer(t, server, "join-0", "NOERROR[10.9.1.1]")
		assertAnswer(t, server, "use1", "NOERROR[10.1.0.4]")
		assertAnswer(t, server, "us-east1", "NOERROR[10.1.0.4]")
		srv := server.Zone().Answer(newQuery("_sql._tcp.us-east1."+zoneOrigin, mdns.TypeSRV), serve.UDP)
		assert.Equal(t, len(srv.Answer), 1, "a replica without a pod is not an SRV target")

		terminating := newBalancerService(t, id, loadbalancer.Stage{SelectsPod: true, Published: true}, "10.9.1.1")
		terminating.DeletionTimestamp = &metav1.Time{Time: time.Now()}
		use1.putService(t, terminating)
		assertAnswer(t, server, "bank-1.use1", "NOERROR[10.9.1.1]")
		assert.NilError(t, use1.client.CoreV1().Services(testNamespace).Delete(t.Context(), terminating.Name, metav1.DeleteOptions{}))
		assertAnswer(t, server, "bank-1.use1", "NOERROR[]")

		use1.putService(t, newBalancerService(t, id, loadbalancer.Stage{Published: true}, "10.9.1.2"))
		assertAnswer(t, server, "bank-1.use1", "NOERROR[]") // the new address has not been accepted
		use1.publishBalancer(t, 1, "10.9.1.2")
		assertAnswer(t, server, "bank-1.use1", "NOERROR[10.9.1.2]")
	})
}

func TestOtherServicesAreIgnored(t *testing.T) {
	for name, change := range map[string]func(*corev1.Service){
		"another deployment": func(s *corev1.Service) { s.Labels[loadbalancer.DeploymentLabel] = "shop" },
		"a user's copy":      func(s *corev1.Service) { s.Name = "copy" },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				use1, euw1 := newFakeClusterPair(t)
				server, _ := startInBubble(t, loadBalancerConfig(use1, euw1))
				service := newBalancerService(t, replicaID("use1", 0), loadbalancer.Stage{SelectsPod: true, Published: true}, "10.9.1.0")
				change(service)
				use1.putService(t, service)
				assertAnswer(t, server, "bank-0.use1", "NOERROR[10.1.0.4]")
			})
		})
	}
}

func TestHostnamesAreRefreshedAndSurviveFailures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		use1, euw1 := newFakeClusterPair(t)
		euw1.publishBalancer(t, 0, "nlb.example")
		config, resolver := loadBalancerConfig(use1, euw1), &fakeResolver{}
		config.Resolver = resolver
		server, _ := startInBubble(t, config)
		assertAnswer(t, server, "bank-0.euw1", "NOERROR[]")
		for _, step := range []struct {
			resolves []string
			want     string
		}{
			{[]string{"10.9.2.1", "::ffff:10.9.2.2"}, "NOERROR[10.9.2.1 10.9.2.2]"},
			{[]string{"10.9.2.3"}, "NOERROR[10.9.2.3]"},
			{nil, "NOERROR[10.9.2.3]"},
		} {
			resolver.set("nlb.example", step.resolves...)
			time.Sleep(time.Minute)
			assertAnswer(t, server, "bank-0.euw1", step.want)
		}
	})
}

func TestPodIPsAreNotServedUntilServicesAreKnown(t *testing.T) {
	use1, euw1 := newFakeClusterPair(t)
	euw1.forbidServices()
	server := runServerUntil(t, loadBalancerConfig(use1, euw1), func(s *serve.Server) bool {
		view, _ := s.View()
		status := s.Status()[0]
		return len(view.Unread) == 1 && status.LoadBalancersUnknown && apierrors.IsForbidden(status.Err)
	})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	assert.Assert(t, apierrors.IsForbidden(server.WaitSynced(ctx)))
	assert.Assert(t, !server.Synced("euw1"))
	assert.Equal(t, server.Zone().Answer(newQuery("bank-0.euw1."+zoneOrigin, mdns.TypeA), serve.UDP).Rcode, mdns.RcodeServerFailure)
}

func TestServicesAreWatchedOnlyWhileTheTopologyNeedsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		use1, euw1 := newFakeClusterPair(t)
		euw1.publishBalancer(t, 0, "10.9.2.0")
		euw1.client.ClearActions()
		config := loadBalancerConfig(use1, euw1)
		config.Topology, config.LocalCluster = bankTopology(), "use1"
		server, _ := startInBubble(t, config)
		assertAnswer(t, server, "bank-0.euw1", "NOERROR[10.2.0.4]")
		assert.Equal(t, len(server.FindStaleClusters(t.Context())), 0)
		assert.Equal(t, euw1.countServiceRequests(), 0)

		assert.NilError(t, server.SetTopology(loadBalancerTopology()))
		assertAnswer(t, server, "bank-0.euw1", "NOERROR[10.9.2.0]")
		assert.Equal(t, use1.countServiceRequests(), 0, "the local cluster's load balancers are irrelevant")

		assert.NilError(t, server.SetTopology(bankTopology()))
		assertAnswer(t, server, "bank-0.euw1", "NOERROR[10.2.0.4]")
	})
}

func TestLaggingServiceWatchIsStale(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		use1, euw1 := newFakeClusterPair(t)
		euw1.client.PrependWatchReactor("services", func(clienttesting.Action) (bool, watch.Interface, error) {
			return true, watch.NewRaceFreeFake(), nil
		})
		server, _ := startInBubble(t, loadBalancerConfig(use1, euw1))
		use1.publishBalancer(t, 0, "10.9.1.0")
		euw1.publishBalancer(t, 0, "10.9.2.0")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		assert.DeepEqual(t, server.FindStaleClusters(ctx), []string{"euw1"})
	})
}

// disconnectedCluster has no client. In a bubble, a failing client would make client-go's error throttle sleep until the real date.
type disconnectedCluster struct{}

func (disconnectedCluster) Client() (kubernetes.Interface, <-chan struct{}, error) {
	return nil, nil, errClusterDown
}

func configWithUnreachableClusters(t *testing.T) serve.Config {
	t.Helper()
	config := loadBalancerConfig(newFakeClusterPair(t))
	for i := range config.Sources {
		config.Sources[i].Client, config.Sources[i].Connector = nil, disconnectedCluster{}
	}
	return config
}

func TestRestartWithUnreachableLoadBalancers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		use1, euw1 := newFakeClusterPair(t)
		use1.publishBalancer(t, 0, "10.9.1.0")
		euw1.publishBalancer(t, 0, "nlb.example")
		config, resolver, shared := loadBalancerConfig(use1, euw1), &fakeResolver{}, &fakeSharedState{}
		resolver.set("nlb.example", "10.9.2.0")
		config.Resolver, config.Shared = resolver, shared
		_, stop := startInBubble(t, config)
		time.Sleep(5 * time.Minute)
		stop()
		assert.Equal(t, shared.writes, 1, "an unchanged state is not written again")

		for _, tt := range []struct {
			topology           *regions.Topology
			viewer, use1, euw1 string
		}{
			{loadBalancerTopology(), "", "10.9.1.0", "10.9.2.0"},
			{loadBalancerTopology(), "euw1", "10.9.1.0", "10.2.0.4"},
			{bankTopology(), "", "10.1.0.4", "10.2.0.4"},
		} {
			state := &memoryState{data: shared.data}
			for range 2 { // the second server reads what the first one saved
				config := configWithUnreachableClusters(t)
				config.Topology, config.LocalCluster, config.State = tt.topology, tt.viewer, state
				server, stop := startInBubble(t, config)
				assertAnswer(t, server, "bank-0.use1", "NOERROR["+tt.use1+"]")
				assertAnswer(t, server, "bank-0.euw1", "NOERROR["+tt.euw1+"]")
				stop()
			}
		}
	})
}

func TestSavedStateFormats(t *testing.T) {
	const cluster = `{"deployment":"bank","zone":"bank.db.example.com.","kept":"2000-01-01T00:00:00Z","serial":946684800,"clusters":[` +
		`{"name":"euw1","region":"europe-west1","namespace":"bank","services":{"bank":"bank-headless"},"known":"2000-01-01T00:00:00Z",` +
		`"pods":[{"pool":"bank","ordinal":0,"uid":"b","ips":["10.2.0.4"],"sequence":1}]`
	const balancers = `,"load_balancers":{"known":"2000-01-01T00:00:00Z","services":[{"pool":"bank","ordinal":0,"ips":["10.9.2.0"],` +
		`"hostnames":["nlb.example"],"selects_pod":true,"published":true}],"hosts":{"nlb.example":["10.9.2.1"]}}`
	for name, tt := range map[string]struct {
		version, state string
		topology       *regions.Topology
		want           string
	}{
		"1.2, flat":           {"1.2", cluster + "}]}", bankTopology(), "NOERROR[10.2.0.4]"},
		"1.2, load balancers": {"1.2", cluster + "}]}", loadBalancerTopology(), "SERVFAIL[]"},
		"1.3, load balancers": {"1.3", cluster + balancers + "}]}", loadBalancerTopology(), "NOERROR[10.9.2.0 10.9.2.1]"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				config := configWithUnreachableClusters(t)
				config.Topology, config.State = tt.topology, &memoryState{
					data: fmt.Appendf(nil, `{"format_version":%q,"sha256":"%x","state":%s}`, tt.version, sha256.Sum256([]byte(tt.state)),
						tt.state),
				}
				server, _ := startInBubble(t, config)
				assertAnswer(t, server, "bank-0.euw1", tt.want)
			})
		})
	}
}

// A run accepts only the IP address of such an entry. Its host name may resolve to other addresses, including public ones.
func TestHostnameBesideAnAddressIsIgnored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		use1, euw1 := newFakeClusterPair(t)
		service := newBalancerService(t, replicaID("euw1", 0), loadbalancer.Stage{SelectsPod: true, Published: true}, "10.9.2.0")
		service.Status.LoadBalancer.Ingress[0].Hostname = "lb.example"
		euw1.putService(t, service)
		config, resolver := loadBalancerConfig(use1, euw1), &fakeResolver{}
		resolver.set("lb.example", "203.0.113.7")
		config.Resolver = resolver
		server, _ := startInBubble(t, config)
		assertAnswer(t, server, "bank-0.euw1", "NOERROR[10.9.2.0]")
	})
}
