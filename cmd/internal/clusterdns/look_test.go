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

// systemDNS serves the given ConfigMaps and denies access to the forbidden one.
type systemDNS struct {
	texts    map[string]string // by ConfigMap name
	hidden   string
	platform kube.DNSPlatform
}

func (s systemDNS) ReadSystemConfigMap(_ context.Context, name string) (kube.ConfigMap, error) {
	if name == s.hidden {
		return kube.ConfigMap{}, &kube.Forbidden{Cluster: "use1", Attempt: "get " + name, Err: errors.New("no right")}
	}
	text, exists := s.texts[name]
	out := kube.ConfigMap{Namespace: "kube-system", Name: name, Exists: exists}
	if exists && name != "kube-dns" {
		out.Data = map[string]string{stub.CorefileKey: text}
	}
	return out, nil
}

func (s systemDNS) ReadOperatorConfigMap(ctx context.Context) (kube.ConfigMap, error) {
	return s.ReadSystemConfigMap(ctx, "dns-default")
}

func (s systemDNS) DNSPlatform(context.Context) (kube.DNSPlatform, error) { return s.platform, nil }
func (s systemDNS) DNSAddresses(context.Context) ([]netip.Addr, error)    { return nil, nil }
func (s systemDNS) WriteConfigMap(context.Context, kube.ConfigMap, map[string]string, map[string]string) error {
	return errors.New("nothing is written here")
}

func TestStubRecognises(t *testing.T) {
	t.Parallel()
	const coredns = ".:53 {\n    kubernetes cluster.local\n    forward . /etc/resolv.conf\n}\n"
	const past = "cluster.local:53 {\n    bind 169.254.20.10\n    forward . 10.96.0.10\n}\n.:53 {\n    bind 169.254.20.10\n    forward . " +
		"/etc/resolv.conf\n}\n"
	const through = "cluster.local:53 {\n    forward . 10.96.0.10\n}\n.:53 {\n    forward . 10.96.0.10\n}\n"
	entry := stub.Entry{Deployment: "bank", Zone: "bank.db.example.com.", Domains: []stub.Domain{{
		Names: []string{"bank.db.example.com."}, To: []netip.AddrPort{netip.MustParseAddrPort("10.0.0.53:53")},
	}}}
	for name, test := range map[string]struct {
		cluster systemDNS
		want    stub.Flavour
		cached  bool // the cache needs an entry
		notes   int
	}{
		"CoreDNS": {systemDNS{texts: map[string]string{"coredns": coredns}}, stub.Corefile, false, 0},
		"behind a cache": {
			systemDNS{texts: map[string]string{"coredns": coredns, "node-local-dns": past}}, stub.Corefile, true, 0,
		},
		"behind a cache of kubespray": {
			systemDNS{texts: map[string]string{"coredns": coredns, "nodelocaldns": past}}, stub.Corefile, true, 0,
		},
		"behind a cache that forwards to CoreDNS": {
			systemDNS{texts: map[string]string{"coredns": coredns, "node-local-dns": through}}, stub.Corefile, false, 1,
		},
		"behind an undetected cache": {
			systemDNS{texts: map[string]string{"coredns": coredns}, hidden: "node-local-dns"}, stub.Corefile, false, 1,
		},
		"kube-dns behind a cache": {
			systemDNS{texts: map[string]string{"kube-dns": "", "node-local-dns": past}}, stub.KubeDNS, false, 1,
		},
		"Cloud DNS": {
			systemDNS{texts: map[string]string{"kube-dns": ""}, platform: kube.DNSPlatform{GKE: true}}, stub.KubeDNS, false, 1,
		},
		"Cloud DNS, Google-managed only": {
			systemDNS{
				texts: map[string]string{"kube-dns": ""}, platform: kube.DNSPlatform{GKE: true, Autopilot: true},
			}, stub.CloudDNS, false, 1,
		},
		"OpenShift":         {systemDNS{texts: map[string]string{"dns-default": ".:5353 {\n}\n"}}, stub.DNSOperator, false, 0},
		"nothing to detect": {systemDNS{hidden: "dns-default"}, "", false, 0},
	} {
		p := &Part{Part: stub.Part{Cluster: "use1"}, cluster: test.cluster}
		if err := p.plan(t.Context(), test.cluster, Wish{}, entry); err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		if p.Flavour != test.want || (p.cache != nil) != test.cached || len(p.Edit.Notes) != test.notes ||
			(p.Edit.Refusal == nil) != (test.want != "") {
			t.Errorf("%s: %q, an entry for the cache %t, notes %q, %v", name, p.Flavour, p.cache != nil, p.Edit.Notes, p.Edit.Refusal)
		}
		if p.cache != nil && !p.cache.Changes() {
			t.Errorf("%s: the cache's entry: %+v", name, p.cache.Edit)
		}
	}
}

// An unrecognised DNS service is reported only if the replicas depend on it.
func TestClusterDNS(t *testing.T) {
	t.Parallel()
	const coredns = ".:53 {\n    forward . /etc/resolv.conf\n}\n"
	in := func(podDNS string) *regions.Topology {
		t := &regions.Topology{}
		t.Spec.DNS.Publish = []regions.Publisher{{Serve: &regions.ServePublisher{InCluster: &regions.InClusterServe{PodDNS: podDNS}}}}
		return t
	}
	for name, test := range map[string]struct {
		cluster  systemDNS
		topology *regions.Topology
		want     *preflight.ClusterDNS
	}{
		"CoreDNS": {
			systemDNS{texts: map[string]string{"coredns": coredns}}, &regions.Topology{}, &preflight.ClusterDNS{Program: "CoreDNS"},
		},
		"not needed": {
			systemDNS{texts: map[string]string{"coredns": coredns}},
			in("dnsConfig"),
			&preflight.ClusterDNS{Program: "CoreDNS", Direct: true},
		},
		"not recognised":         {systemDNS{}, &regions.Topology{}, nil},
		"not recognised, needed": {systemDNS{}, in("stubDomain"), &preflight.ClusterDNS{}},
		"Google-managed, behind a cache": {
			systemDNS{
				texts: map[string]string{"kube-dns": "", "node-local-dns": coredns}, platform: kube.DNSPlatform{GKE: true},
			}, &regions.Topology{}, &preflight.ClusterDNS{Program: "kube-dns, behind NodeLocal DNSCache"},
		},
	} {
		if got := Of(t.Context(), test.cluster, test.topology); !reflect.DeepEqual(got, test.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, test.want)
		}
	}
	if got := Of(t.Context(), systemDNS{hidden: "coredns"}, &regions.Topology{}); got.Unknown == "" {
		t.Errorf("without permission: %+v", got)
	}
}
