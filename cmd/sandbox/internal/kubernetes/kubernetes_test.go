//go:build linux

package kubernetes

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"sigs.k8s.io/yaml"

	"quorate.dev/quorate/cmd/sandbox/internal/binaries"
	"quorate.dev/quorate/cmd/sandbox/internal/credentials"
	"quorate.dev/quorate/cmd/sandbox/internal/hosts"
	"quorate.dev/quorate/cmd/sandbox/internal/state"
)

// newTestCluster returns the second cluster of a sandbox with two nodes per cluster, and generates its credentials.
func newTestCluster(t *testing.T, changes ...func(*state.Spec)) Cluster {
	t.Helper()
	root := t.TempDir()
	dir, err := state.Paths{Cache: root, Sandboxes: root}.SandboxDir("s")
	if err != nil {
		t.Fatal(err)
	}
	spec := &state.Spec{
		Name: "s", Runtime: state.RuntimeContainers, Nodes: 2, Network: "198.18.0.0/18", FeatureGates: "MaxUnavailableStatefulSet=false",
		Clusters: []state.Cluster{
			{Name: "use1", Region: "us-east1", Zones: []string{"b", "c"}, ServiceCIDR: "198.18.1.0/24"},
			{Name: "euw1", Region: "europe-west1", Zones: []string{"d"}, ServiceCIDR: "198.18.2.0/24"},
		},
	}
	for _, change := range changes {
		change(spec)
	}
	layout, err := hosts.NewLayout(spec)
	if err != nil {
		t.Fatal(err)
	}
	c := Cluster{
		Sandbox: spec, Index: 1, Dir: dir, Binaries: binaries.Set{Dir: "/cache/bin/set"}, Layout: layout,
		PodCgroupRoot: func(host string) string { return "/group/" + host },
	}
	if err := credentials.Ensure(dir.CredentialsDir("euw1"), "euw1", c.CertificateSubjects(), time.Now()); err != nil {
		t.Fatal(err)
	}
	return c
}

func readRenderedYAML(t *testing.T, c Cluster, host, file string) map[string]any {
	t.Helper()
	data, err := os.ReadFile(filepath.Join(c.hostConfigDir(host), file))
	if err != nil {
		t.Fatal(err)
	}
	var document map[string]any
	if err := yaml.UnmarshalStrict(data, &document); err != nil {
		t.Fatalf("%s: %v\n%s", file, err, data)
	}
	return document
}

func TestConfigureNodeHost(t *testing.T) {
	c := newTestCluster(t)
	host, err := c.Layout.FindHost("euw1-n1", hosts.Node)
	if err != nil {
		t.Fatal(err)
	}
	config, err := c.ConfigureHost(host)
	if err != nil {
		t.Fatal(err)
	}
	var names []string
	for _, component := range config.Components {
		names = append(names, component.Name)
	}
	if !slices.Equal(names, []string{"containerd", "kubelet", "kube-proxy"}) || !config.IPForward || len(config.Sysctls) == 0 {
		t.Errorf("described as %+v", config)
	}
	kubelet := readRenderedYAML(t, c, "euw1-n1", "kubelet.yaml")
	for key, want := range map[string]any{
		"cgroupRoot": "/group/euw1-n1", "failCgroupV1": false, "containerRuntimeEndpoint": "unix://" + ContainerdSocket,
	} {
		if kubelet[key] != want {
			t.Errorf("kubelet: %s is %v, want %v", key, kubelet[key], want)
		}
	}
	if dns, ok := kubelet["clusterDNS"].([]any); !ok || len(dns) != 1 || dns[0] != "198.18.2.10" {
		t.Errorf("clusterDNS %v", kubelet["clusterDNS"])
	}
	if proxy := readRenderedYAML(t, c, "euw1-n1", "kube-proxy.yaml"); proxy["mode"] != "nftables" ||
		proxy["clusterCIDR"] != "198.18.16.0/21" {
		t.Errorf("kube-proxy: %v", proxy)
	}
	if network, err := json.Marshal(readRenderedYAML(t, c, "euw1-n1", "cni/pods.conflist")); err != nil ||
		!strings.Contains(string(network), `"subnet":"198.18.17.0/24"`) {
		t.Errorf("network: %s, %v", network, err)
	}
}

