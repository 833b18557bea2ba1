package profiles_test

import (
	"testing"

	"quorate.dev/quorate/internal/profiles"
)

func TestImageVersion(t *testing.T) {
	for image, want := range map[string]string{
		"cockroachdb/cockroach:v25.4.1":                                         "v25.4.1",
		"r.example:5000/mirror/cockroach:v25.4.1-fips":                          "v25.4.1",
		"cockroachdb/cockroach:v26.1.0-beta.2":                                  "v26.1.0-beta.2",
		"cockroachdb/cockroach:v25.4.1@sha256:0123456789abcdef0123456789abcdef": "v25.4.1",
		"registry.k8s.io/etcd:3.6.11-0":                                         "v3.6.11",
		"bitnami/etcd:3.6.11-debian-12-r3":                                      "v3.6.11",
		"bitnami/etcd:3.6":                                                      "v3.6",
		"cockroachdb/cockroach:latest-v25.4":                                    "",
		"cockroachdb/cockroach@sha256:0123456789abcdef0123456789abcdef":         "",
		"cockroachdb/cockroach:latest":                                          "",
		"cockroachdb/cockroach":                                                 "",
		"r.example:5000/cockroach":                                              "",
		"r.example/db:2026-01-04":                                               "",
		"r.example/db:20260104":                                                 "",
		"r.example/db:2026.01.04":                                               "",
		"r.example/db:main-4f2c":                                                "",
		"":                                                                      "",
	} {
		if got := profiles.ImageVersion(image); got != want {
			t.Errorf("%s has version %q, want %q", image, got, want)
		}
	}
}
