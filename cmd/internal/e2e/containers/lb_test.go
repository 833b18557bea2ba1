package containers

import (
	"maps"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"quorate.dev/quorate/cmd/internal/e2e/variants"
	"quorate.dev/quorate/planner/preflight"
)

// upgradeTargetDelay is longer than a pod's startup, the soak and a health check together. A run that does not wait for the load balancer
// therefore restarts the next member while the previous one is still unreachable.
const upgradeTargetDelay = 12 * time.Second

// A secure etcd runs in clusters that have identical pod CIDRs and are connected only by simulated load balancers, while a client writes
// continuously. The load balancers of us1 have host names, as on AWS.
func TestLoadBalancerLifecycle(t *testing.T) {
	d := newNetworkDeployment(t, "balanced", "--pod-network", "isolated", "--load-balancer", "simulated")
	d.checkFlatModeFailsPreflight(preflight.CodeUseLoadBalancer)
	d.setNetwork("mode: loadBalancer, loadBalancer: {preset: aws}")
	d.writeTopology(func(s *topologySettings) { s.Clusters[1].ExtraFields = requestAddressType("hostname") })
	d.checkLoadBalancerLifecycle()
}

// checkFlatModeFailsPreflight checks that identical podCIDRs are invalid in flat mode. If the topology omits them, the checks must find the
// overlap and the missing routes, and give the advice.
func (d *networkDeployment) checkFlatModeFailsPreflight(advice string) {
	d.t.Helper()
	d.setNetwork("mode: flat")
	assert.Assert(d.t, cmp.Contains(d.expectExit(10, "preflight").Stderr, "overlapping-pod-cidrs"))
	d.writeTopology(func(s *topologySettings) { s.Unpublished = true })
	defer d.writeTopology(func(s *topologySettings) { s.Unpublished = false })
	failures := d.preflightFailures(12, withProbePods)
	assert.Assert(d.t, len(failures["network"]) > 0, "%v", failures)
	delete(failures, "network") // its codes depend on whether a probe pod has the same IP address as its peer
	assert.DeepEqual(d.t, failures, map[string][]string{"network-mode": {advice}, "pod-addresses": {advice}})
}

func (d *networkDeployment) checkLoadBalancerLifecycle() {
	d.t.Helper()
	selectors := d.auditSelectors()
	d.mustRunAndLog("apply", "--auto-approve")
	d.expectEmptyPlan()
	installed := d.loadBalancerAddresses()
	assert.Equal(d.t, len(installed), len(clusterNames))
	c := d.startWorkload()
	c.beginPhase("nothing happens")
	c.waitForWrites(50)

	d.checkUpgradeBehindLoadBalancers(c)
	d.checkScalingBehindLoadBalancers(c)
	assert.DeepEqual(d.t, d.loadBalancerAddresses(), installed)
	createdServices := len(clusterNames) + 1 // including the added member's
	if variants.All {
		d.checkServiceRecreation(c)
		createdServices++
	}
	selectors.expect(d.t, createdServices)
	if variants.All {
		d.checkRegionOutage(c)
	}
	c.beginPhase("after it")
	c.waitForWrites(50)
	assertNoWriteLossOrStall(d.t, c.stopAndCollectResults())

	d.mustRunAndLog("destroy", "--auto-approve")
	assert.DeepEqual(d.t, d.loadBalancerAddresses(), map[string]string{})
}

// checkUpgradeBehindLoadBalancers checks that two members are never unreachable at the same time.
func (d *networkDeployment) checkUpgradeBehindLoadBalancers(c *workloadClient) {
	d.t.Helper()
	c.beginPhase("upgrade")
	d.writeTopology(func(s *topologySettings) { s.Version = "v3.7.3" })
	caFile, clientCert := c.loadCertificates()
	outages := d.measureOutages(caFile, clientCert, func() {
		d.configureLoadBalancer("--target-delay", upgradeTargetDelay.String())
		d.mustRunAndLog("apply", "--auto-approve")
	})
	d.configureLoadBalancer("--target-delay", "1s")
	longest := map[string]time.Duration{}
	for i, o := range outages {
		d.t.Logf("%s was unreachable from %s for %s", o.cluster, o.from.Format(time.StampMilli), o.to.Sub(o.from))
		longest[o.cluster] = max(longest[o.cluster], o.to.Sub(o.from))
		for _, earlier := range outages[:i] {
			if earlier.to.After(o.from) && o.to.After(o.from) {
				d.t.Errorf("%s and %s were unreachable at the same time, at %s", earlier.cluster, o.cluster, o.from.Format(time.StampMilli))
			}
		}
	}
	for _, cluster := range clusterNames {
		if duration, isSeen := longest[cluster]; !isSeen || d.hasSimulatedLoadBalancer() && duration < upgradeTargetDelay/2 {
			d.t.Errorf("the probes missed the restart in %s: its longest outage was %s", cluster, duration)
		}
	}
	d.expectEtcdVersion("v3.7.3")
}

// checkScalingBehindLoadBalancers adds a member with its Service, and removes both again.
func (d *networkDeployment) checkScalingBehindLoadBalancers(c *workloadClient) {
	d.t.Helper()
	added := "us1/" + d.settings.Name + "-1"
	d.applyMembershipChange(c, "scale up", nil, func(s *topologySettings) { s.Survives, s.Clusters[1].Replicas = "none", 2 })
	addresses := d.loadBalancerAddresses()
	assert.Assert(d.t, addresses[added+"-lb"] != "", "the Services are %v", slices.Sorted(maps.Keys(addresses)))
	d.applyMembershipChange(c, "scale down", []string{added}, func(s *topologySettings) {
		s.Survives, s.Clusters[1].Replicas = "region", 1
	})
}

// checkServiceRecreation deletes a Service. `apply` must recreate it without restarting a member, and the peers must find its new address.
func (d *networkDeployment) checkServiceRecreation(c *workloadClient) {
	d.t.Helper()
	c.beginPhase("a Service is deleted")
	service := "eu1/" + d.firstServiceName()
	previousAddress, containers := d.loadBalancerAddresses()[service], d.containerIDsByReplica()
	assert.NilError(d.t, d.sandbox.clients["eu1"].CoreV1().Services(d.settings.Name).Delete(d.t.Context(), d.firstServiceName(),
		metav1.DeleteOptions{}))
	d.mustRunAndLog("apply", "--auto-approve") // usually starts while the finalizer still holds the Service
	address := d.loadBalancerAddresses()[service]
	assert.Assert(d.t, address != "" && (address != previousAddress || !d.hasSimulatedLoadBalancer()), "%q, previously %q", address,
		previousAddress)
	d.waitForHealthyMembers()
	d.expectOnlyTheseTerminated(containers)
	c.waitForWrites(20)
}

// checkRegionOutage stops ap1. The other two members must keep their quorum through the load balancers, and ap1 must rejoin.
func (d *networkDeployment) checkRegionOutage(c *workloadClient) {
	d.t.Helper()
	c.beginPhase("a region is lost")
	d.sandbox.mustRunSandboxCLI(d.t, "stop", "ap1")
	c.waitForWrites(50)
	d.sandbox.mustRunSandboxCLI(d.t, "start", "ap1")
	d.waitForHealthyMembers()
	d.expectEmptyPlan()
}
