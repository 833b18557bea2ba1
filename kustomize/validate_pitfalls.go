package kustomize

import (
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"quorate.dev/quorate/kustomize/manifest"
	"quorate.dev/quorate/regions"
	"quorate.dev/quorate/regions/load"
)

// CheckPitfalls warns about objects in a user base that are valid but risk data or quorum loss, or work only in one cluster. Each warning
// is reported once, for the first affected cluster. built has the objects of each cluster.
func CheckPitfalls(t *regions.Topology, built map[string][]map[string]any) regions.Problems {
	if t.Spec.Base == "" {
		return nil
	}
	var out regions.Problems
	reported := map[string]bool{}
	warn := func(code, pool, message, hint string) {
		if !reported[code+pool] {
			reported[code+pool] = true
			out = append(out, regions.Problem{
				Severity: regions.SeverityWarning, Code: code, Path: "spec.base", Message: message, Hint: hint,
			})
		}
	}
	for _, c := range t.OrderedClusters() {
		for _, pool := range t.Pools(c) {
			at := slices.IndexFunc(built[c.Name], func(o map[string]any) bool {
				return regions.IsKind(o, "StatefulSet") && objectName(o) == pool.Name
			})
			if at < 0 || pool.Replicas == 0 {
				continue
			}
			sts := built[c.Name][at]
			if !manifest.MountsPersistentVolume(sts) {
				warn(load.CodeNoDataVolume, pool.Name, fmt.Sprintf("StatefulSet %s (cluster %s) has no persistent volume: a replica "+
					"loses its data when its pod is recreated", pool.Name, c.Name),
					"add volumeClaimTemplates to the StatefulSet in spec.base, and mount the volume at the database's data directory")
			}
			if pool.Replicas > 1 && !manifest.KeepsPodsOnSeparateNodes(sts) {
				warn(load.CodeSharedNodes, pool.Name, fmt.Sprintf("replicas of StatefulSet %s (cluster %s) can be scheduled on the "+
					"same node, so one node failure can take down several replicas", pool.Name, c.Name),
					"in spec.base, add a required podAntiAffinity that selects the StatefulSet's pods, with topologyKey "+
						corev1.LabelHostname)
			}
		}
	}
	return append(out, manifest.CheckCrossCluster(t, built)...)
}
