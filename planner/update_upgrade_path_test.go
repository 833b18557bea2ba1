package planner

import (
	"testing"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/kustomize"
	"quorate.dev/quorate/regions"
)

func TestEvaluateUpgradePath(t *testing.T) {
	const unknown = "unknown"
	for _, test := range []struct {
		database, from string
		to             map[string]string // target → required intermediate version; empty: allowed
	}{
		{"cockroachdb", "v22.2.3", map[string]string{"v23.1.0": "", "v23.2.1": "v23.1", "v24.1.0": "v23.1"}},
		{"cockroachdb", "v23.2.9", map[string]string{"v23.2.10": "", "v24.1.0": "", "v24.2.0": "v24.1", "v24.3.0": "v24.1"}},
		// From a Regular release to the next Innovation release, or past it to the next Regular one.
		{
			"cockroachdb", "v24.1.5", map[string]string{
				"v24.2.0": "", "v24.3.0": "", "v25.1.0": "v24.3", "v25.2.0": "v24.3", "v26.2.0": "v24.3",
			},
		},
		{
			"cockroachdb", "v25.4.1", map[string]string{
				"v26.1.0": "", "v26.2.0": "", "v26.3.0": "v26.2", "v26.4.0": "v26.2", "v27.1.0": "v26.2",
			},
		},
		// From an Innovation release only to the next Regular one.
		{"cockroachdb", "v24.2.5", map[string]string{"v24.3.0": "", "v25.1.0": "v24.3", "v25.2.0": "v24.3"}},
		// Versions after the newest known release may need another one in between.
		{"cockroachdb", "v26.2.0", map[string]string{"v26.4.0": "", "v27.1.0": unknown}},
		{"cockroachdb", "v26.1.2", map[string]string{"v26.2.0": "", "v26.3.0": "v26.2"}},
		// A testing release has to be updated to its production release first.
		{"cockroachdb", "v25.4.0-rc.1", map[string]string{"v25.4.0": "", "v26.1.0": "v25.4"}},
		{"cockroachdb", "v1.1.0", map[string]string{"v25.4.1": unknown, "v1.1.1": "", "v1.0.0": ""}},
		{"etcd", "v3.4.30", map[string]string{"v3.5.0": "", "v3.6.0": "v3.5.26", "v3.7.0": "v3.5.26"}},
		{"etcd", "v3.5.25", map[string]string{"v3.5.26": "", "v3.6.0": "v3.5.26"}},
		{"etcd", "v3.5.26", map[string]string{"v3.6.0": "", "v3.7.0": "v3.6.11"}},
		{"etcd", "v3.6.10", map[string]string{"v3.6.16": "", "v3.7.0": "v3.6.11"}},
		{"etcd", "v3.6.11", map[string]string{"v3.7.0": "", "v3.7.0-rc.0": "", "v3.8.0": "v3.7", "v3.9.0": "v3.7"}},
		{"etcd", "v3.6", map[string]string{"v3.7.0": "", "v3.8.0": "v3.7"}}, // any patch release of v3.6
		{"etcd", "v3.7.3", map[string]string{"v3.8.0": "", "v3.6.16": "", "v3.4.0": ""}},
		{"etcd", "", map[string]string{"v3.7.0": unknown}},
		{"etcd", "v3.7.0", map[string]string{"": unknown}},
		{"generic", "v1.0.0", map[string]string{"v9.0.0": "", "": ""}},
	} {
		profile, err := kustomize.LoadProfile(test.database)
		if err != nil {
			t.Fatal(err)
		}
		for to, want := range test.to {
			v := evaluateUpgradePath(profile.Upgrade.Path, test.from, to)
			if v != (upgradeVerdict{intermediate: want}) && (want != unknown || v != (upgradeVerdict{unknown: true})) {
				t.Errorf("%s from %s to %s: %+v, want %q", test.database, test.from, to, v, want)
			}
		}
	}
}

// spec.container takes precedence over the profile's container, because user manifests may use any name.
func TestDatabaseImage(t *testing.T) {
	template := map[string]any{"spec": map[string]any{"containers": []any{
		map[string]any{"name": "proxy", "image": "proxy:1"},
		map[string]any{"name": "db", "image": "db:1"},
		map[string]any{"name": "cockroachdb", "image": "crdb:1"},
	}}}
	profile := profiles.Profile{Container: "cockroachdb"}
	for container, want := range map[string]string{"db": "db:1", "": "crdb:1", "gone": "proxy:1"} {
		if got := DatabaseImage(template, &regions.Topology{Spec: regions.Spec{Container: container}}, profile); got != want {
			t.Errorf("container %q: %s, want %s", container, got, want)
		}
	}
	if got := DatabaseImage(nil, &regions.Topology{}, profile); got != "" {
		t.Errorf("without a template, the image is %s", got)
	}
}
