package kustomize

import (
	"fmt"
	"slices"
	"strings"

	"quorate.dev/quorate/regions"
)

// CheckVolumeSizes warns about volumeClaimTemplates whose size is not a whole number of bytes. built has the objects of each cluster.
// A size that comes from the topology's own fields is left to regions.Parse.
func CheckVolumeSizes(t *regions.Topology, built map[string][]map[string]any) regions.Problems {
	var out regions.Problems
	reported := map[[2]string]bool{}
	for _, c := range t.OrderedClusters() {
		for _, set := range built[c.Name] {
			if !regions.IsKind(set, "StatefulSet") {
				continue
			}
			for _, v := range regions.VolumesOf(set) {
				problem, hint := regions.FractionalSize(v.Size)
				if problem == "" || regions.SameQuantity(v.Size, t.StorageOf(c).Size) {
					continue
				}
				if path := sizeOrigin(t, c, v.Size); !reported[[2]string{path, v.Size}] {
					reported[[2]string{path, v.Size}] = true
					out = append(out, regions.Problem{
						Severity: regions.SeverityWarning, Code: regions.CodeFractionalSize, Path: path, Hint: hint,
						Message: fmt.Sprintf("StatefulSet %s (cluster %s), volume %s: %s", nameOf(set), c.Name, regions.InLine(v.Name),
							problem),
					})
				}
			}
		}
	}
	return out
}

// sizeOrigin returns the topology entry that most likely sets a size: an inline patch that contains it, the base, or the last patch
// file or component.
func sizeOrigin(t *regions.Topology, c regions.Cluster, size string) string {
	path := "spec.base"
	for _, a := range slices.Backward(t.AdditionsOf(c.Name)) {
		if strings.Contains(a.Patch.Patch, size) {
			return a.Path
		}
		if a.Patch.Patch == "" && t.Spec.Base == "" && path == "spec.base" {
			path = a.Path
		}
	}
	return path
}
