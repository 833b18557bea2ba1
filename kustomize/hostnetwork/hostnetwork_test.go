package hostnetwork

import (
	"fmt"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"
	"gotest.tools/v3/assert"

	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

const statefulSet = `{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {template: {metadata: {labels: {app: db}}, spec: {
  hostNetwork: true, dnsPolicy: None, containers: [{name: db, args: [start], env: [], ports: [{containerPort: 2379}]}]}}}}`

func decodeObject(t *testing.T, text string) (object map[string]any) {
	t.Helper()
	assert.NilError(t, yaml.Unmarshal([]byte(text), &object))
	return object
}

// fixture has two clusters, each with two replicas and three nodes.
type fixture struct {
	topology *regions.Topology
	clusters []Cluster
}

func newFixture(t *testing.T) *fixture {
	t.Helper()
	topology, problems := load.Parse([]byte(`{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: {
  profile: generic, base: ./base, network: {mode: hostNetwork},
  dns: {zone: db.internal, publish: [{serve: {inCluster: {image: "example.com/quorate:1", forwarder: "example.com/dns:1"}}}]}, regions: [
    {name: r1, clusters: [{name: c1, replicas: 2, podCIDRs: [10.1.0.0/16], nodeCIDRs: [10.101.0.0/16], dnsServers: [10.96.0.53]}]},
    {name: r2, clusters: [{name: c2, replicas: 2, podCIDRs: [10.1.0.0/16], nodeCIDRs: [10.102.0.0/16], dnsServers: [10.96.0.53]}]}]}}`), "")
	assert.Assert(t, len(problems.Errors()) == 0, problems)
	f := &fixture{topology: topology}
	for c := 1; c <= 2; c++ {
		state := &regions.HostNetworkState{}
		for n := 1; n <= 3; n++ {
			state.Nodes = append(state.Nodes, regions.HostNode{
				Name: fmt.Sprint("n", n), Pools: []string{"db"}, HostPorts: map[string]string{"2379/UDP": "other/pod"},
				Addresses: regions.NodeAddresses{InternalIPs: []string{fmt.Sprintf("10.10%d.0.%d", c, n)}, KubeletPort: 10250},
			})
		}
		f.clusters = append(f.clusters, Cluster{
			Name: fmt.Sprint("c", c), State: state, Objects: []map[string]any{decodeObject(t, statefulSet)},
		})
	}
	return f
}

func (f *fixture) node(n int) *regions.HostNode { return &f.clusters[1].State.Nodes[n] }

func (f *fixture) spec() *regions.Cluster { return &f.topology.Spec.Regions[1].Clusters[0] }

func (f *fixture) allowPublicAddresses() {
	f.topology.Spec.TLS.Mode = regions.TLSBuiltin
	f.topology.Spec.Network.Addresses = &regions.AddressPolicy{Public: regions.PublicAddressesAllowed}
}

// check returns the codes of the findings, with an exclamation mark for those that block.
func (f *fixture) check(t *testing.T) string {
	t.Helper()
	var out []string
	for _, finding := range Check(f.topology, f.clusters) {
		assert.Assert(t, finding.Cluster == "c2" && finding.Hint != "", "%+v", finding)
		if finding.Blocking {
			finding.Code += "!"
		}
		out = append(out, finding.Code)
	}
	return strings.Join(out, " ")
}

func TestNodeFindings(t *testing.T) {
	t.Parallel()
	public := []string{"203.0.113.7"}
	takePort := func(f *fixture, n int) { f.node(n).HostPorts["2379/TCP"] = "other/etcd" }
	for name, test := range map[string]struct {
		edit func(*fixture)
		want string
	}{
		"no problem":             {func(*fixture) {}, ""},
		"public ExternalIP":      {func(f *fixture) { f.node(0).Addresses.ExternalIPs = public }, "public-node-address!"},
		"private ExternalIP":     {func(f *fixture) { f.node(0).Addresses.ExternalIPs = []string{"10.102.0.1"} }, ""},
		"public, but ineligible": {func(f *fixture) { f.node(0).Addresses.ExternalIPs, f.node(0).Pools = public, nil }, ""},
		"public, but allowed": {
			func(f *fixture) { f.node(0).Addresses.ExternalIPs = public; f.allowPublicAddresses() }, "public-node-address",
		},
		"global IPv6 InternalIP": {
			func(f *fixture) { f.node(0).Addresses.InternalIPs = []string{"10.102.0.1", "2001:db8::1"} }, "public-node-address!",
		},
		"nodes forbidden": {
			func(f *fixture) { f.clusters[1].State = &regions.HostNetworkState{NodesForbidden: true} }, "nodes-not-checked!",
		},
		"nodes forbidden, public allowed": {
			func(f *fixture) {
				f.clusters[1].State = &regions.HostNetworkState{NodesForbidden: true}
				f.allowPublicAddresses()
			},
			"nodes-not-checked",
		},
		"pods forbidden":      {func(f *fixture) { f.clusters[1].State.PodsError = "forbidden" }, "host-ports-not-checked"},
		"baseline namespace":  {func(f *fixture) { f.clusters[1].State.PodSecurityLevel = "baseline" }, "host-network-pod-security!"},
		"control plane":       {func(f *fixture) { f.node(0).ControlPlane = true }, "host-port-conflict!"},
		"kubelet port":        {func(f *fixture) { f.node(0).Addresses.KubeletPort = 2379 }, "host-port-conflict!"},
		"spare node is taken": {func(f *fixture) { takePort(f, 0) }, "host-port-conflict"},
		"two nodes are taken": {func(f *fixture) { takePort(f, 0); takePort(f, 1) }, "host-port-conflict host-network-too-few-nodes!"},
		"replica's node is taken": {func(f *fixture) {
			takePort(f, 0)
			f.clusters[1].Replicas = []regions.PodState{{ID: regions.ReplicaID{Pool: "db"}, Node: "n1"}}
		}, "host-port-conflict!"},
		"two pools with one port":  {func(f *fixture) { f.addPool(t, "2379") }, "host-network-too-few-nodes!"},
		"two pools with two ports": {func(f *fixture) { f.addPool(t, "2380") }, ""},
		"outside nodeCIDRs":        {func(f *fixture) { f.node(0).Addresses.InternalIPs = []string{"10.103.0.1"} }, "node-outside-cidrs!"},
		"shared subnet":            {func(f *fixture) { f.spec().NodeCIDRs = []string{"10.0.0.0/8"} }, "node-addresses-overlap"},
		"duplicate address": {func(f *fixture) {
			f.spec().NodeCIDRs, f.node(0).Addresses.InternalIPs = []string{"10.0.0.0/8"}, []string{"10.101.0.2"}
		}, "node-addresses-overlap!"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			test.edit(f)
			assert.Equal(t, f.check(t), test.want)
		})
	}
}

