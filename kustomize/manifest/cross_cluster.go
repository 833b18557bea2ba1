package manifest

import (
	"fmt"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime"

	"quorate.dev/quorate/internal/lists"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// CheckCrossCluster warns about a user's own manifests that would work in one cluster, but keep the replicas of several clusters from
// forming one database. built has the objects of each cluster. Each problem of an object is reported once, for the first cluster.
//
// The checks are heuristics. They cannot read scripts in the image, and do not read Secrets.
func CheckCrossCluster(t *regions.Topology, built map[string][]map[string]any) regions.Problems {
	workloads := poolWorkloads(t, built)
	isSingleCluster := !slices.ContainsFunc(workloads, func(w *Workload) bool { return w.cluster.Name != workloads[0].cluster.Name })
	var out regions.Problems
	if t.Spec.DNS.Zone == "" && !isSingleCluster {
		out = append(out, regions.Problem{
			Severity: regions.SeverityWarning, Code: load.CodeNoDNSZone, Path: "spec.dns",
			Message: "spec.dns.zone is not set, so the replicas have no DNS names that resolve in the other clusters",
			Hint:    "set spec.dns.zone and configure a DNS server under spec.dns. `quorate apply` is refused without one",
		})
	}
	var reported []Finding
	peers := newPeerChecker(t, workloads)
	for _, w := range workloads {
		for _, f := range slices.Concat(peers.check(w), w.checkNetworkPolicies(), w.checkDisruptionBudgets()) {
			if f.IsListedIn(reported) || isSingleCluster && f.Code != load.CodePeerNamespaceMismatch {
				continue
			}
			reported = append(reported, f)
			out = append(out, regions.Problem{
				Severity: regions.SeverityWarning, Code: f.Code, Path: "spec.base",
				Message: "cluster " + w.cluster.Name + ": " + f.String(), Hint: f.Hint,
			})
		}
	}
	return out
}

// poolWorkloads returns the user's own StatefulSets that have replicas, in rollout order.
func poolWorkloads(t *regions.Topology, built map[string][]map[string]any) []*Workload {
	if t.Spec.Base == "" {
		return nil
	}
	var out []*Workload
	for _, c := range t.OrderedClusters() {
		for _, pool := range t.Pools(c) {
			if sts := FindObject(built[c.Name], "StatefulSet", pool.Name); sts != nil && pool.Replicas > 0 {
				out = append(out, NewWorkload(t, c, sts, built[c.Name]))
			}
		}
	}
	return out
}

// IdentityHint returns an instruction that uses the identity variables, preceded by the topology fields that they need and that are unset.
func IdentityHint(t *regions.Topology, instruction string) string {
	var settings []string
	if t.Spec.DNS.Zone == "" {
		settings = append(settings, "spec.dns.zone")
	}
	if !t.HasIdentity() {
		settings = append(settings, "`identity: enabled`")
	}
	if len(settings) == 0 {
		return instruction
	}
	return fmt.Sprintf("set %s in the topology, and %s", strings.Join(settings, " and "), instruction)
}

// decodeObjects returns the objects of a built-in kind. An object with a value of the wrong type already fails the build.
func decodeObjects[T any](objects []map[string]any, kind string) []T {
	hasKind := func(o map[string]any) bool {
		return regions.IsKind(o, kind) || o["kind"] == kind && strings.HasSuffix(fmt.Sprint(o["apiVersion"]), ".k8s.io/v1")
	}
	return lists.Map(lists.Filter(objects, hasKind), func(o map[string]any) T {
		var typed T
		_ = runtime.DefaultUnstructuredConverter.FromUnstructured(o, &typed)
		return typed
	})
}
