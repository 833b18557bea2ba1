package stub

import (
	"strings"
	"testing"
)

func TestClusterDomain(t *testing.T) {
	for name, test := range map[string][2]string{
		"usual":                {kubeadmCorefile, "cluster.local"},
		"another":              {strings.ReplaceAll(kubeadmCorefile, "cluster.local", "k8s.corp.example"), "k8s.corp.example"},
		"reverse zones first":  {strings.ReplaceAll(kubeadmCorefile, "cluster.local in-addr.arpa", "in-addr.arpa corp"), "corp"},
		"from the environment": {strings.ReplaceAll(kubeadmCorefile, "cluster.local", "{$DOMAIN}"), ""},
		"no Corefile":          {"", ""},
		"broken":               {".:53 {", ""},
	} {
		if got := ClusterDomain(test[0]); got != test[1] {
			t.Errorf("%s: %q, want %q", name, got, test[1])
		}
	}
}
