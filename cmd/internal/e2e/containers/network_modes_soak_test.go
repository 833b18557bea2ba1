//go:build soak

package containers

import (
	"fmt"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/subprocess"
	"quorate.dev/quorate/kustomize/hostnetwork"
	"quorate.dev/quorate/planner/preflight"
)

// The story of TestLoadBalancerLifecycle runs with real MetalLB in layer 2 mode.
func TestLoadBalancerLifecycleWithMetalLB(t *testing.T) {
	d := newNetworkDeployment(t, "metal", "--pod-network", "isolated", "--load-balancer", "metallb")
	d.setNetwork("mode: loadBalancer, loadBalancer: {preset: metallb}")
	d.checkLoadBalancerLifecycle()
}

// A secure etcd runs in the host network of clusters whose nodes are routable and whose pods are not. It is not installed while another
// pod uses one of its ports.
func TestHostNetworkLifecycle(t *testing.T) {
	d := newNetworkDeployment(t, "hosted", "--pod-network", "overlay")
	d.checkFlatModeFailsPreflight(preflight.CodeUseHostNetwork)
	d.setNetwork("mode: hostNetwork")
	d.writeTopology(func(s *topologySettings) {
		s.Crowded = false
		for i, cluster := range d.status.Clusters {
			s.Clusters[i].ExtraFields = "nodeCIDRs: [" + cluster.NodeCIDR + "]"
		}
	})
	d.checkPortConflictIsRefused()
	d.preflightFailures(0, withProbePods)
	d.checkInstall()
	for _, cluster := range clusterNames {
		node, err := d.sandbox.clients[cluster].CoreV1().Nodes().Get(t.Context(), cluster+"-n0", metav1.GetOptions{})
		assert.NilError(t, err)
		assert.Equal(t, d.podIP(cluster), node.Status.Addresses[0].Address)
	}
	c := d.startWorkload()
	c.beginPhase("nothing happens")
	c.waitForWrites(50)
	c.beginPhase("upgrade")
	d.writeTopology(func(s *topologySettings) { s.Version = "v3.7.3" })
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectEtcdVersion("v3.7.3")
	d.checkRegionOutage(c)
	c.beginPhase("after it")
	c.waitForWrites(50)
	assertNoWriteLossOrStall(t, c.stopAndCollectResults(), "upgrade")
}

// checkPortConflictIsRefused temporarily runs a pod on etcd's peer port of the only node in us1.
func (d *networkDeployment) checkPortConflictIsRefused() {
	d.t.Helper()
	pods := d.sandbox.clients["us1"].CoreV1().Pods(metav1.NamespaceDefault)
	_, err := pods.Create(d.t.Context(), &corev1.Pod{ObjectMeta: metav1.ObjectMeta{Name: "other-etcd"}, Spec: corev1.PodSpec{
		NodeName: "us1-n0", HostNetwork: true, TerminationGracePeriodSeconds: new(int64(1)),
		Containers: []corev1.Container{{
			Name: "listener", Image: "quorate.test/quorate:test", Args: []string{"probe", "listen", "--port", "2380"},
			Ports: []corev1.ContainerPort{{ContainerPort: 2380}},
		}},
	}}, metav1.CreateOptions{})
	assert.NilError(d.t, err)
	assert.DeepEqual(d.t, d.preflightFailures(12), map[string][]string{"host-network": {hostnetwork.CodeTooFewNodes}})
	d.expectExit(12, "apply", "--auto-approve")
	assert.Equal(d.t, len(d.containerIDsByReplica()), 0)
	r := d.sandbox.kubectl(d.t, "us1", "delete", "pod", "other-etcd")
	assert.Equal(d.t, r.Code, 0, r.Stderr)
}

// A running etcd on a flat network switches to load balancers and back under write load, without a restart of any member.
func TestNetworkModeSwitch(t *testing.T) {
	d := newNetworkDeployment(t, "switched", "--load-balancer", "simulated")
	selectors := d.auditSelectors()
	d.checkInstall()
	containers := d.containerIDsByReplica()
	c := d.startWorkload()
	c.beginPhase("nothing happens")
	c.waitForWrites(50)

	c.beginPhase("to load balancers")
	d.setNetwork("mode: loadBalancer, loadBalancer: {preset: none}")
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectEmptyPlan()
	addresses := d.loadBalancerAddresses()
	d.expectDNSAnswers(func(cluster string) string { return addresses[cluster+"/"+d.firstServiceName()] })
	d.waitForHealthyMembers()

	c.beginPhase("to flat")
	d.setNetwork("mode: flat, loadBalancer: {preset: none}")
	d.mustRunAndLog("apply", "--auto-approve")
	assert.DeepEqual(t, d.loadBalancerAddresses(), map[string]string{})
	d.writeTopology(func(s *topologySettings) { s.Network = "" })
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectEmptyPlan()
	d.expectDNSAnswers(d.podIP)
	d.waitForHealthyMembers()

	c.beginPhase("after it")
	c.waitForWrites(50)
	assertNoWriteLossOrStall(t, c.stopAndCollectResults(), "to load balancers", "to flat")
	d.expectOnlyTheseTerminated(containers)
	selectors.expect(t, len(clusterNames))
}

