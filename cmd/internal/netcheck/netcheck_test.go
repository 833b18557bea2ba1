package netcheck

import (
	"context"
	"encoding/base64"
	"errors"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	batchv1 "k8s.io/api/batch/v1"

	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
)

const (
	inClusterDNS = `dns: {zone: db.internal, publish: [{serve: {inCluster: {image: "example.com/q:1", forwarder: "example.com/dns:1"}}}]}`
	sharedDNS    = `dns: {zone: db.internal, authorities: ["10.0.0.53:53"]}`
	withLB       = `, network: {mode: loadBalancer, loadBalancer: {preset: azure, annotations: {metallb.io/loadBalancerIPs: 10.9.9.9}}}`
)

// failTargets maps the start of a target to the error of connections to it.
func failTargets(errs map[string]string) func(*fakeNetwork) {
	return func(n *fakeNetwork) {
		n.blocked = func(_, target string) string {
			for prefix, err := range errs {
				if strings.HasPrefix(target, prefix) {
					return err
				}
			}
			return ""
		}
	}
}

func blockHairpin(n *fakeNetwork) {
	n.blocked = func(from, target string) string {
		if strings.HasPrefix(target, n.clusters[from].lbAddress) {
			return "i/o timeout"
		}
		return ""
	}
}

func inBothClusters(findings ...string) (out []string) {
	for _, cluster := range []string{"c1/", "c2/"} {
		for _, f := range findings {
			out = append(out, cluster+f)
		}
	}
	return out
}

func TestProbeFindings(t *testing.T) {
	t.Parallel()
	const timeout, unreachable = "i/o timeout", "network failed unreachable"
	notChecked := inBothClusters("network warning not-checked")

	for name, test := range map[string]struct {
		settings string
		edit     func(*fakeNetwork)
		want     []string
	}{
		"flat": {inClusterDNS, func(*fakeNetwork) {}, nil},
		"overlay with routable nodes": {
			inClusterDNS, failTargets(map[string]string{"10.1.": timeout, "10.2.": timeout, "10.102.": "connect: connection refused"}),
			append(inBothClusters(unreachable), "/network-mode failed use-host-network"),
		},
		"overlay without routable nodes": {
			inClusterDNS, failTargets(map[string]string{"10.1.": timeout, "10.2.": timeout, "10.102.": timeout}),
			append(inBothClusters(unreachable), "/network-mode failed use-load-balancer"),
		},
		"private API servers": {
			inClusterDNS, failTargets(map[string]string{"127.": timeout}), inBothClusters("api-servers failed unreachable"),
		},
		"private API servers that no pod uses": {sharedDNS, failTargets(map[string]string{"127.": timeout}), nil},
		"SNAT": {
			inClusterDNS, func(n *fakeNetwork) { n.source = "10.101.0.4" }, inBothClusters("source-address warning source-rewritten"),
		},
		"SNAT with a policy": {
			inClusterDNS, func(n *fakeNetwork) { n.source, n.Topology.Spec.NetworkPolicy = "10.101.0.4", &regions.NetworkPolicy{} },
			inBothClusters("source-address failed source-rewritten"),
		},
		"sidecar": {inClusterDNS, func(n *fakeNetwork) { n.source = "127.0.0.6" }, inBothClusters("source-address warning not-checked")},
		"older image": {
			inClusterDNS, func(n *fakeNetwork) { n.outdated = true },
			inBothClusters("network failed "),
		},
		"load balancers":              {sharedDNS + withLB, func(n *fakeNetwork) { n.source = "10.201.0.9" }, nil},
		"no hairpin":                  {sharedDNS + withLB, blockHairpin, inBothClusters("hairpin failed no-hairpin")},
		"no hairpin, but none needed": {inClusterDNS + withLB, blockHairpin, nil},
		"no load balancer address": {
			inClusterDNS + withLB, func(n *fakeNetwork) { n.clusters["c2"].lbAddress = "" },
			[]string{"c2/network failed load-balancer-unavailable"},
		},
		"Jobs are forbidden":     {inClusterDNS, func(n *fakeNetwork) { n.forbidden = "jobs" }, notChecked},
		"exec is forbidden":      {inClusterDNS, func(n *fakeNetwork) { n.forbidden = "exec" }, notChecked},
		"Services are forbidden": {inClusterDNS + withLB, func(n *fakeNetwork) { n.forbidden = "services" }, notChecked},
		"late targets": {sharedDNS + withLB, func(n *fakeNetwork) {
			tried := map[string]bool{}
			n.blocked = func(from, target string) string {
				if key := from + target; strings.HasPrefix(target, "10.20") && !tried[key] {
					tried[key] = true
					return timeout
				}
				return ""
			}
		}, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNetwork(t, test.settings)
			test.edit(n)
			found, _ := n.runPreflight(t)
			assert.DeepEqual(t, found, test.want)
		})
	}
}