func (f *fixture) addPool(t *testing.T, port string) {
	t.Helper()
	f.spec().Replicas, f.spec().Pools = 0, map[string]int{"db": 2, "extra": 2}
	text := strings.NewReplacer("metadata: {name: db}", "metadata: {name: extra}", "2379", port).Replace(statefulSet)
	f.clusters[1].Objects = append(f.clusters[1].Objects, decodeObject(t, text))
	for n := range 3 {
		f.node(n).Pools = []string{"db", "extra"}
	}
}

func TestManifestFindings(t *testing.T) {
	t.Parallel()
	const policy = `{apiVersion: networking.k8s.io/v1, kind: NetworkPolicy, metadata: {name: p},
  spec: {podSelector: {matchLabels: {app: %s}}}}`
	for name, test := range map[string]struct {
		replace      []string
		object, want string
	}{
		"disabled":       {replace: []string{"hostNetwork: true", "hostNetwork: false"}, want: "host-network-overridden!"},
		"node resolver":  {replace: []string{"None", "ClusterFirst"}, want: "host-network-overridden!"},
		"kube-proxy":     {replace: []string{"2379", "10256"}, want: "host-port-conflict!"},
		"no ports":       {replace: []string{"{containerPort: 2379}", ""}, want: "host-ports-undeclared"},
		"variable":       {replace: []string{"[start]", `["--id=${HOSTNAME##*-}"]`}, want: "host-network-hostname"},
		"command":        {replace: []string{"[start]", `["--name=$(hostname -s)"]`}, want: "host-network-hostname"},
		"other variable": {replace: []string{"[start]", `["--hostname=$(HOSTNAME_SUFFIX)"]`}},
		"own variable": {replace: []string{
			"[start]", `["$(HOSTNAME)"]`, "env: []", "env: [{name: HOSTNAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}]",
		}},
		"policy":       {object: fmt.Sprintf(policy, "db"), want: "host-network-policy"},
		"other policy": {object: fmt.Sprintf(policy, "web")},
		"namespace": {
			object: `{apiVersion: v1, kind: Namespace, metadata: {name: db, labels: {pod-security.kubernetes.io/enforce: restricted}}}`,
			want:   "host-network-pod-security!",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			c := &f.clusters[1]
			c.State, c.Objects = nil, []map[string]any{decodeObject(t, strings.NewReplacer(test.replace...).Replace(statefulSet))}
			if test.object != "" {
				c.Objects = append(c.Objects, decodeObject(t, test.object))
			}
			assert.Equal(t, f.check(t), test.want)
		})
	}
}

func TestValidateWarnsOnceAndOnlyInHostNetworkMode(t *testing.T) {
	t.Parallel()
	f := newFixture(t)
	f.topology.Spec.PodSecurity = regions.PodSecurityRestricted
	built := map[string][]map[string]any{"c1": f.clusters[0].Objects, "c2": f.clusters[1].Objects}
	warnings := manifest.HostNetworkWarnings(f.topology, built)
	assert.Assert(t, len(warnings) == 1 && warnings[0].Code == load.CodeHostNetworkNotRestricted, warnings)
	f.topology.Spec.Network.Mode = regions.NetworkFlat
	assert.Equal(t, len(manifest.HostNetworkWarnings(f.topology, built)), 0)
}