// The dual-stack and NetworkPolicy settings reach every component that needs them.
func TestDualStackWithNetworkPolicies(t *testing.T) {
	c := newTestCluster(t, func(spec *state.Spec) { spec.NetworkPolicies, spec.DualStack = true, true })
	args := map[string][]string{}
	for name, kind := range map[string]hosts.Kind{"euw1": hosts.ControlPlane, "euw1-n1": hosts.Node} {
		host, err := c.Layout.FindHost(name, kind)
		if err != nil {
			t.Fatal(err)
		}
		config, err := c.ConfigureHost(host)
		if err != nil {
			t.Fatal(err)
		}
		if !config.IPv6 {
			t.Errorf("%s has no IPv6", name)
		}
		for _, component := range config.Components {
			args[component.Name] = component.Args
		}
	}
	const services = "--service-cluster-ip-range=198.18.2.0/24,2001:db8::c612:200/120"
	for component, want := range map[string]string{
		"kube-apiserver": services, "kube-router": services, "kubelet": "--node-ip=198.18.0.34,2001:db8::c612:22",
	} {
		if !slices.Contains(args[component], want) {
			t.Errorf("%s is not given %s: %v", component, want, args[component])
		}
	}
	if !slices.Contains(args["kube-router"], "--enable-ipv6=true") {
		t.Errorf("kube-router leaves IPv6 open: %v", args["kube-router"])
	}
	if proxy := readRenderedYAML(t, c, "euw1-n1", "kube-proxy.yaml"); proxy["clusterCIDR"] != "198.18.16.0/21,2001:db8::c612:1000/117" {
		t.Errorf("kube-proxy: %v", proxy)
	}
	network, err := json.Marshal(readRenderedYAML(t, c, "euw1-n1", "cni/pods.conflist"))
	if err != nil || !strings.Contains(string(network), `[[{"subnet":"198.18.17.0/24"}],[{"subnet":"2001:db8::c612:1100/120"}]]`) {
		t.Errorf("network: %s, %v", network, err)
	}
	objects, err := c.RenderBootstrapManifests()
	if err != nil || !strings.Contains(string(objects), `podCIDRs: ["198.18.17.0/24", "2001:db8::c612:1100/120"]`) {
		t.Errorf("the node's pod networks are missing: %v\n%s", err, objects)
	}
}

func TestConfigureControlPlaneHost(t *testing.T) {
	c := newTestCluster(t)
	host, err := c.Layout.FindHost("euw1", hosts.ControlPlane)
	if err != nil {
		t.Fatal(err)
	}
	config, err := c.ConfigureHost(host)
	if err != nil {
		t.Fatal(err)
	}
	for _, component := range config.Components {
		gates := slices.Contains(component.Args, "--feature-gates=MaxUnavailableStatefulSet=false")
		if want := strings.HasPrefix(component.Name, "kube-"); gates != want {
			t.Errorf("%s is given feature gates: %t", component.Name, gates)
		}
		for _, arg := range component.Args {
			if strings.Contains(arg, "BEGIN") {
				t.Errorf("%s is given a secret", component.Name)
			}
		}
	}
	if config.IPForward || config.Images != nil || c.APIServerURL() != "https://198.18.0.32:6443" {
		t.Errorf("described as %+v, server %s", config, c.APIServerURL())
	}
}

func TestRenderBootstrapManifests(t *testing.T) {
	c := newTestCluster(t)
	documents, err := c.RenderBootstrapManifests()
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]map[string]any{}
	for document := range strings.SplitSeq(string(documents), "\n---\n") {
		var object map[string]any
		if err := yaml.UnmarshalStrict([]byte(document), &object); err != nil {
			t.Fatalf("%v:\n%s", err, document)
		}
		found[object["kind"].(string)+"/"+object["metadata"].(map[string]any)["name"].(string)] = object
	}
	for _, name := range []string{
		"ConfigMap/quorate-sandbox", "StorageClass/standard", "StorageClass/fast-ssd", "Node/euw1-n0", "Node/euw1-n1",
		"ServiceAccount/coredns", "ClusterRole/system:coredns", "ClusterRoleBinding/system:coredns", "ConfigMap/coredns",
		"Service/kube-dns", "Deployment/coredns", "StorageClass/sized",
	} {
		if found[name] == nil {
			t.Errorf("%s is missing", name)
		}
	}
	mark := found["ConfigMap/quorate-sandbox"]["data"].(map[string]any)
	if mark["sandbox"] != "s" || mark["cluster"] != "euw1" {
		t.Errorf("mark %v", mark)
	}
	if spec := found["Node/euw1-n1"]["spec"].(map[string]any); spec["podCIDR"] != "198.18.17.0/24" {
		t.Errorf("node %v", spec)
	}
}

func TestParseFeatureGates(t *testing.T) {
	c := newTestCluster(t)
	c.Sandbox.FeatureGates = "A=true,B=false"
	if gates, err := c.parseFeatureGates(); err != nil || len(gates) != 2 || !gates["A"] || gates["B"] {
		t.Errorf("%v, %v", gates, err)
	}
	c.Sandbox.PrebuiltVersion = "v1.34.3"
	if gates, err := c.parseFeatureGates(); err != nil || !gates["A"] || !gates["KubeletCrashLoopBackOffMax"] {
		t.Errorf("Kubernetes 1.34: %v, %v", gates, err)
	}
	c.Sandbox.FeatureGates = "A"
	if _, err := c.parseFeatureGates(); err == nil {
		t.Error("a gate without a value was accepted")
	}
}
