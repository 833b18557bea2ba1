package preflight

import (
	"net/netip"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/addresses"
)

// newClustersWithInClusterDNS returns two kubeadm-style clusters: every node has a /24, and Services are in 10.96.0.0/12.
func newClustersWithInClusterDNS() []TargetCluster {
	clusters := newHealthyClusters()
	for i := range clusters {
		pods := []string{"10.1.0.0/16", "10.2.0.0/16"}[i]
		beginning := netip.MustParsePrefix(pods).Addr()
		s := &clusters[i]
		s.PodCIDRs, s.DNSServers, s.NameServer = []string{pods}, []string{"10.96.0.53"}, "bank/quorate-dns-bank"
		s.Resources.Pods = addresses.Pods{Nodes: []netip.Prefix{netip.PrefixFrom(beginning, 24)}, Seen: []netip.Addr{beginning.Next()}}
		s.Resources.Services = &addresses.Services{
			Ranges: []netip.Prefix{netip.MustParsePrefix("10.96.0.0/12")},
			Taken:  map[netip.Addr]string{netip.MustParseAddr("10.96.0.10"): "kube-system/kube-dns"},
		}
	}
	return clusters
}

func TestAddressFindings(t *testing.T) {
	t.Parallel()
	addrs := func(texts ...string) []netip.Addr { return parseIPs(texts) }
	var out strings.Builder
	for _, test := range []struct {
		name   string
		change func(a, b *TargetCluster)
		want   []string
	}{
		{"sound", func(*TargetCluster, *TargetCluster) {}, nil},
		{"the DNS server is already running", func(a, _ *TargetCluster) {
			a.Resources.Services.Taken[netip.MustParseAddr("10.96.0.53")] = "bank/quorate-dns-bank"
		}, nil},
		{"an address outside", func(a, _ *TargetCluster) { a.DNSServers = []string{"10.90.0.53"} }, []string{"one/dns-servers failed"}},
		{
			"that of the cluster DNS", func(a, _ *TargetCluster) { a.DNSServers = []string{"10.96.0.10"} },
			[]string{"one/dns-servers failed"},
		},
		{"one family of two is wrong", func(a, _ *TargetCluster) {
			a.DNSServers = []string{"10.96.0.53", "fd00:96::53"}
		}, []string{"one/dns-servers failed"}},
		{"Services not listed", func(a, _ *TargetCluster) { a.Resources.Services.NotListed = true }, []string{"one/dns-servers warning"}},
		{"the range not known", func(a, _ *TargetCluster) {
			a.DNSServers, a.Resources.Services.Assumed = []string{"10.200.0.53"}, true
		}, []string{"one/dns-servers warning"}},
		{"no in-cluster DNS server", func(a, _ *TargetCluster) { a.Resources.Services, a.DNSServers = nil, []string{"10.90.0.53"} }, nil},
		{"all pods are elsewhere, as with Calico's own pool", func(a, _ *TargetCluster) {
			a.Resources.Pods.Seen = addrs("192.168.7.1", "192.168.90.1")
		}, []string{"one/pod-cidrs failed"}},
		{"some pods are elsewhere, as with a second range of a VPC", func(a, _ *TargetCluster) {
			a.Resources.Pods.Seen = addrs("10.1.0.1", "100.64.3.1")
		}, []string{"one/pod-cidrs warning"}},
		{"an unused second IP family", func(a, _ *TargetCluster) { a.Resources.Pods.Seen = addrs("10.1.0.1", "fd00:1::1") }, nil},
		{"ranges that only network policies need", func(a, _ *TargetCluster) {
			a.Resources.Services, a.Resources.Pods.Seen = nil, addrs("192.168.7.1")
		}, []string{"one/pod-cidrs warning"}},
		{"no pod yet", func(a, _ *TargetCluster) { a.Resources.Pods.Seen = nil }, nil},
		{"pods not listed", func(a, _ *TargetCluster) {
			a.Resources.Forbidden = []string{"pods of all namespaces"}
		}, []string{"one/capacity warning", "one/pod-cidrs warning"}},
		{"the same ranges, as k3s has everywhere", func(a, b *TargetCluster) {
			b.PodCIDRs, b.Resources.Pods = a.PodCIDRs, addresses.Pods{Nodes: a.Resources.Pods.Nodes, Seen: addrs("10.1.0.9")}
		}, []string{"/pod-addresses failed", "/pod-addresses failed"}},
		{"the same ranges, which the file does not say", func(a, b *TargetCluster) {
			a.PodCIDRs, b.PodCIDRs = nil, nil
			b.Resources.Pods = addresses.Pods{Nodes: a.Resources.Pods.Nodes, Seen: addrs("10.1.0.9")}
		}, []string{"/pod-addresses failed"}},
		{"one VPC each, of one range, as eksctl makes them", func(a, b *TargetCluster) {
			a.PodCIDRs, b.PodCIDRs = nil, nil
			a.Resources.Pods = addresses.Pods{Seen: addrs("192.168.5.20", "192.168.90.3")}
			b.Resources.Pods = addresses.Pods{Seen: addrs("192.168.7.7", "192.168.50.2")}
		}, []string{"/pod-addresses warning"}},
		{"a slow class", func(a, b *TargetCluster) {
			a.Resources.StorageClasses[0].Disk, b.Resources.StorageClasses[0].Disk = "gp2", "gp3"
		}, []string{"one/storage-class warning"}},
		{"gp2 of 1 TiB", func(a, _ *TargetCluster) {
			a.Resources.StorageClasses[0].Disk, a.Pools[0].PVCTemplates[0].Size = "gp2", 1<<40
		}, nil},
	} {
		clusters := newClustersWithInClusterDNS()
		test.change(&clusters[0], &clusters[1])
		assertProblemFindings(t, &out, test.name, RunChecks(Settings{ZoneLabels: true, Flat: true}, clusters), test.want)
	}
	golden.Assert(t, out.String(), "addresses.golden")
}

