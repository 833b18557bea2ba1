package kustomize

import (
	"embed"
	"fmt"
	"path"

	"quorate.dev/quorate/internal/profiles"
	"quorate.dev/quorate/regions"
)

//go:embed perzone
var perZoneTemplates embed.FS

func zoneOverlayDir(zone string) string { return "zone-" + zone }

// moveStatefulSetToSubdir moves the base's StatefulSet to a directory that each zone includes. kustomize can include a directory twice, but
// cannot load a file outside its root.
func moveStatefulSetToSubdir(files map[string][]byte, v templateValues) error {
	files["base/statefulset/statefulset.yaml"] = files["base/statefulset.yaml"]
	delete(files, "base/statefulset.yaml")
	return renderTemplateFile(files, perZoneTemplates, "perzone/base.yaml", "base/statefulset/kustomization.yaml", v)
}

// renderZoneStatefulSets replaces the overlay's StatefulSet patch with one StatefulSet per availability zone.
func renderZoneStatefulSets(files map[string][]byte, p profiles.Profile, dir string, v templateValues) error {
	delete(files, path.Join(dir, "statefulset.yaml"))
	for _, pool := range v.Pools {
		zoneValues := v
		zoneValues.Set, zoneValues.Zone, zoneValues.Pools = pool.Name, pool.Zone, []poolValues{pool}
		zoneValues.AllowedZones = []string{pool.Zone}
		to := path.Join(dir, pool.Dir)
		if err := renderTemplateFile(files, p.Templates(), "overlay/statefulset.yaml", path.Join(to, "statefulset.yaml"),
			zoneValues); err != nil {
			return err
		}
		if err := renderTemplateFile(files, perZoneTemplates, "perzone/kustomization.yaml", path.Join(to, "kustomization.yaml"),
			zoneValues); err != nil {
			return err
		}
	}
	return nil
}

// validateClusterZones requires every cluster to list its zones if each zone has a StatefulSet. load.Parse reports the same with a line
// number.
func validateClusterZones(t *regions.Topology) []error {
	if !t.HasStatefulSetPerZone() {
		return nil
	}
	var errs []error
	for _, c := range t.OrderedClusters() {
		if len(c.Zones) == 0 {
			errs = append(errs, fmt.Errorf("spec.regions: cluster %s lists no zones. List its availability zones, because "+
				"`locality.zone: statefulSetPerZone` creates one StatefulSet per zone", c.Name))
		}
	}
	return errs
}
