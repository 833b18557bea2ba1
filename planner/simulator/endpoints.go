package simulator

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"time"

	"quorate.dev/quorate/planner/database/endpoints"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/certificates"
)

// proxyStartTime is how long the proxies' Deployment takes to roll out.
const proxyStartTime = 15 * time.Second

// fakeProxies are the proxies of one cluster. They reach the leader, and load each file when the kubelet has updated it.
type fakeProxies struct {
	template               map[string]any
	ready                  []string
	updating               bool
	rollouts               int
	configuration, trusted string // checksums
	// edit changes a report.
	edit func(string) (string, error)
}

func (c *fakeCluster) proxyDeployment() map[string]any {
	for ref, object := range c.objects {
		if ref.IsBuiltinKind("Deployment") && endpoints.IsProxyObject(c.sim.topology, ref) {
			return object
		}
	}
	return nil
}

// reconcileProxies follows every write of the proxies' objects or of the certificates.
func (c *fakeCluster) reconcileProxies() {
	deployment := c.proxyDeployment()
	if deployment == nil {
		return
	}
	p := &c.proxies
	load := func() {
		p.configuration = endpoints.DesiredConfiguration(c.sim.topology, slices.Collect(maps.Values(c.objects)))
		if c.certificates != nil {
			p.trusted = endpoints.Checksum(c.certificates.Trusted)
		}
	}
	if template := podTemplateOf(deployment); !reflect.DeepEqual(template, p.template) {
		p.template, p.updating = template, true
		c.runAfter(proxyStartTime, func() {
			p.rollouts++
			p.ready, p.updating = []string{fmt.Sprint("proxy-a", p.rollouts), fmt.Sprint("proxy-b", p.rollouts)}, false
			load()
		})
	}
	c.runAfter(configMapSyncDelay, load)
}

func (c *fakeCluster) proxiesState() *regions.ProxiesState {
	switch p := c.proxies; {
	case c.sim.topology.Spec.Endpoints == nil:
		return nil
	case c.proxyDeployment() == nil:
		return &regions.ProxiesState{Pending: "the Deployment does not exist"}
	case p.updating:
		return &regions.ProxiesState{Exists: true, Desired: 2, Ready: p.ready, Updating: true, Pending: "0 of 2 replicas are updated"}
	default:
		return &regions.ProxiesState{Exists: true, Desired: 2, Ready: p.ready}
	}
}

type proxiesPort struct{ *simulatedRun }

func (p proxiesPort) Report(ctx context.Context, cluster, pod string) (report string, err error) {
	if _, err = p.Observe(ctx, cluster); err == nil {
		p.sim.readLocked(func() { report, err = p.sim.proxyReport(ctx, cluster, pod) })
	}
	return report, err
}

// proxyReport requires f.mu.
func (f *Simulator) proxyReport(_ context.Context, cluster, _ string) (string, error) {
	proxies := f.clusters[cluster].proxies
	report := "format 1\nconfiguration " + proxies.configuration + "\ntrusted " + cmp.Or(proxies.trusted, "none") + "\nwrite leader\n"
	if proxies.edit != nil {
		return proxies.edit(report)
	}
	return report, nil
}

// checkProxiesTrust checks, after a cluster gets new certificates, that the running proxies have not been left with an earlier CA bundle.
func (f *Simulator) checkProxiesTrust(changed string) {
	issued := f.clusters[changed].certificates
	if certificates.RotationPhase(issued.Generation) != certificates.PhaseReissue {
		return
	}
	for _, c := range f.clusters {
		if len(c.proxies.ready) > 0 && c.proxyDeployment() != nil && c.proxies.trusted != endpoints.Checksum(c.certificates.Trusted) {
			f.reportViolation("%s has certificates from a CA that the proxies in %s have not loaded", changed, c.name)
		}
	}
}
