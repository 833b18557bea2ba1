package regions

import (
	"slices"
	"testing"
)

// With spec.base, a field that requires spec.spread or is unsupported is reported at its own path.
func TestRegionExpansionFieldValidation(t *testing.T) {
	t.Parallel()
	const etcd, nodes = "profile: etcd, base: ./base", "profile: cockroachdb, base: ./base"
	for spec, path := range map[string]string{
		etcd: "",
		etcd + ", spread: enabled, membership: dynamic":     "",
		nodes + ", spread: enabled":                         "",
		etcd + ", spread: enabled":                          "spec.spread",
		etcd + ", membership: dynamic":                      "spec.membership",
		etcd + ", dataChecks: enabled":                      "spec.dataChecks",
		etcd + ", dataQuota: 4Gi":                           "spec.dataQuota",
		nodes + `, spread: enabled, advertised: "{pod}.db"`: "spec.advertised",
		"profile: generic, base: ./base, spread: enabled":   "spec.spread",
	} {
		_, problems := Parse([]byte("{apiVersion: quorate.dev/v1alpha1, kind: Topology, metadata: {name: db}, spec: {"+spec+
			", image: db:v1, tls: {mode: disabled}, survive: {failure: none}, dns: {zone: db.example.com}, "+
			"regions: [{name: us, clusters: [{name: one, replicas: 3}]}]}}"), "topology.yaml")
		errs := problems.Errors()
		found := slices.ContainsFunc(errs, func(p Problem) bool { return p.Code == "not-for-profile" && p.Path == path })
		if path == "" && len(errs) > 0 || path != "" && !found {
			t.Errorf("%s: %v", spec, errs)
		}
	}
}