func TestProbeServiceIsSelectedOnlyAfterItsAddressIsAccepted(t *testing.T) {
	t.Parallel()
	n := newFakeNetwork(t, inClusterDNS+withLB)
	n.clusters["c2"].lbAddress = "203.0.113.7"
	found, _ := n.runPreflight(t)
	assert.DeepEqual(t, found, []string{"c2/network failed load-balancer-rejected"})
	assert.Assert(t, n.clusters["c1"].selected && !n.clusters["c2"].selected)
	service, job := n.clusters["c1"].createdService, n.clusters["c1"].createdJobs[0]
	assert.Assert(t, service.Spec.Selector[batchv1.JobNameLabel] != job.Name)
	assert.Assert(t, service.OwnerReferences[0].Name == job.Name && service.OwnerReferences[0].UID == "job-uid")
	assert.DeepEqual(t, service.Labels, map[string]string{"quorate.dev/preflight": "db"})
	assert.DeepEqual(t, service.Annotations, map[string]string{"service.beta.kubernetes.io/azure-load-balancer-internal": "true"})
}

func TestHostNetworkProbesAvoidThePortsOfReplicas(t *testing.T) {
	t.Parallel()
	n := newFakeNetwork(t, inClusterDNS+", network: {mode: hostNetwork}")
	found, sites := n.runPreflight(t, regions.PodState{
		ID: regions.ReplicaID{Cluster: "c2", Pool: "db"}, Phase: "Running", Ready: true, IPs: []string{"10.102.0.8"},
	})
	assert.Assert(t, len(found) == 0, found)
	for name, port := range map[string]int32{"c1": 7000, "c2": spareHostPort} {
		jobs := n.clusters[name].createdJobs
		pod := jobs[0].Spec.Template.Spec
		assert.Assert(t, pod.HostNetwork && pod.Containers[0].Ports[0].ContainerPort == port && pod.NodeSelector["pool"] == "db", name)
		assert.Assert(t, len(jobs) == 2 && !jobs[1].Spec.Template.Spec.HostNetwork, "the API servers are probed from the pod network")
	}
	assert.Equal(t, sites[0].Probe.Paths[0].Target, "10.102.0.8:7000")
	assert.Assert(t, sites[1].Probe.Paths[0].Verified && sites[1].Probe.APIServers[0].Verified)
}

func TestProbesInAFlatNetworkRunOnTheReplicasNodes(t *testing.T) {
	t.Parallel()
	n := newFakeNetwork(t, inClusterDNS)
	n.runPreflight(t)
	for _, c := range n.clusters {
		assert.DeepEqual(t, c.createdJobs[0].Spec.Template.Spec.NodeSelector, map[string]string{"pool": "db"})
	}
}

func TestAPIServerAddressAndCertificate(t *testing.T) {
	t.Parallel()
	n := newFakeNetwork(t, inClusterDNS)
	c, _ := n.Topology.ClusterByName("c2")
	assert.Assert(t, APIServerProblem(n.Clusters["c2"], c, false) != "", "a loopback address")
	for url, valid := range map[string]bool{"https://example.com": true, "https://api.example.org:6443": false} {
		c.APIServer = url
		server, err := findAPIServer(n.Clusters["c2"], c, false)
		assert.NilError(t, err)
		results := []preflight.ProbeResult{
			{Kind: preflight.QueryTCP, Target: server.tcpQuery().Target},
			{
				Kind: preflight.QueryTLS, Target: server.tlsQuery().Target,
				Detail: base64.StdEncoding.EncodeToString(n.clusters["c2"].server.Certificate().Raw),
			},
		}
		path := server.evaluate("c1", results, time.Now())
		assert.Assert(t, path.Verified == valid && path.WrongPeer != valid, "%s: %+v", url, path)
		server.ca = nil
		assert.Assert(t, server.evaluate("c1", results, time.Now()).WrongPeer, "another cluster's CA")
	}
}

func TestCheckHairpin(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		edit func(*fakeNetwork)
		pod  int
		want error
	}{
		"works":       {edit: func(*fakeNetwork) {}},
		"blocked":     {edit: blockHairpin, want: ErrNoHairpin},
		"no backend":  {edit: func(*fakeNetwork) {}, pod: 1, want: ErrNoHairpin},
		"older image": {edit: func(n *fakeNetwork) { n.outdated = true }, want: ErrOutdatedProbe},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := newFakeNetwork(t, sharedDNS+withLB)
			test.edit(n)
			timeout := time.Minute
			if errors.Is(test.want, ErrNoHairpin) { // retried until the deadline
				timeout = 2 * time.Second
			}
			ctx, cancel := context.WithTimeout(t.Context(), timeout)
			defer cancel()
			lb := regions.LoadBalancerState{
				Replica: regions.ReplicaID{Cluster: "c1", Pool: "db", Ordinal: test.pod}, Name: "db-lb", IPs: []string{"10.201.0.9"},
			}
			assert.ErrorIs(t, n.CheckHairpin(ctx, "c1", lb, []int{80, 7000}), test.want)
			assert.Equal(t, n.clusters["c1"].createdJobs[0].Namespace, "db")
			n.assertCleanedUp(t)
		})
	}
}

func TestCheckHairpinStartsNoPodBehindAPublicAddress(t *testing.T) {
	t.Parallel()
	n := newFakeNetwork(t, sharedDNS+withLB)
	err := n.CheckHairpin(t.Context(), "c1", regions.LoadBalancerState{IPs: []string{"203.0.113.7"}}, []int{7000})
	assert.Assert(t, err != nil && len(n.clusters["c1"].createdJobs) == 0)
}
