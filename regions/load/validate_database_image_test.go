package load_test

import (
	"fmt"
	"testing"

	"gotest.tools/v3/assert"

	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

func TestWarnsAboutImageOfOtherDatabase(t *testing.T) {
	t.Parallel()
	for _, test := range []struct{ profile, image, clusterImage, wantPath string }{
		{"cockroachdb", "registry.example.com/postgres-patroni:17.12", "", "spec.image"},
		{"cockroachdb", "example.com:5000/postgresql17:1", "", "spec.image"},
		{"cockroachdb", "example.com/patroni@sha256:0123", "", "spec.image"},
		{"cockroachdb", "example.com/etcd:v3.6.16", "", "spec.image"},
		{"postgres", "cockroachdb/cockroach:v25.4.1", "", "spec.image"},
		{"etcd", "example.com/etcd:v3.6.16", "postgres:17", "spec.regions[0].clusters[0].image"},
		{"cockroachdb", "cockroachdb/cockroach:v25.4.1", "", ""},
		{"cockroachdb", "postgres.example.com/etcd/db:postgres", "", ""},
		{"cockroachdb", "example.com/fetcd:1", "", ""},
		{"postgres", "example.com/patroni-etcd:17", "", ""},
		{"generic", "postgres:17", "", ""},
	} {
		override := ""
		if test.clusterImage != "" {
			override = fmt.Sprintf(", image: %q", test.clusterImage)
		}
		_, problems := load.Parse(fmt.Appendf(nil, "{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: "+
			"{profile: %s, image: %q, regions: [{name: r, clusters: [{name: a, replicas: 1%s}]}]}}", test.profile, test.image,
			override), "")
		got := ""
		for _, p := range problems {
			if p.Code == "image-of-other-database" && p.Severity == regions.SeverityWarning {
				got += p.Path
			}
		}
		assert.Check(t, got == test.wantPath, "%+v: %v", test, problems)
	}
}
