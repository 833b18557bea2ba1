package profiles_test

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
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

// A replacement flag is only used from the release that introduced it, so that existing replicas do not restart.
func TestAdvertiseFlagDependsOnVersion(t *testing.T) {
	for tag, want := range map[string]string{
		"v25.4.1": "--advertise-host", "v26.4.9": "--advertise-host", "latest": "--advertise-host", "v27.1.0": "--advertise-addr",
		"v27.2.3": "--advertise-addr",
	} {
		top := mustParseTopology(t, "three")
		top.Spec.Image = "cockroachdb/cockroach:" + tag
		r, err := kustomize.Render(top, mustLoadProfile(t, top), nil)
		if err != nil {
			t.Fatal(err)
		}
		for _, o := range mustBuildObjects(t, r, "overlays/use1") {
			if o["kind"] != "StatefulSet" {
				continue
			}
			args := toStringSlice(valueAt(valueAt(o, "spec", "template", "spec", "containers").([]any)[0], "args"))
			if !slices.ContainsFunc(args, func(a string) bool { return strings.HasPrefix(a, want+"=$(POD_NAME).use1.") }) {
				t.Errorf("%s: %q, want %s", tag, args, want)
			}
		}
	}
}
