package kustomize

import (
	"maps"
	"path"
	"slices"
	"strings"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

// renderRegionExpansionPatch writes the patch that gives the replicas of a user base their DNS names and locality.
func renderRegionExpansionPatch(files map[string][]byte, dir string, p profiles.Profile, v templateValues) error {
	if !v.Expansion {
		return nil
	}
	return renderTemplateDir(files, p.UserBaseTemplates(), "own", dir, v)
}

// userClusterComponentsDir holds a user base's per-cluster components, clusters/<cluster>. The cluster's overlay applies its component
// before it sets the replica count and image.
const userClusterComponentsDir = "clusters"

// readClusterComponents reads each cluster's component and stores the resulting DNS settings in dns, by cluster name.
func (r *baseReader) readClusterComponents(dns map[string]map[string]podDNSSettings) {
	common := slices.Clone(r.statefulSets)
	for _, file := range slices.Sorted(maps.Keys(r.tree.files)) {
		dir := path.Dir(file)
		if path.Dir(dir) != path.Join(r.tree.dir, userClusterComponentsDir) || findKustomizationFile(r.tree.files, dir) != file {
			continue
		}
		r.readDir(dir, inheritedSettings{})
		dns[path.Base(dir)] = r.dnsByStatefulSet()
		copy(r.statefulSets, common)
	}
}

// clusterComponentPath returns the path from the overlay to the cluster's component, or "" if there is none.
func (b userBase) clusterComponentPath(c regions.Cluster) string {
	dir := path.Join(b.dir, userClusterComponentsDir, c.Name)
	if strings.Contains(c.Name, "/") || findKustomizationFile(b.files, dir) == "" {
		return ""
	}
	return path.Join(basePathFromOverlay, dir)
}
