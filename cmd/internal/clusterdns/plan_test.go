package clusterdns

import (
	"errors"
	"testing"

	"quorate.dev/quorate/dns/stub"
	"quorate.dev/quorate/regions/kube"
)

func TestStubFlavour(t *testing.T) {
	t.Parallel()
	corefile := kube.ConfigMap{Namespace: "kube-system", Name: "coredns", Exists: true, Data: map[string]string{"Corefile": ". {\n}\n"}}
	missing := kube.ConfigMap{Namespace: "kube-system", Name: "nodelocaldns"}
	for _, tt := range []struct {
		name    string
		wish    Wish
		configs configMaps
		want    stub.Flavour // empty if detection fails
		missing bool         // the named ConfigMap does not exist
	}{
		{"detected from the ConfigMap", Wish{}, configMaps{coredns: corefile}, stub.Corefile, false},
		{"set explicitly", Wish{Flavour: stub.EKS}, configMaps{coredns: corefile}, stub.EKS, false},
		{"nothing to detect", Wish{}, configMaps{}, "", false},
		{"unknown name", Wish{ConfigMap: "nodelocaldns"}, configMaps{coredns: missing}, "", true},
		{
			"kube-dns may be created",
			Wish{ConfigMap: "nodelocaldns", Flavour: stub.KubeDNS},
			configMaps{coredns: missing},
			stub.KubeDNS, false,
		},
	} {
		got, err := tt.wish.flavour(tt.configs)
		if _, is := errors.AsType[noConfigMap](err); got != tt.want || (err == nil) != (tt.want != "") || is != tt.missing {
			t.Errorf("%s: %q %v", tt.name, got, err)
		}
	}
}
