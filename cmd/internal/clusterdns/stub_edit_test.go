package clusterdns

import (
	"errors"
	"testing"

	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/regions/kube"
)

func TestDetectFlavour(t *testing.T) {
	t.Parallel()
	corefile := kube.ConfigMap{Namespace: "kube-system", Name: "coredns", Exists: true, Data: map[string]string{"Corefile": ". {\n}\n"}}
	missing := kube.ConfigMap{Namespace: "kube-system", Name: "nodelocaldns"}
	for _, tt := range []struct {
		name    string
		opts    StubOptions
		configs observedDNSConfig
		want    stub.Flavour // empty if detection fails
		missing bool         // the named ConfigMap does not exist
	}{
		{"detected from the ConfigMap", StubOptions{}, observedDNSConfig{coredns: corefile}, stub.Corefile, false},
		{"set explicitly", StubOptions{Flavour: stub.EKS}, observedDNSConfig{coredns: corefile}, stub.EKS, false},
		{"nothing to detect", StubOptions{}, observedDNSConfig{}, "", false},
		{"unknown name", StubOptions{ConfigMap: "nodelocaldns"}, observedDNSConfig{coredns: missing}, "", true},
		{
			"kube-dns may be created",
			StubOptions{ConfigMap: "nodelocaldns", Flavour: stub.KubeDNS},
			observedDNSConfig{coredns: missing},
			stub.KubeDNS, false,
		},
	} {
		got, err := tt.opts.detectFlavour(tt.configs)
		if _, is := errors.AsType[configMapNotFoundError](err); got != tt.want || (err == nil) != (tt.want != "") || is != tt.missing {
			t.Errorf("%s: %q %v", tt.name, got, err)
		}
	}
}
