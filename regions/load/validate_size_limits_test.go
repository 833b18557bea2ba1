package load

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// topologyOfSize returns a topology with one cluster per region, each with the given replica count.
func topologyOfSize(clusters, replicas int) string {
	var b strings.Builder
	b.WriteString(`apiVersion: quorate.dev/v1alpha1
kind: Topology
metadata: {name: bank}
spec:
  profile: cockroachdb
  image: cockroachdb/cockroach:v25.4.1
  storage: {size: 1Gi, className: fast}
  survive: {failure: none}
  tls: {mode: disabled}
  dns: {zone: db.example.com}
  regions:
`)
	for i := range clusters {
		fmt.Fprintf(&b, "  - {name: r%d, clusters: [{name: c%d, replicas: %d, zones: [z%d]}]}\n", i, i, replicas, i)
	}
	return b.String()
}

// Beyond a limit, exactly one problem is reported, whatever else is wrong.
func TestTopologySizeLimits(t *testing.T) {
	aliased := strings.Replace(topologyOfSize(1, 1), "  - {name: r0", "  - &r {name: r0", 1) + strings.Repeat("  - *r\n", maxClusters)
	wrong := strings.ReplaceAll(topologyOfSize(maxClusters+1, 1), "replicas", "replcas")
	for _, tt := range []struct{ name, text, code, path string }{
		{"maximum clusters", topologyOfSize(maxClusters, 1), "", ""},
		{"maximum replicas", topologyOfSize(maxTotalReplicas/maxPoolReplicas, maxPoolReplicas), "", ""},
		{"one cluster more", topologyOfSize(maxClusters+1, 1), codeTooManyClusters, "spec.regions"},
		{"a cluster written once", aliased, codeTooManyClusters, "spec.regions"},
		{"many wrong clusters", wrong, codeTooManyClusters, "spec.regions"},
		{"as many as fit into a file", topologyOfSize(9000, 1), codeTooManyClusters, "spec.regions"},
		{"too many replicas in all", topologyOfSize(maxClusters, maxTotalReplicas/maxClusters+1), codeTooManyReplicas, "spec.regions"},
		{"a billion replicas", topologyOfSize(1, 1_000_000_000), codeInvalidReplicas, "spec.regions[0].clusters[0].replicas"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			_, problems := Parse([]byte(tt.text), "topology.yaml")
			errs := problems.Errors()
			if tt.code == "" && len(errs) > 0 || tt.code != "" && (len(errs) != 1 || errs[0].Code != tt.code || errs[0].Path != tt.path ||
				errs[0].Line == 0) {
				t.Errorf("%d errors, first %v", len(errs), errs[:min(3, len(errs))])
			}
		})
	}
	if !slices.ContainsFunc(ProblemCodes(), func(d CodeDoc) bool {
		return d.Code == codeTooManyClusters && strings.Contains(d.Meaning, fmt.Sprint(maxClusters))
	}) {
		t.Error("the documentation of the code does not state the limit")
	}
}
