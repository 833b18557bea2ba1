package manifest

import (
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"quorate.dev/quorate/internal/texts"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// CheckKubernetesVersion warns about the first workload whose pods the version in spec.minKubernetesVersion rejects.
func CheckKubernetesVersion(t *regions.Topology, desired map[string][]map[string]any) regions.Problems {
	if !regions.RejectsPreStopSleep(t.Spec.MinKubernetesVersion) {
		return nil
	}
	for _, c := range t.OrderedClusters() {
		if at := slices.IndexFunc(desired[c.Name], hasPreStopSleep); at >= 0 {
			object := unstructured.Unstructured{Object: desired[c.Name][at]}
			return regions.Problems{{
				Severity: regions.SeverityWarning, Code: load.CodeKubernetesTooOld, Path: "spec.minKubernetesVersion",
				Message: object.GetKind() + " " + texts.SafeValue(object.GetName()) + " needs Kubernetes v1.30 or newer, because " +
					regions.OldestKubernetesVersion + " rejects its preStop.sleep hook",
				Hint: "upgrade the clusters, and remove spec.minKubernetesVersion",
			}}
		}
	}
	return nil
}

func hasPreStopSleep(object map[string]any) bool {
	found, _, _ := unstructured.NestedFieldNoCopy(object, "spec", "template", "spec", "containers")
	containers, _ := found.([]any)
	return slices.ContainsFunc(containers, func(item any) bool {
		container, _ := item.(map[string]any)
		_, sleeps, _ := unstructured.NestedFieldNoCopy(container, "lifecycle", "preStop", "sleep")
		return sleeps
	})
}