// expectDNSAnswers queries the DNS server in eu1 from a pod. It must return the pod IP of the local member, and remoteAddress for the
// members in other clusters.
func (d *networkDeployment) expectDNSAnswers(remoteAddress func(cluster string) string) {
	d.t.Helper()
	d.sandbox.mustRunSandboxCLI(d.t, "load-image", "quorate.test/nslookup:test", binaryPaths.nslookup)
	for _, cluster := range clusterNames {
		want := d.podIP(cluster)
		if cluster != "eu1" {
			want = remoteAddress(cluster)
		}
		assert.Assert(d.t, want != "")
		r := d.sandbox.kubectl(d.t, "eu1", "run", "lookup", "--image=quorate.test/nslookup:test", "--restart=Never", "--",
			"-type=a", d.firstReplicaDNSName(cluster)+".", d.settings.Clusters[0].DNSServer)
		assert.Equal(d.t, r.Code, 0, r.Stderr)
		d.sandbox.kubectl(d.t, "eu1", "wait", "pod/lookup", "--for=jsonpath={.status.phase}=Succeeded") // a failure shows in the log
		answer := d.sandbox.kubectl(d.t, "eu1", "logs", "lookup").Stdout
		assert.Assert(d.t, strings.Contains(answer, "Address: "+want+"\n"), "want %s for the member in %s:\n%s", want, cluster, answer)
		d.sandbox.kubectl(d.t, "eu1", "delete", "pod", "lookup")
	}
}

// With a shared DNS server, replicas reach their own cluster through its load balancers. The installation stops without starting a replica
// if a load balancer is public or does not hairpin, and succeeds after both are fixed.
func TestUnsafeLoadBalancersAreRefused(t *testing.T) {
	d := newNetworkDeployment(t, "shared", "--pod-network", "isolated", "--load-balancer", "simulated")
	selectors := d.auditSelectors()
	d.setNetwork("mode: loadBalancer, loadBalancer: {preset: none}")
	d.useSharedDNSServer()

	d.expectInstallToStop("public address", "public")
	d.writeTopology(func(s *topologySettings) { s.Timeout = "30s" })
	d.expectInstallToStop("hairpinning", "private")
	selectors.expect(t, 0)

	d.configureLoadBalancer("--hairpin")
	d.writeTopology(func(s *topologySettings) { s.Timeout = "" })
	d.checkInstall()
	selectors.expect(t, len(clusterNames))
}

// expectInstallToStop requests an address type in all clusters, and checks that `apply` fails for the reason before it starts a replica.
func (d *networkDeployment) expectInstallToStop(reason, addressType string) {
	d.t.Helper()
	d.writeTopology(func(s *topologySettings) {
		for i := range s.Clusters {
			s.Clusters[i].ExtraFields = requestAddressType(addressType)
		}
	})
	r := subprocess.Run(d.t, d.quorateCommand("apply", "--auto-approve"))
	assert.Assert(d.t, r.Code != 0 && strings.Contains(r.Stderr, reason), "exit %d:\n%s%s", r.Code, r.Stdout, r.Stderr)
	assert.Equal(d.t, len(d.containerIDsByReplica()), 0)
}

// useSharedDNSServer starts a standalone DNS server on a client host, and makes every cluster's DNS forward the zone to it.
func (d *networkDeployment) useSharedDNSServer() {
	d.t.Helper()
	d.sandbox.mustRunSandboxCLI(d.t, "run", "--at", "dns", "--", "true")
	d.readSandboxStatus()
	address := d.status.ClientHosts[len(d.status.ClientHosts)-1].Address + ":53"
	d.writeTopology(func(s *topologySettings) { s.SharedDNS = address })
	for _, client := range d.sandbox.runningClients() {
		configMaps := client.CoreV1().ConfigMaps(metav1.NamespaceSystem)
		configMap, err := configMaps.Get(d.t.Context(), "coredns", metav1.GetOptions{})
		assert.NilError(d.t, err)
		configMap.Data["Corefile"] += fmt.Sprintf("%s.db.example.com:53 {\n    forward . %s\n}\n", d.settings.Name, address)
		_, err = configMaps.Update(d.t.Context(), configMap, metav1.UpdateOptions{})
		assert.NilError(d.t, err)
	}
	server := d.sandbox.startOnExternalHost(d.t, "dns", append([]string{binaryPaths.quorate}, d.quorateArgs("dns", "serve")...)...)
	server.WaitForOutput(d.t, "", d.settings.Name+".db.example.com. at ") // it exits with the sandbox
}