// StorageClass names differ between clouds, so detection uses the provisioner and its parameters.
func TestSlowStorageClassDetection(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		provisioner string
		parameters  map[string]string
		slow        bool
	}{
		{"kubernetes.io/gce-pd", map[string]string{"type": "pd-standard"}, true},
		{"pd.csi.storage.gke.io", nil, true},
		{"pd.csi.storage.gke.io", map[string]string{"type": "pd-balanced"}, false},
		{"pd.csi.storage.gke.io", map[string]string{"type": "hyperdisk-balanced"}, false},
		{"kubernetes.io/aws-ebs", nil, true},
		{"ebs.csi.aws.com", nil, false},
		{"ebs.csi.aws.com", map[string]string{"Type": "st1"}, true},
		{"ebs.csi.aws.com", map[string]string{"type": "standard"}, true},
		{"ebs.csi.eks.amazonaws.com", map[string]string{"type": "gp3"}, false},
		{"disk.csi.azure.com", nil, true},
		{"disk.csi.azure.com", map[string]string{"skuname": "Premium_ZRS"}, false},
		{"kubernetes.io/azure-disk", map[string]string{"storageaccounttype": "Premium_LRS"}, false},
		{"disk.csi.azure.com", map[string]string{"skuName": "PremiumV2_LRS"}, false},
		{"disk.csi.azure.com", map[string]string{"skuName": "StandardSSD_ZRS"}, true},
		{"file.csi.azure.com", map[string]string{"skuName": "Premium_LRS"}, true},
		{"rancher.io/local-path", nil, false},
		{"disks.example.com", map[string]string{"type": "standard"}, false},
	} {
		why, faster := regions.ExplainSlowDisk(regions.CloudDiskType(test.provisioner, test.parameters), 100<<30)
		if (why != "") != test.slow || (faster != "") != test.slow {
			t.Errorf("%s %v is slow: %q, %q", test.provisioner, test.parameters, why, faster)
		}
	}
}
