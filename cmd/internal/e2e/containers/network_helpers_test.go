package containers

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/watch"
	toolscache "k8s.io/client-go/tools/cache"
	watchtools "k8s.io/client-go/tools/watch"

	"quorate.dev/quorate/planner/preflight"
)

// networkDeployment is a secure etcd in a sandbox of its own, because the pod network and the load balancer are properties of a sandbox.
type networkDeployment struct {
	*etcdDeployment
	status sandboxStatus
}

// sandboxStatus is part of the output of `sandbox status`.
type sandboxStatus struct {
	Network  string
	Clusters []struct {
		NodeCIDR string `json:"node_cidr"`
	}
	ClientHosts  []struct{ Name, Address string } `json:"outside"`
	LoadBalancer struct {
		Kind      string
		DNSServer string `json:"dns_server"`
	} `json:"load_balancer"`
}

// newNetworkDeployment starts a sandbox and writes a flat topology. quorate runs on a client host, which resolves the load balancers' host
// names and has no route out of the sandbox.
func newNetworkDeployment(t *testing.T, name string, upFlags ...string) *networkDeployment {
	t.Helper()
	skipUnlessConfigured(t)
	stopSharedSandbox() // two sandboxes overload a small machine
	sandbox := newContainerSandbox(name)
	t.Cleanup(sandbox.stop)
	assert.NilError(t, sandbox.startClusters(upFlags...))
	d := &networkDeployment{etcdDeployment: newEtcdDeploymentIn(t, sandbox, name)}
	d.clientHost = "admin"
	d.readSandboxStatus()
	d.writeTopology(func(s *topologySettings) { s.Secure, s.Crowded, s.Canary = true, true, "1s" })
	return d
}

func (d *networkDeployment) readSandboxStatus() {
	d.t.Helper()
	assert.NilError(d.t, json.Unmarshal([]byte(d.sandbox.mustRunSandboxCLI(d.t, "status", "--output", "json")), &d.status))
}

// setNetwork writes spec.network with the given fields, and declares the sandbox's addresses as private.
func (d *networkDeployment) setNetwork(fields string) {
	d.t.Helper()
	d.writeTopology(func(s *topologySettings) {
		s.Network = fmt.Sprintf("{%s, addresses: {privateCIDRs: [%s]}}", fields, d.status.Network)
	})
}

func (d *networkDeployment) hasSimulatedLoadBalancer() bool {
	return d.status.LoadBalancer.Kind == "simulated"
}

// configureLoadBalancer changes the settings of the simulated load balancer. MetalLB has no such settings.
func (d *networkDeployment) configureLoadBalancer(flags ...string) {
	d.t.Helper()
	if d.hasSimulatedLoadBalancer() {
		d.sandbox.mustRunSandboxCLI(d.t, append([]string{"load-balancer", "set"}, flags...)...)
	}
}

// requestAddressType returns the cluster fields that make the simulated load balancer report a private, public or hostname address.
func requestAddressType(addressType string) string {
	return "loadBalancer: {annotations: {sandbox.quorate.dev/load-balancer-address: " + addressType + "}}"
}

// withProbePods makes `quorate preflight` test the network from inside the clusters.
const withProbePods = "--probe-image=quorate.test/quorate:test"

// preflightFailures runs the preflight checks, and returns the sorted codes of the failures by check.
func (d *networkDeployment) preflightFailures(exitCode int, flags ...string) map[string][]string {
	d.t.Helper()
	var report struct{ Findings []preflight.Finding }
	out := d.expectExit(exitCode, append([]string{"preflight", "--output", "json"}, flags...)...).Stdout
	assert.NilError(d.t, json.Unmarshal([]byte(out), &report), out)
	failures := map[string][]string{}
	for _, f := range report.Findings {
		if f.Level == preflight.Failed {
			failures[f.Check] = slices.Compact(slices.Sorted(slices.Values(append(failures[f.Check], f.Code))))
		}
	}
	return failures
}

