package clusterdns

import (
	"context"
	"errors"
	"net/netip"
	"reflect"
	"testing"

	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/planner/preflight"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/kube"
)

// fakeDNSCluster serves the given ConfigMaps and denies access to the forbidden one.
type fakeDNSCluster struct {
	corefiles map[string]string // by ConfigMap name
	forbidden string
	platform  kube.DNSPlatform
}

func (s fakeDNSCluster) ReadSystemConfigMap(_ context.Context, name string) (kube.ConfigMap, error) {
	if name == s.forbidden {
		return kube.ConfigMap{}, &kube.Forbidden{Cluster: "use1", Attempt: "get " + name, Err: errors.New("no right")}
	}
	text, exists := s.corefiles[name]
	out := kube.ConfigMap{Namespace: "kube-system", Name: name, Exists: exists}
	if exists && name != "kube-dns" {
		out.Data = map[string]string{stub.CorefileKey: text}
	}
	return out, nil
}

func (s fakeDNSCluster) ReadOperatorConfigMap(ctx context.Context) (kube.ConfigMap, error) {
	return s.ReadSystemConfigMap(ctx, "dns-default")
}

func (s fakeDNSCluster) DNSPlatform(context.Context) (kube.DNSPlatform, error) {
	return s.platform, nil
}
func (s fakeDNSCluster) DNSAddresses(context.Context) ([]netip.Addr, error) { return nil, nil }
func (s fakeDNSCluster) WriteConfigMap(context.Context, kube.ConfigMap, map[string]string, map[string]string) error {
	return errors.New("nothing is written here")
}

func TestPlanDetectsFlavourAndNodeLocalCache(t *testing.T) {
	t.Parallel()
	const coredns = ".:53 {\n    kubernetes cluster.local\n    forward . /etc/resolv.conf\n}\n"
	const bypassingCache = "cluster.local:53 {\n    bind 169.254.20.10\n    forward . 10.96.0.10\n}\n.:53 {\n    bind 169.254.20.10\n" +
		"    forward . " +
		"/etc/resolv.conf\n}\n"
	const forwardingCache = "cluster.local:53 {\n    forward . 10.96.0.10\n}\n.:53 {\n    forward . 10.96.0.10\n}\n"
	entry := stub.Entry{Deployment: "bank", Zone: "bank.db.example.com.", Domains: []stub.Domain{{
		Names: []string{"bank.db.example.com."}, To: []netip.AddrPort{netip.MustParseAddrPort("10.0.0.53:53")},
	}}}
	for name, test := range map[string]struct {
		cluster fakeDNSCluster
		want    stub.Flavour
		cached  bool // the cache needs an entry
		notes   int
	}{
		"CoreDNS": {fakeDNSCluster{corefiles: map[string]string{"coredns": coredns}}, stub.Corefile, false, 0},
		"behind a cache": {
			fakeDNSCluster{corefiles: map[string]string{"coredns": coredns, "node-local-dns": bypassingCache}}, stub.Corefile, true, 0,
		},
		"behind a cache of kubespray": {
			fakeDNSCluster{corefiles: map[string]string{"coredns": coredns, "nodelocaldns": bypassingCache}}, stub.Corefile, true, 0,
		},
		"behind a cache that forwards to CoreDNS": {
			fakeDNSCluster{corefiles: map[string]string{"coredns": coredns, "node-local-dns": forwardingCache}}, stub.Corefile, false, 1,
		},
		"behind an undetected cache": {
			fakeDNSCluster{corefiles: map[string]string{"coredns": coredns}, forbidden: "node-local-dns"}, stub.Corefile, false, 1,
		},
		"kube-dns behind a cache": {
			fakeDNSCluster{corefiles: map[string]string{"kube-dns": "", "node-local-dns": bypassingCache}}, stub.KubeDNS, false, 1,
		},
		"Cloud DNS": {
			fakeDNSCluster{corefiles: map[string]string{"kube-dns": ""}, platform: kube.DNSPlatform{GKE: true}}, stub.KubeDNS, false, 1,
		},
		"Cloud DNS, Google-managed only": {
			fakeDNSCluster{
				corefiles: map[string]string{"kube-dns": ""}, platform: kube.DNSPlatform{GKE: true, Autopilot: true},
			}, stub.CloudDNS, false, 1,
		},
		"OpenShift":         {fakeDNSCluster{corefiles: map[string]string{"dns-default": ".:5353 {\n}\n"}}, stub.DNSOperator, false, 0},
		"nothing to detect": {fakeDNSCluster{forbidden: "dns-default"}, "", false, 0},
	} {
		p := &ConfigMapEdit{ClusterEdit: stub.ClusterEdit{Cluster: "use1"}, cluster: test.cluster}
		if err := p.planEdit(t.Context(), test.cluster, StubOptions{}, entry); err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if p.Flavour != test.want || (p.cacheEdit != nil) != test.cached || len(p.Edit.Notes) != test.notes ||
			(p.Edit.Refusal == nil) != (test.want != "") {
			t.Errorf("%s: %q, an entry for the cache %t, notes %q, %v", name, p.Flavour, p.cacheEdit != nil, p.Edit.Notes, p.Edit.Refusal)
		}
		if p.cacheEdit != nil && !p.cacheEdit.HasChanges() {
			t.Errorf("%s: the cache's entry: %+v", name, p.cacheEdit.Edit)
		}
	}
}

// An unrecognised DNS service is reported only if the replicas depend on it.
func TestDetectService(t *testing.T) {
	t.Parallel()
	const coredns = ".:53 {\n    forward . /etc/resolv.conf\n}\n"
	withPodDNS := func(podDNS string) *regions.Topology {
		t := &regions.Topology{}
		t.Spec.DNS.Publish = []regions.Publisher{{Serve: &regions.ServePublisher{InCluster: &regions.InClusterServe{PodDNS: podDNS}}}}
		return t
	}
	for name, test := range map[string]struct {
		cluster  fakeDNSCluster
		topology *regions.Topology
		want     *preflight.ClusterDNS
	}{
		"CoreDNS": {
			fakeDNSCluster{corefiles: map[string]string{"coredns": coredns}},
			&regions.Topology{},
			&preflight.ClusterDNS{Program: "CoreDNS"},
		},
		"not needed": {
			fakeDNSCluster{corefiles: map[string]string{"coredns": coredns}},
			withPodDNS("dnsConfig"),
			&preflight.ClusterDNS{Program: "CoreDNS", Direct: true},
		},
		"not recognised":         {fakeDNSCluster{}, &regions.Topology{}, nil},
		"not recognised, needed": {fakeDNSCluster{}, withPodDNS("stubDomain"), &preflight.ClusterDNS{}},
		"Google-managed, behind a cache": {
			fakeDNSCluster{
				corefiles: map[string]string{"kube-dns": "", "node-local-dns": coredns}, platform: kube.DNSPlatform{GKE: true},
			}, &regions.Topology{}, &preflight.ClusterDNS{Program: "kube-dns, behind NodeLocal DNSCache"},
		},
	} {
		if got := DetectDNSService(t.Context(), test.cluster, test.topology); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
	if got := DetectDNSService(t.Context(), fakeDNSCluster{forbidden: "coredns"}, &regions.Topology{}); got.Unknown == "" {
		t.Errorf("without permission: %+v", got)
	}
}
