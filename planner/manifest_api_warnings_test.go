package planner_test

import (
	"slices"
	"strings"
	"testing"

	"quorate.dev/quorate/planner"
	"quorate.dev/quorate/regions"
)

// A warning is noted if the object changes, and becomes a refusal if new pods would not start.
func TestAPIServerWarnings(t *testing.T) {
	const violates = `would violate PodSecurity "restricted:latest": runAsNonRoot != true (pod must not set securityContext.runAsNonRoot=false)`
	const fractional = `spec.template.spec.containers[0].resources.limits[memory]: fractional byte value "512m" is invalid, must be an integer`
	for _, test := range []struct {
		name, warning, enforces string
		image                   string
		refused, noted          bool
	}{
		{"the namespace forbids it", violates, "restricted", "B", true, false},
		{"only a warning", violates, "baseline", "B", false, true},
		{"fractional byte value", fractional, "", "B", true, false},
		{"no pod is started", fractional, "", "A", false, false},
		{"deprecated API", "policy/v1beta1 PodDisruptionBudget is deprecated", "", "B", false, true},
	} {
		t.Run(test.name, func(t *testing.T) {
			w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
				surviveRegionGoal)).withEdit(setImage(test.image))
			w.withEdit(editObservedObjects("use1", func(o *regions.ObjectState) {
				switch o.Ref.Kind {
				case "StatefulSet":
					o.Warnings = []string{test.warning}
				case "Namespace":
					o.Live = newObject(o.Ref.APIVersion, "Namespace", "", o.Ref.Name, nil)
					o.Live["metadata"].(map[string]any)["labels"] = map[string]any{"pod-security.kubernetes.io/enforce": test.enforces}
					o.After = o.Live
				}
			}))
			p := w.buildPlan()
			refused := slices.ContainsFunc(p.Refusals, func(r planner.Refusal) bool {
				return r.Code == "pods-refused" && r.Cluster == "use1" && strings.Contains(r.Message, test.warning) && r.Hint != ""
			})
			noted := slices.ContainsFunc(p.Notes, func(n string) bool {
				return strings.Contains(n, test.warning) && strings.HasPrefix(n, "use1: ")
			})
			if refused != test.refused || noted != test.noted || len(p.Refusals) > 1 {
				t.Errorf("refused %t, noted %t: %v, %v", refused, noted, p.Refusals, p.Notes)
			}
		})
	}
}

// If a namespace rejects the pods of an object, a plan that would create such pods is refused.
func TestPodSecurityRejectionIsRefused(t *testing.T) {
	for _, test := range []struct {
		image   string
		refused bool
	}{{"A", false}, {"B", true}} {
		w := installedDeployment(t, mustParseTopology(t, "cockroachdb", nineReplicaLayout,
			surviveRegionGoal)).withEdit(setImage(test.image))
		w.withEdit(editObservedObjects("use1", func(o *regions.ObjectState) {
			if o.Ref.Kind == "StatefulSet" {
				o.PodsRefused = "violates PodSecurity"
			}
		}))
		p := w.buildPlan()
		refused := slices.ContainsFunc(p.Refusals, func(r planner.Refusal) bool {
			return r.Code == "pods-refused" && r.Cluster == "use1" && strings.Contains(r.Hint, "podSecurity: restricted")
		})
		if refused != test.refused || len(p.Refusals) > 1 {
			t.Errorf("image %s: refused %t: %v", test.image, refused, p.Refusals)
		}
	}
}