// loadBalancerAddresses returns the IP address or host name of every Service of type LoadBalancer, by cluster/name.
func (d *networkDeployment) loadBalancerAddresses() map[string]string {
	d.t.Helper()
	addresses := map[string]string{}
	for cluster, client := range d.sandbox.runningClients() {
		services, err := client.CoreV1().Services("").List(d.t.Context(), metav1.ListOptions{})
		assert.NilError(d.t, err)
		for _, service := range services.Items {
			if service.Spec.Type == corev1.ServiceTypeLoadBalancer {
				addresses[cluster+"/"+service.Name] = ingressAddress(&service)
			}
		}
	}
	return addresses
}

func ingressAddress(service *corev1.Service) string {
	for _, ingress := range service.Status.LoadBalancer.Ingress {
		return ingress.IP + ingress.Hostname
	}
	return ""
}

func (d *networkDeployment) firstServiceName() string { return d.firstPodName() + "-lb" }

// selectorAudit counts the Services of type LoadBalancer that ever selected a pod, by UID.
type selectorAudit struct {
	mu                   sync.Mutex
	selecting, premature map[string]bool // premature: before the Service had an address
}

// auditSelectors watches every version of every Service in the deployment's namespace until the test finishes.
func (d *networkDeployment) auditSelectors() *selectorAudit {
	d.t.Helper()
	audit := &selectorAudit{selecting: map[string]bool{}, premature: map[string]bool{}}
	for cluster, client := range d.sandbox.runningClients() {
		services := client.CoreV1().Services(d.settings.Name)
		list, err := services.List(d.t.Context(), metav1.ListOptions{})
		assert.NilError(d.t, err)
		watcher, err := watchtools.NewRetryWatcherWithContext(d.t.Context(), list.ResourceVersion, &toolscache.ListWatch{
			WatchFuncWithContext: func(ctx context.Context, o metav1.ListOptions) (watch.Interface, error) {
				return services.Watch(ctx, o)
			},
		})
		assert.NilError(d.t, err)
		go func() {
			for event := range watcher.ResultChan() {
				if service, ok := event.Object.(*corev1.Service); ok && event.Type != watch.Deleted {
					audit.record(cluster, service)
				}
			}
		}()
	}
	return audit
}

