package kustomize_test

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/kustomize"
)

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
