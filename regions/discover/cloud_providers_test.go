package discover

import (
	"net/netip"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/addresses"
)

func mustParsePrefixes(texts ...string) []netip.Prefix {
	var out []netip.Prefix
	for _, t := range texts {
		out = append(out, netip.MustParsePrefix(t))
	}
	return out
}

func mustParseAddrs(texts ...string) []netip.Addr {
	var out []netip.Addr
	for _, t := range texts {
		out = append(out, netip.MustParseAddr(t))
	}
	return out
}

// defaultServices has only the API server and cluster DNS Services.
func defaultServices(ranges []netip.Prefix, dns string) *addresses.Services {
	return &addresses.Services{Ranges: ranges, Taken: map[netip.Addr]string{
		ranges[0].Addr().Next(): "default/kubernetes", netip.MustParseAddr(dns): "kube-system/kube-dns",
	}}
}

func newStorageClass(name, provisioner string, parameters map[string]string, change ...func(*Class)) Class {
	c := Class{Name: name, Disk: regions.CloudDiskType(provisioner, parameters)}
	for _, f := range change {
		f(&c)
	}
	return c
}

func asDefaultClass(c *Class) { c.Default = true }

// asGKECluster gives each node a /24 of kube-proxy's range (kubernetes, cluster/gce/manifests/kube-proxy.manifest; Google, "IP address
// ranges for VPC-native clusters"). The older default class uses HDDs (gcp-compute-persistent-disk-csi-driver, README.md).
func asGKECluster(f *Facts) {
	f.Pods = addresses.Pods{
		Nodes: mustParsePrefixes("10.4.0.0/24", "10.4.1.0/24", "10.4.2.0/24"), Named: mustParsePrefixes("10.4.0.0/14"),
		Seen: mustParseAddrs("10.4.0.5", "10.4.2.7"),
	}
	f.Services = defaultServices(mustParsePrefixes("10.8.0.0/20"), "10.8.0.10")
	f.Classes = []Class{
		newStorageClass("premium-rwo", "pd.csi.storage.gke.io", map[string]string{"type": "pd-ssd"}),
		newStorageClass("standard", "kubernetes.io/gce-pd", map[string]string{"type": "pd-standard"}, asDefaultClass),
		newStorageClass("standard-rwo", "pd.csi.storage.gke.io", map[string]string{"type": "pd-balanced"}),
	}
}

// asEKSCluster gives pods VPC subnet addresses, without node CIDRs (amazon-vpc-cni-k8s, README.md). eksctl creates VPC 192.168.0.0/16
// with /19 subnets; Services use 10.100.0.0/16 or 172.20.0.0/16 (API_KubernetesNetworkConfigRequest).
func asEKSCluster(f *Facts) {
	f.Pods = addresses.Pods{Seen: mustParseAddrs("192.168.5.20", "192.168.44.7", "192.168.90.3")}
	f.Services = defaultServices(mustParsePrefixes("10.100.0.0/16"), "10.100.0.10")
	f.Classes = []Class{newStorageClass("gp2", "kubernetes.io/aws-ebs", map[string]string{"type": "gp2", "fsType": "ext4"}, asDefaultClass)}
}

// asAKSCluster uses dual-stack Azure CNI Overlay, with adjacent IPv6 pod and Service ranges (azure-aks-docs, azure-cni-overlay.md). The
// default class uses standard SSDs (create-volume-azure-disk).
func asAKSCluster(f *Facts) {
	f.Pods = addresses.Pods{Seen: mustParseAddrs("10.244.0.12", "10.244.2.31", "fd12:3456:789a::1f", "fd12:3456:789a::2c")}
	f.Services = defaultServices(mustParsePrefixes("10.0.0.0/16", "fd12:3456:789a:1::/108"), "10.0.0.10")
	f.Classes = []Class{
		newStorageClass("azurefile-csi", "file.csi.azure.com", map[string]string{"skuName": "Standard_LRS"}),
		newStorageClass("default", "disk.csi.azure.com", map[string]string{"skuname": "StandardSSD_LRS"}, asDefaultClass),
		newStorageClass("managed-csi-premium", "disk.csi.azure.com", map[string]string{"skuname": "Premium_LRS"}),
	}
}