func (a *selectorAudit) record(cluster string, service *corev1.Service) {
	if service.Spec.Type != corev1.ServiceTypeLoadBalancer || service.Spec.Selector["statefulset.kubernetes.io/pod-name"] == "" {
		return
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	id := fmt.Sprintf("%s/%s (%s)", cluster, service.Name, service.UID)
	a.selecting[id] = true
	if ingressAddress(service) == "" {
		a.premature[id] = true
	}
}

// expect checks that exactly count Services have selected a pod, and none of them before it had an address.
func (a *selectorAudit) expect(t *testing.T, count int) {
	t.Helper()
	a.mu.Lock()
	defer a.mu.Unlock()
	assert.Check(t, len(a.selecting) == count, "Services that selected a pod: %v, want %d", a.selecting, count)
	assert.Check(t, len(a.premature) == 0, "Services selected a pod before they had an address: %v", a.premature)
}

// outage is a period in which a member was certainly unreachable: from the end of the first failed probe to the start of the last. Slow
// probes therefore shorten an outage, and cannot make two outages overlap.
type outage struct {
	cluster  string
	from, to time.Time
}

// measureOutages calls run, and meanwhile opens TLS connections to each cluster's first member through its load balancer. It does not use
// quorate's DNS servers. After run, it waits until all members are reachable.
func (d *networkDeployment) measureOutages(caFile string, clientCert tls.Certificate, run func()) []outage {
	d.t.Helper()
	var mu sync.Mutex
	var outages []outage
	var probes sync.WaitGroup
	ctx, cancel := context.WithCancel(d.t.Context())
	defer cancel()
	finished := make(chan struct{})
	addresses := d.loadBalancerAddresses()
	for _, cluster := range clusterNames {
		dialer, address := d.newMemberDialer(cluster, caFile, clientCert), addresses[cluster+"/"+d.firstServiceName()]+":2379"
		eventually(d.t, cluster+" is reachable through its load balancer", func() string {
			if err := handshake(ctx, dialer, address); err != nil {
				return err.Error()
			}
			return ""
		})
		probes.Go(func() {
			found := probeUntilFinished(ctx, finished, cluster, func() error { return handshake(ctx, dialer, address) })
			mu.Lock()
			defer mu.Unlock()
			outages = append(outages, found...)
		})
	}
	run()
	close(finished)
	defer time.AfterFunc(waitTimeout, cancel).Stop()
	probes.Wait()
	assert.NilError(d.t, ctx.Err(), "a member is still unreachable")
	slices.SortFunc(outages, func(a, b outage) int { return a.from.Compare(b.from) })
	return outages
}

// probeUntilFinished probes until finished is closed and a probe succeeds, or ctx is done.
func probeUntilFinished(ctx context.Context, finished <-chan struct{}, cluster string, probe func() error) []outage {
	var outages []outage
	for isDown := false; ctx.Err() == nil; time.Sleep(200 * time.Millisecond) {
		started := time.Now()
		err := probe()
		switch {
		case err != nil && isDown:
			outages[len(outages)-1].to = started
		case err != nil:
			now := time.Now()
			outages = append(outages, outage{cluster, now, now})
		}
		isDown = err != nil
		select {
		case <-finished:
			if !isDown {
				return outages
			}
		default:
		}
	}
	return outages
}

// newMemberDialer returns a dialer that verifies the certificate of a cluster's first member, and resolves names only in the sandbox.
func (d *networkDeployment) newMemberDialer(cluster, caFile string, clientCert tls.Certificate) *tls.Dialer {
	d.t.Helper()
	ca, err := os.ReadFile(caFile)
	assert.NilError(d.t, err)
	roots := x509.NewCertPool()
	assert.Assert(d.t, roots.AppendCertsFromPEM(ca))
	resolver := &net.Resolver{PreferGo: true, Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, network, d.status.LoadBalancer.DNSServer+":53")
	}}
	return &tls.Dialer{
		NetDialer: &net.Dialer{Timeout: 5 * time.Second, Resolver: resolver},
		Config:    &tls.Config{RootCAs: roots, ServerName: d.firstReplicaDNSName(cluster), Certificates: []tls.Certificate{clientCert}},
	}
}

func handshake(ctx context.Context, dialer *tls.Dialer, address string) error {
	conn, err := dialer.DialContext(ctx, "tcp", address)
	if err == nil {
		_ = conn.Close()
	}
	return err
}

// loadCertificates returns the client's CA file and its own certificate.
func (c *workloadClient) loadCertificates() (string, tls.Certificate) {
	c.t.Helper()
	pair, err := tls.LoadX509KeyPair(filepath.Join(c.dir, "client.witness.crt"), filepath.Join(c.dir, "client.witness.key"))
	assert.NilError(c.t, err)
	return filepath.Join(c.dir, "ca.crt"), pair
}

// waitForHealthyMembers waits until every cluster's first member can reach those of all clusters by DNS name.
func (d *networkDeployment) waitForHealthyMembers() {
	d.t.Helper()
	for _, cluster := range clusterNames {
		eventually(d.t, cluster+" reaches all members", func() string { return d.describeUnhealthyMember(cluster) })
	}
}

func (d *networkDeployment) expectEtcdVersion(version string) {
	d.t.Helper()
	for replica := range d.containerIDsByReplica() {
		cluster, name, _ := strings.Cut(replica, "/")
		pod, err := d.sandbox.clients[cluster].CoreV1().Pods(d.settings.Name).Get(d.t.Context(), name, metav1.GetOptions{})
		assert.NilError(d.t, err)
		assert.Equal(d.t, pod.Spec.Containers[0].Image, "quorate.test/etcd:"+version)
	}
}
