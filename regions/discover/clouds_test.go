package discover

import (
	"net/netip"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/addresses"
)

func ranges(texts ...string) []netip.Prefix {
	var out []netip.Prefix
	for _, t := range texts {
		out = append(out, netip.MustParsePrefix(t))
	}
	return out
}

func pods(texts ...string) []netip.Addr {
	var out []netip.Addr
	for _, t := range texts {
		out = append(out, netip.MustParseAddr(t))
	}
	return out
}

// services has only the API server and cluster DNS Services.
func services(ranges []netip.Prefix, dns string) *addresses.Services {
	return &addresses.Services{Ranges: ranges, Taken: map[netip.Addr]string{
		ranges[0].Addr().Next(): "default/kubernetes", netip.MustParseAddr(dns): "kube-system/kube-dns",
	}}
}

func class(name, provisioner string, parameters map[string]string, change ...func(*Class)) Class {
	c := Class{Name: name, Disk: regions.DiskOf(provisioner, parameters)}
	for _, f := range change {
		f(&c)
	}
	return c
}

func usual(c *Class) { c.Default = true }

// gke gives each node a /24 of kube-proxy's range (kubernetes, cluster/gce/manifests/kube-proxy.manifest; Google, "IP address ranges for
// VPC-native clusters"). The older default class uses HDDs (gcp-compute-persistent-disk-csi-driver, README.md).
func gke(f *Facts) {
	f.Pods = addresses.Pods{
		Nodes: ranges("10.4.0.0/24", "10.4.1.0/24", "10.4.2.0/24"), Named: ranges("10.4.0.0/14"), Seen: pods("10.4.0.5", "10.4.2.7"),
	}
	f.Services = services(ranges("10.8.0.0/20"), "10.8.0.10")
	f.Classes = []Class{
		class("premium-rwo", "pd.csi.storage.gke.io", map[string]string{"type": "pd-ssd"}),
		class("standard", "kubernetes.io/gce-pd", map[string]string{"type": "pd-standard"}, usual),
		class("standard-rwo", "pd.csi.storage.gke.io", map[string]string{"type": "pd-balanced"}),
	}
}

// eks gives pods VPC subnet addresses, without node CIDRs (amazon-vpc-cni-k8s, README.md). eksctl creates VPC 192.168.0.0/16 with /19
// subnets; Services use 10.100.0.0/16 or 172.20.0.0/16 (API_KubernetesNetworkConfigRequest).
func eks(f *Facts) {
	f.Pods = addresses.Pods{Seen: pods("192.168.5.20", "192.168.44.7", "192.168.90.3")}
	f.Services = services(ranges("10.100.0.0/16"), "10.100.0.10")
	f.Classes = []Class{class("gp2", "kubernetes.io/aws-ebs", map[string]string{"type": "gp2", "fsType": "ext4"}, usual)}
}

// aks uses dual-stack Azure CNI Overlay, with adjacent IPv6 pod and Service ranges (azure-aks-docs, azure-cni-overlay.md). The default
// class uses standard SSDs (create-volume-azure-disk).
func aks(f *Facts) {
	f.Pods = addresses.Pods{Seen: pods("10.244.0.12", "10.244.2.31", "fd12:3456:789a::1f", "fd12:3456:789a::2c")}
	f.Services = services(ranges("10.0.0.0/16", "fd12:3456:789a:1::/108"), "10.0.0.10")
	f.Classes = []Class{
		class("azurefile-csi", "file.csi.azure.com", map[string]string{"skuName": "Standard_LRS"}),
		class("default", "disk.csi.azure.com", map[string]string{"skuname": "StandardSSD_LRS"}, usual),
		class("managed-csi-premium", "disk.csi.azure.com", map[string]string{"skuname": "Premium_LRS"}),
	}
}

// kubeadm uses Calico, which allocates from its own pool and ignores the node CIDRs.
func kubeadm(f *Facts) {
	f.Version = "v1.31.4"
	f.Pods = addresses.Pods{
		Nodes: ranges("10.250.0.0/24", "10.250.1.0/24"), Named: ranges("10.250.0.0/16"), Seen: pods("172.16.18.66", "172.16.201.5"),
	}
	f.Services = services(ranges("10.96.0.0/12"), "10.96.0.10")
	f.Classes = nil
}

// k3s uses flannel, which gives each node a /24 of 10.42.0.0/16; the cluster CIDR is not visible (k3s-io/docs, basic-network-options.md).
func k3s(f *Facts) {
	f.Pods = addresses.Pods{Nodes: ranges("10.42.0.0/24", "10.42.1.0/24"), Seen: pods("10.42.0.2", "10.42.1.9")}
	f.Services = services(ranges("10.43.0.0/16"), "10.43.0.10")
	f.Classes = []Class{class("local-path", "rancher.io/local-path", nil, usual)}
}

func registry(c *Choices) { c.Registry, c.Release = "registry.example.com/team", "v1.0.0" }

// With a registry, the file has everything that the in-cluster DNS servers need.
func TestClouds(t *testing.T) {
	silent := func(f *Facts) {
		f.Pods, f.Services, f.NotLooked, f.Nodes = addresses.Pods{}, nil, []string{Nodes}, nil
		f.Classes = []Class{{Name: "local-path"}}
	}
	for name, test := range map[string]struct {
		choices Choices
		facts   []Facts
		wrong   []string
	}{
		"clouds": {bank(registry), []Facts{
			cluster("gke", "us-central1", gke), cluster("eks", "us-east-1", eks), cluster("aks", "westeurope", aks),
			cluster("k3s", "home", k3s),
		}, nil},
		"gke": {bank(registry), []Facts{cluster("a", "us-central1", gke)}, nil},
		"eks": {bank(registry, func(c *Choices) { c.Size = "2Ti" }), []Facts{cluster("a", "us-east-1", eks)}, nil},
		"kubeadm": {bank(registry), []Facts{cluster("a", "r1", kubeadm, func(f *Facts) {
			f.Classes, f.Services.NotListed = []Class{{Name: "ceph"}}, true
		})}, nil},
		"same-addresses": {bank(registry), []Facts{cluster("a", "us-east-1", eks), cluster("b", "us-west-2", eks, func(f *Facts) {
			f.Pods.Seen = pods("192.168.7.7", "192.168.50.2")
		})}, []string{"overlapping-pod-cidrs"}},
		"nothing-shown": {
			bank(registry, func(c *Choices) { c.Regions = map[string]string{"a": "r1"} }),
			[]Facts{cluster("a", "r1", silent)},
			[]string{"missing-dns-server", "missing-pod-cidrs"},
		},
	} {
		t.Run(name, func(t *testing.T) {
			p := Propose(test.choices, test.facts, nil)
			var wrong []string
			for _, problem := range p.Problems.Errors() {
				wrong = append(wrong, problem.Code)
			}
			if strings.Join(wrong, " ") != strings.Join(test.wrong, " ") {
				t.Errorf("problems are %q, want %q", wrong, test.wrong)
			}
			got := string(p.Text) + "=====\n"
			for _, text := range p.Ahead {
				got += "ahead " + text + "\n"
			}
			golden.Assert(t, got, "registry-"+name+".golden")
		})
	}
}