// asKubeadmCluster uses Calico, which allocates from its own pool and ignores the node CIDRs.
func asKubeadmCluster(f *Facts) {
	f.Version = "v1.31.4"
	f.Pods = addresses.Pods{
		Nodes: mustParsePrefixes("10.250.0.0/24", "10.250.1.0/24"), Named: mustParsePrefixes("10.250.0.0/16"),
		Seen: mustParseAddrs("172.16.18.66", "172.16.201.5"),
	}
	f.Services = defaultServices(mustParsePrefixes("10.96.0.0/12"), "10.96.0.10")
	f.Classes = nil
}

// asK3sCluster uses flannel, which gives each node a /24 of 10.42.0.0/16; the cluster CIDR is not visible (k3s-io/docs,
// basic-network-options.md).
func asK3sCluster(f *Facts) {
	f.Pods = addresses.Pods{Nodes: mustParsePrefixes("10.42.0.0/24", "10.42.1.0/24"), Seen: mustParseAddrs("10.42.0.2", "10.42.1.9")}
	f.Services = defaultServices(mustParsePrefixes("10.43.0.0/16"), "10.43.0.10")
	f.Classes = []Class{newStorageClass("local-path", "rancher.io/local-path", nil, asDefaultClass)}
}

func withRegistry(c *Choices) { c.Registry, c.Release = "registry.example.com/team", "v1.0.0" }

// With a registry, the file has everything that the in-cluster DNS servers need.
func TestProposalsForCloudProviders(t *testing.T) {
	unreadable := func(f *Facts) {
		f.Pods, f.Services, f.Forbidden, f.Nodes = addresses.Pods{}, nil, []string{Nodes}, nil
		f.Classes = []Class{{Name: "local-path"}}
	}
	for name, test := range map[string]struct {
		choices    Choices
		facts      []Facts
		errorCodes []string
	}{
		"clouds": {newTestChoices(withRegistry), []Facts{
			newClusterFacts("gke", "us-central1", asGKECluster), newClusterFacts("eks", "us-east-1", asEKSCluster),
			newClusterFacts("aks", "westeurope", asAKSCluster),
			newClusterFacts("k3s", "home", asK3sCluster),
		}, nil},
		"gke": {newTestChoices(withRegistry), []Facts{newClusterFacts("a", "us-central1", asGKECluster)}, nil},
		"eks": {newTestChoices(withRegistry, func(c *Choices) { c.Size = "2Ti" }), []Facts{newClusterFacts("a", "us-east-1",
			asEKSCluster)}, nil},
		"kubeadm": {newTestChoices(withRegistry), []Facts{newClusterFacts("a", "r1", asKubeadmCluster, func(f *Facts) {
			f.Classes, f.Services.NotListed = []Class{{Name: "ceph"}}, true
		})}, nil},
		"same-addresses": {newTestChoices(withRegistry), []Facts{newClusterFacts("a", "us-east-1", asEKSCluster), newClusterFacts("b",
			"us-west-2", asEKSCluster, func(f *Facts) {
				f.Pods.Seen = mustParseAddrs("192.168.7.7", "192.168.50.2")
			})}, []string{"overlapping-pod-cidrs"}},
		"nothing-shown": {
			newTestChoices(withRegistry, func(c *Choices) { c.Regions = map[string]string{"a": "r1"} }),
			[]Facts{newClusterFacts("a", "r1", unreadable)},
			[]string{"missing-dns-server", "missing-pod-cidrs"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := Propose(test.choices, test.facts, nil)
			var errorCodes []string
			for _, problem := range p.Problems.Errors() {
				errorCodes = append(errorCodes, problem.Code)
			}
			if strings.Join(errorCodes, " ") != strings.Join(test.errorCodes, " ") {
				t.Errorf("problems are %q, want %q", errorCodes, test.errorCodes)
			}
			got := string(p.Text) + "=====\n"
			for _, text := range p.Ahead {
				got += "ahead " + text + "\n"
			}
			golden.Assert(t, got, "registry-"+name+".golden")
		})
	}
}
